package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/validation"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/cli/exit"
	"github.com/rancher/fleet/pkg/cli/flags"
	"github.com/rancher/fleet/pkg/cli/hub"
	"github.com/rancher/fleet/pkg/cli/output"
	"github.com/rancher/fleet/pkg/registration/enrollment"
)

const flagOverwrite = "overwrite"

func labelCommand() *cli.Command {
	return &cli.Command{
		Name:      "label",
		Usage:     "Set or remove cluster labels, with a preview of the effect",
		ArgsUsage: "[NAME...] KEY=VALUE|KEY-...",
		Description: "Labels decide which bundles a cluster gets. KEY=VALUE sets a label, and KEY- removes it. As with kubectl, changing a\n" +
			"value needs --overwrite. The command lists the bundles that will be installed, updated and uninstalled, and asks\n" +
			"for confirmation before an uninstall.\n\n" +
			"Examples:\n\n" +
			"   fleet cluster label edge-1 region=eu\n" +
			"   fleet cluster label edge-1 env=prod --overwrite --dry-run\n" +
			"   fleet cluster label -l region=eu canary-",
		Flags: append(flags.Workspace(), output.Flag(), flags.SelectorFlag(),
			&cli.BoolFlag{Name: flagAll, Usage: "label all clusters in the workspace"},
			&cli.BoolFlag{Name: flagOverwrite, Usage: "allow changing the value of an existing label"},
			&cli.BoolFlag{Name: flags.DryRun, Usage: "preview the result without changing anything"},
			output.YesFlag()),
		Action: labelClusters,
	}
}

// labelEdit maps a key to its new value, or to nil to remove it. That is also its form in a merge patch.
type labelEdit map[string]*string

// applyTo returns a copy of a cluster with the new labels.
func (e labelEdit) applyTo(cluster *fleet.Cluster) *fleet.Cluster {
	edited := cluster.DeepCopy()
	edited.Labels = labels.Merge(nil, edited.Labels)
	for key, value := range e {
		if value == nil {
			delete(edited.Labels, key)
		} else {
			edited.Labels[key] = *value
		}
	}
	return edited
}

func (e labelEdit) changes(cluster *fleet.Cluster) bool {
	return !maps.Equal(cluster.Labels, e.applyTo(cluster).Labels)
}

// checkNoOverwrite returns an error if the edit changes the value of a label.
func (e labelEdit) checkNoOverwrite(cluster *fleet.Cluster) error {
	for _, key := range slices.Sorted(maps.Keys(e)) {
		if old, exists := cluster.Labels[key]; exists && e[key] != nil && *e[key] != old {
			return fmt.Errorf("cluster %s already has the label %s=%s: pass --%s to change it", hub.RefOf(cluster), key, old, flagOverwrite)
		}
	}
	return nil
}

// parseLabelArgs divides the arguments into cluster names and label changes. No name can contain = or end with a dash.
func parseLabelArgs(args []string, workspace string) (clusters []hub.Ref, edit labelEdit, err error) {
	edit = labelEdit{}
	for _, arg := range args {
		key, value, sets := strings.Cut(arg, "=")
		newValue := &value
		switch {
		case sets:
		case strings.HasSuffix(arg, "-"):
			key, newValue = strings.TrimSuffix(arg, "-"), nil
		case len(edit) > 0:
			return nil, nil, exit.Usagef("%.80q is neither KEY=VALUE nor KEY-: cluster names must come before the labels", arg)
		default:
			cluster, err := hub.ParseRef(arg, workspace)
			if err != nil {
				return nil, nil, err
			}
			clusters = append(clusters, cluster)
			continue
		}
		if problems := validation.IsQualifiedName(key); len(problems) > 0 {
			return nil, nil, exit.Usagef("%.80q is not a valid label key: %s", key, problems[0])
		}
		if problems := validation.IsValidLabelValue(value); len(problems) > 0 {
			return nil, nil, exit.Usagef("%.80q is not a valid value of the label %s (separate labels with spaces): %s", value, key, problems[0])
		}
		if _, repeated := edit[key]; repeated {
			return nil, nil, exit.Usagef("the label %s is given twice", key)
		}
		edit[key] = newValue
	}
	if len(edit) == 0 {
		return nil, nil, exit.Usagef("give at least one label as KEY=VALUE, or KEY- to remove it; `fleet cluster list -o wide` shows the labels")
	}
	return clusters, edit, nil
}

