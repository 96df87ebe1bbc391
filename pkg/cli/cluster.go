package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/explain"
	"github.com/rancher/fleet/pkg/hubview"
	"github.com/rancher/fleet/pkg/overview"
	"github.com/rancher/fleet/pkg/registration"
)

func clusterCommand() *cli.Command {
	return &cli.Command{
		Name:        "cluster",
		Usage:       "Add, list, check, redeploy, revoke and remove clusters",
		Description: "Examples:\n\n   fleet cluster list\n   fleet cluster explain edge-1",
		Subcommands: []*cli.Command{
			{
				Name:        "list",
				Usage:       "List clusters with their state and last heartbeat",
				Description: "Examples:\n\n   fleet cluster list\n   fleet cluster list -o wide\n   fleet cluster list -n fleet-default -o yaml",
				Flags:       clusterListFlags(),
				Action:      listClusters,
			},
			explainCommand(),
			redeployCommand(),
			revokeCommand(),
			readmitCommand(),
			clusterPruneCommand(),
			clusterApproveCommand(),
			clusterAddressesCommand(),
			clusterRecoverCommand(),
			checkCommand(),
			clusterAddCommand(),
			clusterRemoveCommand(),
		},
	}
}

// formWide adds the cluster facts to the table.
const formWide = "wide"

// maxSkewWarnings limits the warnings of one list.
const maxSkewWarnings = 5

// clusterRow is a cluster in a list. Its JSON is an interface: it is added to, and not changed.
type clusterRow struct {
	Workspace    string `json:"workspace"`
	Name         string `json:"name"`
	State        string `json:"state"`
	JoinedBy     string `json:"joinedBy"`
	AgentVersion string `json:"agentVersion,omitempty"`
	// LastHeartbeat is by the hub's clock, and missing if the agent has never reported.
	LastHeartbeat *metav1.Time `json:"lastHeartbeat,omitempty"`
	WaitsFor      string       `json:"waitsFor,omitempty"`
	// ClockSkewSeconds is how far the agent's clock is ahead of the hub's.
	ClockSkewSeconds int64               `json:"clockSkewSeconds,omitempty"`
	Facts            *fleet.ClusterFacts `json:"facts,omitempty"`
}

func clusterListFlags() []cli.Flag {
	flags := rowListFlags()
	for _, flag := range flags {
		if output, ok := flag.(*cli.StringFlag); ok && output.Name == flagOutput {
			output.Usage = "output format: table, wide, json or yaml"
		}
	}
	return flags
}

func listClusters(c *cli.Context) error {
	table := printClusters
	if c.String(flagOutput) == formWide {
		table = printClustersWide
		if err := c.Set(flagOutput, formTable); err != nil {
			return err
		}
	} else if _, err := form(c); err != nil {
		return usagef("--%s is %.32q: it must be table, wide, json or yaml", flagOutput, c.String(flagOutput))
	}
	return rowLister[clusterRow]{
		kind: hubview.Clusters, related: []*hubview.Kind{hubview.Registrations, hubview.Heartbeats}, print: table,
		key:   func(r clusterRow) object { return object{r.Workspace, r.Name} },
		rows:  func(s overview.Snapshot) []clusterRow { return clusterRows(hubStateOf(s)) },
		notes: func(_ overview.Snapshot, rows []clusterRow) { warnOfSkew(c, rows) },
		stable: func(r clusterRow) clusterRow {
			r.LastHeartbeat = nil
			return r
		},
	}.run(c)
}

func clusterRows(known hubState) []clusterRow {
	rows := make([]clusterRow, 0, len(known.clusters))
	for i := range known.clusters {
		c := &known.clusters[i]
		state, waitsFor := explain.StateOf(c, known.requests[c.Namespace+"/"+c.Name])
		row := clusterRow{
			Workspace: c.Namespace, Name: c.Name, State: state, JoinedBy: registration.JoinMethod(c),
			AgentVersion: c.Status.Agent.Version, WaitsFor: waitsFor, Facts: c.Status.Agent.Facts,
		}
		if last := explain.LastHeartbeat(c, known.leases[c.Status.Namespace], known.now); !last.Time.IsZero() {
			row.LastHeartbeat, row.ClockSkewSeconds = &metav1.Time{Time: last.Time.UTC()}, int64(last.Skew/time.Second)
		}
		rows = append(rows, row)
	}
	slices.SortFunc(rows, func(a, b clusterRow) int {
		return cmp.Or(cmp.Compare(a.Workspace, b.Workspace), cmp.Compare(a.Name, b.Name))
	})
	return rows
}

func (r clusterRow) skewWarning() string {
	return explain.Heartbeat{Skew: time.Duration(r.ClockSkewSeconds) * time.Second}.Warning()
}

func warnOfSkew(c *cli.Context, rows []clusterRow) {
	skewed := slices.DeleteFunc(slices.Clone(rows), func(r clusterRow) bool { return r.ClockSkewSeconds == 0 })
	for _, r := range skewed[:min(len(skewed), maxSkewWarnings)] {
		note(c, "Warning: cluster %s/%s has %s; synchronize the clocks.", r.Workspace, r.Name, r.skewWarning())
	}
	if more := len(skewed) - maxSkewWarnings; more > 0 {
		note(c, "Warning: %d more clusters have clock skew.", more)
	}
}

func printClusters(out io.Writer, rows []clusterRow, namespace string, now time.Time) error {
	return printClusterTable(out, rows, namespace, now, "", func(clusterRow) string { return "" })
}

func printClustersWide(out io.Writer, rows []clusterRow, namespace string, now time.Time) error {
	return printClusterTable(out, rows, namespace, now, "KUBERNETES\tDISTRIBUTION\tNODES\tARCHITECTURES\t", func(r clusterRow) (cells string) {
		facts, nodes := cmp.Or(r.Facts, &fleet.ClusterFacts{}), ""
		if facts.Nodes != nil {
			nodes = fmt.Sprint(*facts.Nodes)
		}
		for _, cell := range []string{facts.KubernetesVersion, facts.Distribution, nodes, strings.Join(facts.Architectures, ",")} {
			cells += orDash(printable(cell, maxWord)) + "\t"
		}
		return cells
	})
}

// printClusterTable puts the extra columns before the message.
func printClusterTable(out io.Writer, rows []clusterRow, namespace string, now time.Time, extraHeader string, extra func(clusterRow) string) error {
	if len(rows) == 0 {
		return nothing(out, "clusters", namespace)
	}
	return columns(out, func(table io.Writer) {
		_, _ = fmt.Fprintln(table, "WORKSPACE\tNAME\tSTATE\tJOINED BY\tAGENT\tLAST HEARTBEAT\t"+extraHeader+"MESSAGE")
		for _, r := range rows {
			beat := "never"
			if r.LastHeartbeat != nil {
				beat = ago(r.LastHeartbeat, now) + " ago"
			}
			message := orDash(shortened(cmp.Or(r.WaitsFor, r.skewWarning()), widthCell))
			_, _ = fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\t%s%s\n", printable(r.Workspace, maxName), printable(r.Name, maxName),
				explain.DisplayName(r.State), r.JoinedBy, orDash(printable(r.AgentVersion, maxWord)), beat, extra(r), message)
		}
	})
}
