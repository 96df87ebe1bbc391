package bundlereader

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strings"
	"text/template/parse"
)

// maxIncludedBytes limits both the files with definitions that are parsed for a chart, and the text that its calls expand to.
const maxIncludedBytes = 1 << 20

// namedTemplates are the definitions that a chart shares with its unpacked subcharts.
type namedTemplates struct {
	bodies        map[string]*parse.ListNode
	expandedBytes int
}

func readNamedTemplates(files *fileSet, dir string) *namedTemplates {
	named := &namedTemplates{bodies: map[string]*parse.ListNode{}}
	// As in Helm, the definition that is nearest to the top wins.
	byDepth := func(a, b string) int {
		return cmp.Or(cmp.Compare(strings.Count(a, "/"), strings.Count(b, "/")), cmp.Compare(a, b))
	}
	parsedBytes := 0
	for _, file := range slices.SortedFunc(maps.Keys(files.data), byDepth) {
		data := files.data[file]
		isInChart := dir == "." || strings.HasPrefix(file, dir+"/")
		hasDefinitions := isInChart && strings.Contains("/"+file, "/templates/") && bytes.Contains(data, []byte("define"))
		if !hasDefinitions || len(data) > min(maxInspectedTemplate, maxIncludedBytes-parsedBytes) {
			continue
		}
		parsedBytes += len(data)
		_, defined, _ := parseTemplate(data) // rendering reports the error
		for name, tree := range defined {
			named.bodies[name] = cmp.Or(named.bodies[name], tree.Root)
		}
	}
	return named
}

func parseTemplate(data []byte) (root *parse.ListNode, defined map[string]*parse.Tree, err error) {
	tree := parse.New("")
	tree.Mode = parse.SkipFuncCheck
	defined = map[string]*parse.Tree{}
	_, err = tree.Parse(textOf(data), "", "", defined)
	return tree.Root, defined, err
}

// writeInclude follows an action that prints `include "NAME" ARGUMENT`, and changes at most its white space.
func (n *namedTemplates) writeInclude(out *strings.Builder, pipe *parse.PipeNode, values *chartValues) {
	args := pipe.Cmds[0].Args
	if len(pipe.Decl) > 0 || len(args) != 3 || args[0].String() != "include" {
		return
	}
	name, isLiteral := args[1].(*parse.StringNode)
	if !isLiteral {
		return
	}
	for _, command := range pipe.Cmds[1:] {
		switch command.Args[0].String() {
		case "nindent":
			out.WriteString("\n")
		case "indent", "trim":
		default:
			return
		}
	}
	n.writeCall(out, name.Text, args[2].String(), values)
}

func (n *namedTemplates) writeCall(out *strings.Builder, name, argument string, values *chartValues) {
	body := n.bodies[name]
	if body == nil || n.expandedBytes > maxIncludedBytes {
		return
	}
	n.expandedBytes += len(body.String())
	if argument != "." && argument != "$" {
		values = nil // .Values may be anything there
	}
	delete(n.bodies, name) // a recursive call is not followed
	writeKnownText(out, body, values, n)
	n.bodies[name] = body
}