func labelClusters(c *cli.Context) error {
	named, edit, err := parseLabelArgs(c.Args().Slice(), c.String(flags.Namespace))
	if err := cmp.Or(err, flags.CheckCommon(c), flags.CheckSelector(c)); err != nil {
		return err
	}
	selections := []bool{len(named) > 0, strings.TrimSpace(c.String(flags.Selector)) != "", c.Bool(flagAll)}
	if len(slices.DeleteFunc(selections, func(given bool) bool { return !given })) != 1 {
		return exit.Usagef("select the clusters in one way: by NAME, with -l SELECTOR, or with --%s", flagAll)
	}
	h, err := hub.Connect(c)
	if err != nil {
		return err
	}
	clusters, err := clustersToLabel(c, h.Raw(), named)
	if err != nil {
		return err
	}
	for _, cluster := range clusters {
		if err := edit.checkNoOverwrite(cluster); err != nil && !c.Bool(flagOverwrite) {
			return err
		}
	}
	clusters = slices.DeleteFunc(clusters, func(cluster *fleet.Cluster) bool { return !edit.changes(cluster) })
	preview, err := previewLabels(c.Context, h, clusters, edit)
	if err != nil {
		return err
	}
	if err := output.Print(c, preview, preview.print); err != nil || len(clusters) == 0 {
		return err
	}
	for _, cluster := range clusters {
		if hub.NoteIfDeclared(c, hub.Clusters, cluster, "the labels that it declares") {
			break
		}
	}
	if c.Bool(flags.DryRun) {
		output.Note(c, "Dry run: no label was changed.")
		return nil
	}
	if question := preview.question(); question != "" {
		if err := output.RequireConfirmation(c, question); err != nil {
			return err
		}
	}
	return writeLabels(c, h, clusters, edit)
}

func clustersToLabel(c *cli.Context, h *hub.Client, named []hub.Ref) (clusters []*fleet.Cluster, err error) {
	for _, ref := range named {
		cluster, err := hub.Find[fleet.Cluster](c.Context, h, hub.Clusters, h.Resolve(c, ref))
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(clusters, func(other *fleet.Cluster) bool { return hub.RefOf(other) == hub.RefOf(cluster) }) {
			clusters = append(clusters, cluster)
		}
	}
	if len(named) > 0 {
		return clusters, nil
	}
	workspace := h.Workspace(c)
	clusters, err = hub.List[fleet.Cluster](c.Context, h, hub.Clusters, workspace, metav1.ListOptions{LabelSelector: c.String(flags.Selector)})
	if err == nil && len(clusters) == 0 {
		err = fmt.Errorf("no cluster in workspace %s is selected: see `fleet cluster list -o wide`", workspace)
	}
	return clusters, err
}

// writeLabels skips a cluster whose labels have changed since the preview, and continues with the others.
func writeLabels(c *cli.Context, h *hub.Client, clusters []*fleet.Cluster, edit labelEdit) error {
	var failed []error
	for _, cluster := range clusters {
		change := map[string]any{"metadata": map[string]any{"labels": edit}}
		err := patchCluster(c.Context, h, cluster, "the labels", change, func(now *fleet.Cluster) error {
			if !maps.Equal(now.Labels, cluster.Labels) {
				return fmt.Errorf("the labels of cluster %s changed after the preview: run the command again", hub.RefOf(cluster))
			}
			return nil
		})
		if err != nil {
			failed = append(failed, err)
		}
	}
	output.Note(c, "Labeled %d of %d cluster(s).", len(clusters)-len(failed), len(clusters))
	return errors.Join(failed...)
}

// previewAddedLabels shows what `fleet cluster add --label` changes on a Cluster that has joined.
func previewAddedLabels(c *cli.Context, ref hub.Ref, added map[string]string) error {
	if len(added) == 0 {
		return nil
	}
	edit := labelEdit{}
	for key, value := range added {
		edit[key] = &value
	}
	h, err := hub.Open(c)
	if err != nil {
		return err
	}
	// The registration reports why a Cluster cannot be read.
	cluster, _ := hub.Get[fleet.Cluster](c.Context, h.Raw(), hub.Clusters, ref)
	if cluster == nil || !enrollment.HasJoined(cluster) || !edit.changes(cluster) {
		return nil
	}
	preview, err := previewLabels(c.Context, h, []*fleet.Cluster{cluster}, edit)
	if err != nil {
		return fmt.Errorf("previewing the new labels of cluster %s: %w", ref, err)
	}
	if err := preview.print(c.App.Writer); err != nil {
		return err
	}
	if question := preview.question(); question != "" && !c.Bool(flags.DryRun) {
		return output.RequireConfirmation(c, question)
	}
	return nil
}
