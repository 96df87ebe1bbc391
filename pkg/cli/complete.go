package cli

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/cli/commands/local"
	"github.com/rancher/fleet/pkg/cli/flags"
	"github.com/rancher/fleet/pkg/cli/hub"
	"github.com/rancher/fleet/pkg/cli/listing"
	"github.com/rancher/fleet/pkg/cli/output"
	"github.com/rancher/fleet/pkg/cli/view/explain"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/kube/clientconfig"
	"github.com/rancher/fleet/pkg/registration"
)

// completeTimeout is how long somebody who has pressed a key waits for names from the hub.
const completeTimeout = 2 * time.Second

// completeCommand is what the scripts of `fleet completion` call: it prints what may stand for the last word, one a line.
// It never fails and says nothing where it does not know.
func completeCommand() *cli.Command {
	return &cli.Command{
		Name: "__complete", Hidden: true, SkipFlagParsing: true, HideHelp: true,
		ArgsUsage: "-- WORD...",
		Action: func(c *cli.Context) error {
			words := c.Args().Slice()
			if len(words) > 0 && words[0] == "--" {
				words = words[1:]
			}
			ctx, cancel := context.WithTimeout(c.Context, completeTimeout)
			defer cancel()
			for _, candidate := range complete(ctx, c.App.Commands, words) {
				fmt.Fprintln(c.App.Writer, candidate)
			}
			return nil
		},
	}
}

// complete finds what may stand for the last of the words.
func complete(ctx context.Context, commands []*cli.Command, words []string) []string {
	if words = unbroken(words); len(words) == 0 {
		return nil
	}
	last, before := words[len(words)-1], words[:len(words)-1]
	verb, name, depth := verbIn(commands, append([]string{"fleet"}, before...))
	if verb == nil {
		return matching(subcommands(commands, before), last)
	}
	before = before[depth-1:]
	typed := typedFlags(verb, before)
	switch flag := openFlag(verb, before); {
	case flag == output.FlagName && local.PreviewFormats[name] != nil:
		return matching(slices.Clone(local.PreviewFormats[name]), last)
	case flag == output.FlagName && verb.Name == "list":
		return matching(slices.Clone(listing.Formats), last)
	case flag != "":
		return matching(values(ctx, flag, typed), last)
	case slices.Contains(before, "--"):
	case strings.HasPrefix(last, "-"):
		flag, value, both := strings.Cut(last, "=")
		if both {
			return prefixed(flag+"=", matching(values(ctx, strings.TrimLeft(flag, "-"), typed), value))
		}
		return matching(flagNames(verb), last)
	}
	if workspace, rest, both := strings.Cut(last, "/"); both && flagNamed(verb, flags.Namespace) != nil && typed[flags.Namespace] == "" && len(validation.IsDNS1123Label(workspace)) == 0 {
		typed[flags.Namespace] = workspace
		return prefixed(workspace+"/", matching(arguments(ctx, name, typed, rest), rest))
	}
	return matching(arguments(ctx, name, typed, last), last)
}

// unbroken takes out what bash breaks --flag=value at: it hands over three words, and completes the last alone.
func unbroken(words []string) []string {
	var out []string
	for i, word := range words {
		switch {
		case word != "=" || i == 0 || !strings.HasPrefix(words[i-1], "--"):
			out = append(out, word)
		case i == len(words)-1:
			out = append(out, "")
		}
	}
	return out
}

// subcommands are the commands that may follow those that were typed.
func subcommands(commands []*cli.Command, typed []string) []string {
	for _, word := range typed {
		at := slices.IndexFunc(commands, func(c *cli.Command) bool { return c.HasName(word) })
		if at < 0 {
			return nil
		}
		commands = commands[at].Subcommands
	}
	var names []string
	for _, c := range commands {
		if !c.Hidden {
			names = append(names, c.Name)
		}
	}
	return names
}

