package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/rancher/wrangler/v3/pkg/genericcondition"
	"github.com/urfave/cli/v2"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/conditions"
	"github.com/rancher/fleet/pkg/explain"
	"github.com/rancher/fleet/pkg/explain/delivery"
	"github.com/rancher/fleet/pkg/hubview"
	"github.com/rancher/fleet/pkg/names"
	"github.com/rancher/fleet/pkg/overview"
)

func gitRepoCommand() *cli.Command {
	return &cli.Command{
		Name:        "gitrepo",
		Usage:       "Deploy Git repositories and manage their GitRepos",
		Description: "Examples:\n\n   fleet gitrepo list\n   fleet gitrepo explain apps",
		Subcommands: []*cli.Command{
			gitRepoAddCommand(),
			gitRepoSyncCommand(),
			gitRepoPauseCommand(),
			gitRepoResumeCommand(),
			gitRepoHistoryCommand(),
			gitRepoRollbackCommand(),
			gitRepoRemoveCommand(),
			{
				Name:        "list",
				Usage:       "List GitRepos with their state and commit",
				Description: "Examples:\n\n   fleet gitrepo list -n fleet-default",
				Flags:       rowListFlags(),
				Action:      listGitRepos,
			},
			{
				Name:        "explain",
				Usage:       "Show which commit runs where, and a GitRepo's errors and Bundles",
				ArgsUsage:   "NAME",
				Description: "Examples:\n\n   fleet gitrepo explain apps\n   fleet gitrepo explain fleet-local/apps -o yaml",
				Flags:       append(workspaceFlags(), outputFlag()),
				Action:      explainGitRepo,
			},
		},
	}
}

func listGitRepos(c *cli.Context) error {
	return rowLister[delivery.GitRepoRow]{
		kind: hubview.GitRepos, print: printGitRepos,
		key:  func(r delivery.GitRepoRow) object { return object{r.Workspace, r.Name} },
		rows: func(s overview.Snapshot) []delivery.GitRepoRow { return s.GitRepos },
	}.run(c)
}

func printGitRepos(out io.Writer, rows []delivery.GitRepoRow, namespace string, now time.Time) error {
	if len(rows) == 0 {
		return nothing(out, "GitRepos", namespace)
	}
	return columns(out, func(table io.Writer) {
		_, _ = fmt.Fprintln(table, "WORKSPACE\tNAME\tSTATE\tCOMMIT\tCLUSTERS READY\tAGE\tMESSAGE")
		for _, r := range rows {
			commit := fmt.Sprintf("%.8s", orDash(r.Commit))
			if r.Unapplied {
				commit += " (not applied everywhere)"
			}
			_, _ = fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", r.Workspace, r.Name, stateWithPause(r.Row), commit,
				r.ReadyClusters, ago(&r.Created, now), messageCell(r.Row))
		}
	})
}

// stateWithPause is the state of a row, and whether it is rolled back or paused.
func stateWithPause(r delivery.Row) string {
	state := explain.DisplayName(r.State)
	if r.RolledBack != "" {
		state += ", rolled back"
	}
	if r.Paused {
		state += ", paused"
	}
	return state
}

func messageCell(r delivery.Row) string {
	return orDash(headline(cmp.Or(r.Message, r.RolledBack), widthCell))
}

// deploymentsOf lists the BundleDeployments of a GitRepo.
func deploymentsOf(ctx context.Context, h *hub, source object) ([]*fleet.BundleDeployment, error) {
	selector := fleet.RepoLabel + "=" + names.LabelValue(source.name) + "," + fleet.BundleNamespaceLabel + "=" + source.workspace
	return readAll[fleet.BundleDeployment](ctx, h.raw(), kindDeployment, metav1.NamespaceAll, metav1.ListOptions{LabelSelector: selector})
}

