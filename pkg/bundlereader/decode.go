package bundlereader

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	"github.com/xrash/smetrics"
	yaml "go.yaml.in/yaml/v3"

	"github.com/rancher/fleet/pkg/userfile"
)

// maxWarnings limits the warnings per file.
const maxWarnings = 20

// internalKeys are fields of a Bundle that only Fleet sets, each with the fix for a fleet.yaml that uses it.
var internalKeys = map[string]string{
	"resources":                      "put the manifests in files next to it",
	"targets":                        "use targetCustomizations or overrideTargets",
	"targetRestrictions":             "use overrideTargets",
	"contentsId":                     "remove it",
	"helmOpOptions":                  "remove it",
	"valuesHash":                     "remove it",
	"overwrites":                     "remove it",
	"allowedTargetNamespaceSelector": "set it in a GitRepoRestriction",
}

// decode reads a configuration file into a struct. Its errors and warnings name the file and the line.
func decode[T any](file string, data []byte, into *T) (warnings []string, err error) {
	// This also enforces the limits on size and aliases, which the checker relies on.
	if _, err := userfile.Single(data); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	text, err := userfile.Text(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	root, err := firstDocument(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	if root == nil {
		return nil, nil
	}
	c := &checker{file: file}
	if err := c.check(root, reflect.TypeFor[T](), ""); err != nil {
		return nil, err
	}
	if c.quoted {
		text, err = encodeNode(root)
	}
	if err := cmp.Or(err, userfile.Unmarshal(text, into)); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return c.warnings, nil
}

// firstDocument returns nil if there are only empty documents.
func firstDocument(text []byte) (*yaml.Node, error) {
	for decoder := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var document yaml.Node
		switch err := decoder.Decode(&document); {
		case errors.Is(err, io.EOF):
			return nil, nil
		case err != nil:
			return nil, err
		case len(document.Content) > 0 && document.Content[0].ShortTag() != "!!null":
			return document.Content[0], nil
		}
	}
}

// encodeNode writes a parsed document again, avoiding the styles that the encoder does not reproduce exactly.
func encodeNode(root *yaml.Node) ([]byte, error) {
	for pending := []*yaml.Node{root}; len(pending) > 0; pending = pending[1:] {
		node := pending[0]
		node.HeadComment, node.LineComment, node.FootComment = "", "", ""
		node.Style &^= yaml.FlowStyle
		if node.Style&(yaml.FoldedStyle|yaml.LiteralStyle) != 0 {
			node.Style = yaml.DoubleQuotedStyle
		}
		pending = append(pending, node.Content...)
	}
	return yaml.Marshal(root)
}

// checker compares a YAML document with the Go type that it is decoded into.
type checker struct {
	file     string
	warnings []string
	// quoted is set once an unquoted number or boolean was turned into a string, so that version: 1.10 is not read as 1.1.
	quoted bool
}

var yamlBooleans = []string{"true", "false", "yes", "no", "y", "n", "on", "off"}

func (c *checker) check(node *yaml.Node, t reflect.Type, field string) error {
	node = cmp.Or(node.Alias, node)
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if node.ShortTag() == "!!null" || t == reflect.TypeFor[[]byte]() || reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]()) {
		return nil
	}
	isBoolean := node.Style == 0 && slices.Contains(yamlBooleans, strings.ToLower(node.Value))
	expected := "a number"
	switch t.Kind() {
	case reflect.Struct, reflect.Map:
		if node.Kind == yaml.MappingNode {
			return c.checkMapping(node, t, field)
		}
		expected = "a mapping"
	case reflect.Slice:
		if node.Kind == yaml.SequenceNode {
			return c.checkItems(node, t.Elem(), field)
		}
		expected = "a list"
	case reflect.String:
		if node.Kind == yaml.ScalarNode {
			if isBoolean || node.ShortTag() != "!!str" {
				node.Tag, node.Style, c.quoted = "!!str", yaml.DoubleQuotedStyle, true
			}
			return nil
		}
		expected = "a string"
	case reflect.Bool:
		if isBoolean || node.ShortTag() == "!!bool" {
			return nil
		}
		expected = "true or false, without quotes"
	default:
		if node.ShortTag() == "!!int" || node.ShortTag() == "!!float" {
			return nil
		}
	}
	return fmt.Errorf("%s:%d: %.200s must be %s", c.file, node.Line, cmp.Or(field, "the file"), expected)
}

func (c *checker) checkItems(list *yaml.Node, t reflect.Type, field string) error {
	for i, item := range list.Content {
		if err := c.check(item, t, fmt.Sprintf("%s[%d]", field, i)); err != nil {
			return err
		}
	}
	return nil
}

func (c *checker) checkMapping(node *yaml.Node, t reflect.Type, parent string) (err error) {
	seen := map[string]bool{}
	for pair := range slices.Chunk(node.Content, 2) {
		key, value := cmp.Or(pair[0].Alias, pair[0]), pair[1]
		field := strings.TrimPrefix(parent+"."+key.Value, ".")
		if seen[key.Value] {
			c.warnf(key, "duplicate key %.200q: the last one is used", field)
		}
		seen[key.Value] = true
		switch merge := key.ShortTag() == "!!merge"; {
		case merge && value.Kind == yaml.SequenceNode:
			err = c.checkItems(value, t, parent)
		case merge:
			err = c.check(value, t, parent)
		case t.Kind() == reflect.Map:
			err = c.check(value, t.Elem(), field)
		default:
			err = c.checkField(key, value, t, field)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *checker) checkField(key, value *yaml.Node, t reflect.Type, field string) error {
	var valid []string
	for _, candidate := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(candidate.Tag.Get("json"), ",")
		fix, internal := internalKeys[name]
		switch matches := strings.EqualFold(name, key.Value); { // like encoding/json
		case name == "":
		case matches && internal:
			return fmt.Errorf("%s:%d: %s is an internal key and cannot be set: %s", c.file, key.Line, field, fix)
		case matches:
			return c.check(value, candidate.Type, field)
		case !internal:
			valid = append(valid, name)
		}
	}
	if len(c.warnings) < maxWarnings {
		c.warnf(key, "unknown key %.200q is ignored; the nearest valid key is %q", field, nearest(key.Value, valid))
	}
	return nil
}

func (c *checker) warnf(at *yaml.Node, format string, args ...any) {
	if len(c.warnings) < maxWarnings {
		c.warnings = append(c.warnings, fmt.Sprintf("%s:%d: ", c.file, at.Line)+fmt.Sprintf(format, args...))
	}
}

func nearest(key string, valid []string) string {
	key = strings.ToLower(key[:min(len(key), 64)])
	distance := func(name string) int { return smetrics.WagnerFischer(key, strings.ToLower(name), 1, 1, 2) }
	return slices.MinFunc(valid, func(a, b string) int { return distance(a) - distance(b) })
}