// openFlag is the flag whose value is typed next, empty where there is none.
func openFlag(verb *cli.Command, before []string) string {
	for i := 0; i < len(before) && before[i] != "--"; i++ {
		if strings.HasPrefix(before[i], "-") && takesNext(verb, before[i]) {
			if i == len(before)-1 {
				return flagNamed(verb, strings.TrimLeft(before[i], "-")).Names()[0]
			}
			i++
		}
	}
	return ""
}

// typedFlags are the values of flags that were typed, by the flag's first name.
func typedFlags(verb *cli.Command, before []string) map[string]string {
	typed := map[string]string{}
	for i := 0; i < len(before) && before[i] != "--"; i++ {
		if !strings.HasPrefix(before[i], "-") {
			continue
		}
		name, value, both := strings.Cut(strings.TrimLeft(before[i], "-"), "=")
		flag := flagNamed(verb, name)
		if flag == nil {
			continue
		}
		if !both && takesNext(verb, before[i]) && i+1 < len(before) {
			i++
			value = before[i]
		}
		typed[flag.Names()[0]] = value
	}
	return typed
}

func flagNames(verb *cli.Command) []string {
	var names []string
	for _, flag := range append(slices.Clone(verb.Flags), cli.HelpFlag) {
		for _, name := range flag.Names() {
			if len(name) > 1 {
				names = append(names, "--"+name)
			}
		}
	}
	return names
}

// values are what a flag may have.
func values(ctx context.Context, flag string, typed map[string]string) []string {
	switch flag {
	case output.FlagName, "o":
		return output.Formats
	case flags.Context:
		return clientconfig.UserContexts(typed[flags.Kubeconfig])
	case flags.Namespace, "n":
		return workspaces(ctx, typed)
	case "cluster-group":
		return allNames(ctx, hub.ClusterGroups, typed)
	case flags.Cluster:
		return allNames(ctx, hub.Clusters, typed)
	}
	return nil
}

// arguments are the names that a verb takes. Those that do not begin with word may be missing.
func arguments(ctx context.Context, verb string, typed map[string]string, word string) []string {
	switch verb {
	case "completion":
		return slices.Collect(maps.Keys(completionScripts))
	case "cluster add":
		return clientconfig.UserContexts(typed[flags.Kubeconfig])
	case "cluster explain", "cluster label", "cluster prune", "cluster redeploy", "cluster remove", "cluster set-token-ttl":
		return allNames(ctx, hub.Clusters, typed)
	case "cluster revoke":
		return objectNames[fleet.Cluster](ctx, hub.Clusters, typed, func(c *fleet.Cluster) bool { return !c.Spec.Revoked })
	case "cluster readmit":
		return objectNames[fleet.Cluster](ctx, hub.Clusters, typed, func(c *fleet.Cluster) bool { return c.Spec.Revoked })
	case "cluster approve":
		return objectNames[fleet.Cluster](ctx, hub.Clusters, typed, func(c *fleet.Cluster) bool {
			_, suspected := registration.CloneOf(c.Annotations)
			return suspected
		})
	case "gitrepo history", "gitrepo rollback":
		return objectNames(ctx, hub.GitRepos, typed, func(r *fleet.GitRepo) bool { return r.Status.Commit != "" })
	case "bundle history", "bundle rollback":
		return selectedNames(ctx, hub.Bundles, hub.WithoutAgentBundles, typed, func(b *fleet.Bundle) bool { return len(b.Status.History) > 0 })
	case "gitrepo explain", "gitrepo wait", "gitrepo sync", "gitrepo remove":
		return allNames(ctx, hub.GitRepos, typed)
	case "bundle approve", "bundle explain", "bundle wait", "bundle confirm", "bundle resources":
		return selectedNames[metav1.PartialObjectMetadata](ctx, hub.Bundles, bundleSelector(word), typed, nil)
	case "gitrepo pause", "gitrepo resume":
		return objectNames(ctx, hub.GitRepos, typed, func(r *fleet.GitRepo) bool { return r.Spec.Paused == (verb == "gitrepo resume") })
	case "cluster pause", "cluster resume":
		return objectNames(ctx, hub.Clusters, typed, func(o *fleet.Cluster) bool { return o.Spec.Paused == (verb == "cluster resume") })
	case "bundle pause", "bundle resume":
		return selectedNames(ctx, hub.Bundles, bundleSelector(word), typed, func(o *fleet.Bundle) bool { return o.Spec.Paused == (verb == "bundle resume") })
	case "helmop pause", "helmop resume":
		return objectNames(ctx, hub.HelmOps, typed, func(o *fleet.HelmOp) bool { return o.Spec.Paused == (verb == "helmop resume") })
	case "helmop explain", "helmop wait":
		return allNames(ctx, hub.HelmOps, typed)
	case "notifier test":
		return allNames(ctx, hub.Notifiers, typed)
	case "token values", "token delete":
		return allNames(ctx, hub.Tokens, typed)
	case "registration approve", "registration deny":
		return objectNames[fleet.ClusterRegistration](ctx, hub.Registrations, typed, func(r *fleet.ClusterRegistration) bool {
			return explain.NewRequest(r, nil, nil).Pending
		})
	}
	return nil
}

