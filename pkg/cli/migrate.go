package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundlereader"
	"github.com/rancher/fleet/pkg/kube/clientconfig"
	"github.com/rancher/fleet/pkg/migrate"
	"github.com/rancher/fleet/pkg/names"
	"github.com/rancher/fleet/pkg/registration"
)

// maxFindingObjects limits the objects that the text output lists for one finding.
const maxFindingObjects = 10

func migrateCommand() *cli.Command {
	return &cli.Command{
		Name:        "migrate",
		Usage:       "Prepare a switch from upstream Fleet, or back to it",
		Description: "Examples:\n\n   fleet migrate check\n   fleet migrate prepare-rollback",
		Subcommands: []*cli.Command{
			{
				Name:      "check",
				Usage:     "Report what switching from upstream Fleet would change",
				ArgsUsage: "[CHECKOUT...]",
				Description: "Reads the hub, and the fleet.yaml files in the given Git checkouts. Writes nothing.\n" +
					"Exits with 1 if there is a blocker.\n\nExamples:\n\n   fleet migrate check\n   fleet migrate check -o json ./apps ./infra",
				Flags:  append(contextFlags(), hubNamespaceFlag(), outputFlag()),
				Action: checkMigration,
			},
			prepareRollbackCommand(),
		},
	}
}

func checkMigration(c *cli.Context) error {
	if _, err := form(c); err != nil {
		return err
	}
	h, err := connect(c)
	if err != nil {
		return err
	}
	report := &migrate.Report{Findings: []migrate.Finding{}}
	for _, dir := range c.Args().Slice() {
		if err := checkFleetYAMLs(dir, report); err != nil {
			return fmt.Errorf("reading checkout %s: %w", dir, err)
		}
	}
	if err := checkUpstreamHub(c, h, report); err != nil {
		return err
	}
	if report, err = forEyes(report); err != nil {
		return err
	}
	if err := present(c, report, func(out io.Writer) error { return printFindings(out, report) }); err != nil {
		return err
	}
	if report.Count(migrate.Blocker) > 0 {
		return errors.New("resolve the blockers before you switch")
	}
	return nil
}

func checkFleetYAMLs(dir string, report *migrate.Report) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }()
	return fs.WalkDir(root.FS(), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || entry.Name() != "fleet.yaml" && entry.Name() != "fleet.yml" {
			return err
		}
		if err := bundlereader.CheckConfig(root.FS(), path); err != nil {
			report.Add(migrate.Blocker, "FleetYAMLRejected", filepath.Join(dir, path), "The next sync would fail: "+err.Error())
		}
		return nil
	})
}

func checkUpstreamHub(c *cli.Context, h *hub, report *migrate.Report) error {
	ctx := c.Context
	clusters, err := allAsIs[fleet.Cluster](ctx, h, kindCluster, metav1.NamespaceAll, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("listing Clusters: %w", err)
	}
	for _, cluster := range clusters {
		report.Cluster(cluster, kubeconfigProblem(ctx, h, cluster), time.Now())
	}
	deployments, err := h.clients.AppsV1().Deployments(c.String(flagSystem)).List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("listing Deployments: %w", err)
	}
	sharded := slices.ContainsFunc(deployments.Items, func(d appsv1.Deployment) bool { return strings.HasPrefix(d.Name, "fleet-controller-shard-") })
	return errors.Join(
		eachIfServed(ctx, h, fleet.ClusterRegistrationTokenResourceName, report.Token),
		eachIfServed(ctx, h, fleet.ScheduleResourceName, report.Schedule),
		eachIfServed(ctx, h, fleet.ImageScanResourceName, report.ImageScan),
		eachIfServed(ctx, h, fleet.HelmOpResourceName, func(op *fleet.HelmOp) {
			report.HelmOp(op)
			report.Shard("HelmOp", op, sharded)
		}),
		eachIfServed(ctx, h, fleet.GitRepoResourceName, func(repo *fleet.GitRepo) {
			report.GitRepo(repo, c.Args().Present())
			report.Shard("GitRepo", repo, sharded)
		}),
		eachIfServed(ctx, h, fleet.BundleResourceName, func(b *fleet.Bundle) {
			if b.DeletionTimestamp != nil || slices.ContainsFunc(clusters, func(c *fleet.Cluster) bool { return names.IsAgentBundle(b, c) }) {
				return
			}
			facts, err := readBundle(ctx, h, b)
			if err != nil {
				facts.Unknown = append(facts.Unknown, err.Error())
			}
			report.Bundle(facts)
			report.Shard("Bundle", b, sharded)
		}),
	)
}

// eachIfServed lists a resource in all namespaces. Older versions of upstream Fleet lack some CRDs.
func eachIfServed[T any](ctx context.Context, h *hub, resource string, do func(*T)) error {
	err := eachAsIs(ctx, h, kind{resource: resource}, metav1.NamespaceAll, metav1.ListOptions{}, do)
	if err != nil && !errors.Is(err, errNoHub) {
		return fmt.Errorf("listing %s: %w", resource, err)
	}
	return nil
}

// kubeconfigProblem validates a Cluster's kubeconfig without connecting to the cluster.
func kubeconfigProblem(ctx context.Context, h *hub, c *fleet.Cluster) error {
	if c.Spec.KubeConfigSecret == "" {
		return nil
	}
	secret, err := h.clients.CoreV1().Secrets(registration.KubeconfigSecretNamespace(c)).Get(ctx, c.Spec.KubeConfigSecret, metav1.GetOptions{})
	if err == nil {
		_, err = clientconfig.ParseKubeconfig(secret.Data[names.KubeconfigKey])
	}
	return err
}

func printFindings(out io.Writer, report *migrate.Report) error {
	t := &explainText{out: out}
	for _, f := range report.Findings {
		t.wrapped(fmt.Sprintf("%s (%s): ", f.Severity, f.Reason), "    ", f.Message)
		for _, object := range f.Objects[:min(len(f.Objects), maxFindingObjects)] {
			t.line("  - %s", object)
		}
		if more := len(f.Objects) - maxFindingObjects; more > 0 {
			t.line("  - and %d more (-o yaml lists all)", more)
		}
		t.line("")
	}
	t.line("Blockers: %d, warnings: %d", report.Count(migrate.Blocker), report.Count(migrate.Warning))
	return t.err
}