func explainGitRepo(c *cli.Context) error {
	h, repo, err := findNamed[fleet.GitRepo](c, kindGitRepo)
	if err != nil {
		return err
	}
	var bundles []delivery.Row
	commits := map[string]string{}
	options := metav1.ListOptions{Limit: bundlePage, LabelSelector: fleet.RepoLabel + "=" + names.LabelValue(repo.Name)}
	err = each(c.Context, h, kindBundle, repo.Namespace, options, func(b *fleet.Bundle) error {
		bundles, commits[b.Name] = append(bundles, delivery.RowOf(b)), b.Labels[fleet.CommitLabel]
		if conditions.IsTrue(b.Status.Conditions, fleet.ConditionRolledBack) {
			commits[b.Name] = "" // it does not count toward the synced commit, which may even have deleted it
		}
		return nil
	})
	e := delivery.ExplainGitRepo(repo, bundles)
	if apierrors.IsForbidden(err) {
		e.Unknown = []string{"you do not have permission to list Bundles in " + repo.Namespace}
	} else if err != nil {
		return fmt.Errorf("listing Bundles: %w", err)
	}
	deployments, err := deploymentsOf(c.Context, h, object{repo.Namespace, repo.Name})
	if apierrors.IsForbidden(err) {
		e.Unknown = append(e.Unknown, "you do not have permission to list BundleDeployments, so the applied commit is unknown")
	} else if err != nil {
		return fmt.Errorf("listing BundleDeployments: %w", err)
	}
	e.Applied = delivery.AppliedCommits(repo, commits, deployments)
	if e, err = forEyes(e); err != nil {
		return err
	}
	return present(c, e, func(out io.Writer) error { return printGitRepo(out, e, time.Now()) })
}

func printGitRepo(out io.Writer, e delivery.GitRepoExplanation, now time.Time) error {
	t := &explainText{out: out, now: now}
	t.sourceHead(kindGitRepo, e.Row)
	t.field("Repository", e.Repo)
	t.field("Branch", e.Branch)
	t.field("Revision", e.Revision)
	t.field("Paths", strings.Join(e.Paths, ", "))
	t.field("Synced commit", e.Commit)
	for _, applied := range e.Applied {
		t.field("Applied commit", fmt.Sprintf("%s (%d BundleDeployments)", applied.Commit, applied.BundleDeployments))
		t.field("  Author", applied.Author)
		t.field("  Subject", applied.Subject)
		t.field("  Clusters", some(applied.Clusters))
		if len(applied.Bundles) < len(e.Bundles) {
			t.field("  Bundles", some(applied.Bundles))
		}
	}
	if e.RemoteCommit != e.Commit {
		t.field("Last polled commit", e.RemoteCommit)
	}
	if !e.LastWebhook.IsZero() {
		t.field("Last webhook", ago(&e.LastWebhook, now)+" ago")
	}
	return t.sourceTail(e.Row, e.Conditions, e.Bundles, e.Unknown)
}

// field prints nothing for an empty value.
func (t *explainText) field(label, value string) {
	if value != "" {
		t.wrapped(label+": ", "    ", value)
	}
}

// sourceHead and sourceTail are what the explanations of a GitRepo and a HelmOp have in common.
func (t *explainText) sourceHead(what kind, r delivery.Row) {
	t.line("%s %s/%s: %s, %s clusters ready, %s old", what, r.Workspace, r.Name, stateWithPause(r), r.ReadyClusters, ago(&r.Created, t.now))
	t.field("Message", r.Message)
	t.field("Rolled back", r.RolledBack)
}

func (t *explainText) sourceTail(r delivery.Row, list []genericcondition.GenericCondition, bundles []delivery.Row, unknown []string) error {
	for _, c := range list {
		if c.Message != r.Message && c.Message != r.RolledBack {
			t.field(c.Type+"="+string(c.Status), c.Message)
		}
	}
	if len(bundles) == 0 {
		t.field("Bundles", cmp.Or(strings.Join(unknown, "; "), "none"))
		return t.err
	}
	t.field("Unknown", strings.Join(unknown, "; "))
	t.line("\nBundles (see `fleet bundle explain %s/NAME` for each cluster):", r.Workspace)
	return cmp.Or(t.err, printBundles(t.out, bundles, r.Workspace, t.now))
}
