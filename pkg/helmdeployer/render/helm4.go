package render

import (
	"bytes"
	"slices"
	"text/template/parse"

	"helm.sh/helm/v3/pkg/chart"
	"helm.sh/helm/v3/pkg/chartutil"

	"github.com/rancher/fleet/pkg/userfile"
)

// Upstream Fleet renders with Helm 4. This file makes Helm 3's engine give the same results.

// helmVersion is .Capabilities.HelmVersion.Version.
const helmVersion = "v4.2"

// helm4Functions defines Helm 4's additional functions as named templates, since Helm 3 cannot register functions. On
// failure, toYaml returns nothing and toToml returns the error message.
const helm4Functions = `
{{- define "fleet.cattle.io/mustToYaml" }}{{ toYaml . | required "mustToYaml: the value cannot be written as YAML" }}{{ end }}
{{- define "fleet.cattle.io/mustToToml" }}{{ $text := toToml . }}
	{{- if or (hasPrefix "toml: " $text) (hasPrefix "unsupported type" $text) }}{{ fail (print "mustToToml: " $text) }}{{ end }}
	{{- $text }}
{{- end }}`

// mapHelm4Functions replaces calls of these functions in a chart and its subcharts.
func mapHelm4Functions(c *chart.Chart) {
	used := false
	for _, file := range c.Templates {
		calls := findHelm4Calls(file.Data)
		if len(calls) == 0 {
			continue
		}
		var text []byte
		end := 0
		for _, call := range calls {
			text = append(text, file.Data[end:call.Pos]...)
			text = append(text, `include "fleet.cattle.io/`+call.Ident+`"`...)
			end = int(call.Pos) + len(call.Ident)
		}
		file.Data, used = append(text, file.Data[end:]...), true
	}
	if used {
		c.Templates = append(c.Templates, &chart.File{Name: "templates/_fleet-helm4-functions.tpl", Data: []byte(helm4Functions)})
	}
	for _, subchart := range c.Dependencies() {
		mapHelm4Functions(subchart)
	}
}

// findHelm4Calls returns the calls in order. The same words in text, strings, comments and field names are not calls.
func findHelm4Calls(template []byte) []*parse.IdentifierNode {
	if !bytes.Contains(template, []byte("mustToYaml")) && !bytes.Contains(template, []byte("mustToToml")) {
		return nil
	}
	root, trees := parse.New(""), map[string]*parse.Tree{}
	root.Mode = parse.SkipFuncCheck
	if _, err := root.Parse(string(template), "", "", trees); err != nil {
		return nil // the engine reports it
	}
	var calls []*parse.IdentifierNode
	var pending []parse.Node
	for _, tree := range trees {
		pending = append(pending, tree.Root)
	}
	for ; len(pending) > 0; pending = append(pending[1:], children(pending[0])...) {
		if call, ok := pending[0].(*parse.IdentifierNode); ok && (call.Ident == "mustToYaml" || call.Ident == "mustToToml") {
			calls = append(calls, call)
		}
	}
	slices.SortFunc(calls, func(a, b *parse.IdentifierNode) int { return int(a.Pos - b.Pos) })
	return calls
}

func children(node parse.Node) (nodes []parse.Node) {
	switch n := node.(type) {
	case *parse.ListNode:
		if n != nil {
			return n.Nodes
		}
	case *parse.PipeNode:
		if n != nil {
			for _, command := range n.Cmds {
				nodes = append(nodes, command.Args...)
			}
		}
	case *parse.ActionNode:
		return []parse.Node{n.Pipe}
	case *parse.TemplateNode:
		return []parse.Node{n.Pipe}
	case *parse.ChainNode:
		return []parse.Node{n.Node}
	case *parse.IfNode:
		return []parse.Node{n.Pipe, n.List, n.ElseList}
	case *parse.RangeNode:
		return []parse.Node{n.Pipe, n.List, n.ElseList}
	case *parse.WithNode:
		return []parse.Node{n.Pipe, n.List, n.ElseList}
	}
	return nodes
}

// DropNullDefaults removes the nulls that come from a chart's defaults from its coalesced values, as Helm 4 does. Nulls in
// the user's values stay.
func DropNullDefaults(c *chart.Chart, coalesced, user map[string]any) {
	var subcharts []string
	for _, subchart := range c.Dependencies() {
		name := subchart.Name()
		subcharts = append(subcharts, name)
		inherited := map[string]any{chartutil.GlobalKey: table(user, chartutil.GlobalKey)}
		// Once the user configures a subchart, Helm 4 treats the parent's defaults for it like user values.
		if own := table(user, name); own != nil {
			inherited = userfile.MergeValues(userfile.MergeValues(table(c.Values, name), own), inherited)
		}
		DropNullDefaults(subchart, table(coalesced, name), inherited)
	}
	dropNulls(coalesced, user, subcharts)
}

func dropNulls(values, keep map[string]any, except []string) {
	for key, value := range values {
		if _, kept := keep[key]; value == nil && !kept {
			delete(values, key)
		} else if !slices.Contains(except, key) {
			dropNulls(table(values, key), table(keep, key), nil)
		}
	}
}

func table(values map[string]any, key string) map[string]any {
	inner, _ := values[key].(map[string]any)
	return inner
}
