package cli

import (
	"cmp"
	"fmt"
	"io"
	"time"

	"github.com/urfave/cli/v2"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/explain/delivery"
	"github.com/rancher/fleet/pkg/hubview"
	"github.com/rancher/fleet/pkg/kube"
	"github.com/rancher/fleet/pkg/overview"
)

func helmOpCommand() *cli.Command {
	return &cli.Command{
		Name:        "helmop",
		Usage:       "List HelmOps and explain their status",
		Description: "Examples:\n\n   fleet helmop list\n   fleet helmop explain shop",
		Subcommands: []*cli.Command{
			{
				Name:        "list",
				Usage:       "List HelmOps with their state and chart version",
				Description: "Examples:\n\n   fleet helmop list -n fleet-default",
				Flags:       rowListFlags(),
				Action: rowLister[delivery.Row]{
					kind: hubview.HelmOps, print: printHelmOps,
					key:  func(r delivery.Row) object { return object{r.Workspace, r.Name} },
					rows: func(s overview.Snapshot) []delivery.Row { return s.HelmOps },
				}.run,
			},
			{
				Name:        "explain",
				Usage:       "Show a HelmOp's chart, errors and Bundle",
				ArgsUsage:   "NAME",
				Description: "Examples:\n\n   fleet helmop explain shop\n   fleet helmop explain fleet-local/shop -o yaml",
				Flags:       append(workspaceFlags(), outputFlag()),
				Action:      withNamed(kindHelmOp, explainHelmOp),
			},
		},
	}
}

func printHelmOps(out io.Writer, rows []delivery.Row, namespace string, now time.Time) error {
	if len(rows) == 0 {
		return nothing(out, "HelmOps", namespace)
	}
	return columns(out, func(table io.Writer) {
		_, _ = fmt.Fprintln(table, "WORKSPACE\tNAME\tSTATE\tVERSION\tCLUSTERS READY\tAGE\tMESSAGE")
		for _, r := range rows {
			_, _ = fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", r.Workspace, r.Name, stateWithPause(r), orDash(cut(r.ChartVersion, maxWord)),
				r.ReadyClusters, ago(&r.Created, now), messageCell(r))
		}
	})
}

func explainHelmOp(c *cli.Context, h *hub, op *fleet.HelmOp) error {
	o := object{op.Namespace, op.Name}
	bundle, err := kube.Optional(readOne[fleet.Bundle](c.Context, h, kindBundle, o))
	e := delivery.ExplainHelmOp(op, bundle)
	if apierrors.IsForbidden(err) {
		e.Unknown = []string{"you do not have permission to get Bundles in " + o.workspace}
	} else if err != nil {
		return fmt.Errorf("reading its Bundle: %w", err)
	}
	if e, err = forEyes(e); err != nil {
		return err
	}
	return present(c, e, func(out io.Writer) error {
		t := &explainText{out: out, now: time.Now()}
		t.sourceHead(kindHelmOp, e.Row)
		t.field("Repository", e.Repo)
		t.field("Chart", e.Chart)
		t.field("Requested version", cmp.Or(e.Constraint, "newest"))
		t.field("Resolved version", e.ChartVersion)
		return t.sourceTail(e.Row, e.Conditions, e.Bundles, e.Unknown)
	})
}