// bundleSelector leaves out the agent Bundle of each cluster, unless such a name can begin with word.
func bundleSelector(word string) string {
	if prefix := names.AgentBundle(""); strings.HasPrefix(prefix, word) || strings.HasPrefix(word, prefix) {
		return ""
	}
	return hub.WithoutAgentBundles
}

func allNames(ctx context.Context, what hub.Kind, typed map[string]string) []string {
	return selectedNames[metav1.PartialObjectMetadata](ctx, what, "", typed, nil)
}

func objectNames[T any](ctx context.Context, what hub.Kind, typed map[string]string, wanted func(*T) bool) []string {
	return selectedNames(ctx, what, "", typed, wanted)
}

// selectedNames reads whole objects only if wanted is set. If that takes too long, it includes those that it has not seen.
func selectedNames[T any](ctx context.Context, what hub.Kind, selector string, typed map[string]string, wanted func(*T) bool) []string {
	h := completingHub(typed)
	if h == nil {
		return nil
	}
	workspace := typed[flags.Namespace]
	if workspace == "" {
		workspace = h.DefaultWorkspace(ctx)
	}
	names := sets.New(h.ListNames(ctx, what, workspace, selector, func(r hub.Ref) string { return r.Name })...)
	if wanted != nil && len(names) > 0 {
		_ = hub.Each(ctx, h.Raw(), what, workspace, metav1.ListOptions{LabelSelector: selector}, func(obj *T) error {
			if !wanted(obj) {
				names.Delete(any(obj).(metav1.Object).GetName())
			}
			return nil
		})
	}
	// The names come from whoever answers.
	return slices.DeleteFunc(sets.List(names), func(name string) bool { return len(validation.IsDNS1123Subdomain(name)) > 0 })
}

// workspaces are the namespaces in which there are clusters or tokens.
func workspaces(ctx context.Context, typed map[string]string) (names []string) {
	h := completingHub(typed)
	if h == nil {
		return nil
	}
	for _, what := range []hub.Kind{hub.Clusters, hub.Tokens} {
		names = append(names, h.ListNames(ctx, what, metav1.NamespaceAll, "", func(r hub.Ref) string { return r.Workspace })...)
	}
	return slices.DeleteFunc(names, func(name string) bool { return len(validation.IsDNS1123Label(name)) > 0 })
}

func completingHub(typed map[string]string) *hub.Client {
	h, err := hub.New(typed[flags.Kubeconfig], typed[flags.Context])
	if err != nil {
		return nil
	}
	return h
}

// matching are the candidates that begin as the word does, in order and each once.
func matching(candidates []string, word string) []string {
	var found []string
	for _, c := range candidates {
		if strings.HasPrefix(c, word) {
			found = append(found, c)
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

func prefixed(prefix string, words []string) []string {
	out := make([]string, 0, len(words))
	for _, w := range words {
		out = append(out, prefix+w)
	}
	return out
}
