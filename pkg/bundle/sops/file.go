// Package sops decrypts files that SOPS has encrypted for age recipients.
//
// The hub opens and checks each file once, and keeps only its data key. Files and Helm values stay encrypted until an agent
// renders them, so no digest on the hub covers plaintext. No error of this package quotes plaintext or a key.
package sops

import (
	"bytes"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	yaml "go.yaml.in/yaml/v3"

	"github.com/rancher/fleet/pkg/common/lazyregexp"
	"github.com/rancher/fleet/pkg/common/userfile"
)

// Limits of one file, in bytes. Those of pkg/common/userfile apply too.
const (
	MaxSize = 5 << 20
	// maxPath limits the keys that lead to a value, which are authenticated with each one.
	maxPath = 2 << 10
	// maxRule limits the expression that selects the encrypted values.
	maxRule = 1 << 10
)

// marker is in every SOPS file, because its MAC is always encrypted.
const marker = "ENC[AES256_GCM,"

var (
	documentation = lazyregexp.New(`(?i)\.(md|adoc|rst)$`)
	dotenvLine    = lazyregexp.New(`(?m)^(sops_lastmodified=|[^\s=:]+=ENC\[AES256_GCM,)`)
	iniMetadata   = lazyregexp.New(`(?m)^\[sops\]\s*$`)
	// structured matches a YAML or JSON line that SOPS has written.
	structured = lazyregexp.New(`(?m)^(sops:|.*(:|-) ?"?ENC\[AES256_GCM,)`)
	// operatorKind matches the kinds that an operator decrypts in the cluster, such as SopsSecret.
	operatorKind     = lazyregexp.New(`^\w*(?i:sops)\w*$`)
	operatorKindLine = lazyregexp.New(`(?m)^kind: *"?\w*(?i:sops)`)
)

// File is an encrypted file.
type File struct {
	format    format
	documents []document
}

type document struct {
	root *yaml.Node
	// metadata is nil if the document was added after encryption.
	metadata metadata
	// foreign is set for another operator's object, which is never changed.
	foreign bool
}

func damaged(format string, args ...any) error {
	return fmt.Errorf("the encrypted file is damaged: %s; restore it, or list it in .fleetignore", fmt.Sprintf(format, args...))
}

// Parse returns nil for a file that is not encrypted, or that is meant for another operator.
func Parse(name string, data []byte) (*File, error) {
	if !userfile.IsUTF16(data) && !bytes.Contains(data, []byte(marker)) || documentation.MatchString(name) {
		return nil, nil
	}
	text, err := userfile.Text(data)
	if err != nil {
		text = data
	}
	hasMetadata := bytes.Contains(text, []byte("lastmodified"))
	switch {
	case !bytes.Contains(text, []byte(marker)), len(text) > MaxSize && (!hasMetadata || operatorKindLine.Match(text)):
		return nil, nil
	case len(text) > MaxSize:
		return nil, fmt.Errorf("the encrypted file is larger than %d MiB: split it", MaxSize>>20)
	case iniMetadata.Match(text):
		return nil, errors.New("the INI format of SOPS is not supported: encrypt the file with --input-type binary")
	}
	f := &File{format: formatOf(text)}
	roots, err := f.format.decode(text)
	if err != nil {
		isTemplate := strings.Contains("/"+name, "/templates/") && bytes.Contains(text, []byte("{{"))
		if f.format != dotenv && !structured.Match(text) || isTemplate || operatorKindLine.Match(text) {
			return nil, nil
		}
		return nil, damaged("%.200s", err)
	}
	encrypted := false
	for _, root := range roots {
		d := document{root: root, metadata: metadataOf(root, f.format), foreign: operatorKind.MatchString(field(root, "kind").Value)}
		// Ciphertext whose metadata is further down is embedded for another program.
		if d.metadata == nil && !d.foreign && !hasKey(root, "lastmodified") && hasCiphertext(root) {
			return nil, damaged("it has encrypted values, but no sops metadata")
		}
		f.documents, encrypted = append(f.documents, d), encrypted || d.metadata != nil && !d.foreign
	}
	if !encrypted {
		return nil, nil
	}
	if root := roots[0]; f.format == jsonFormat && path.Ext(name) != ".json" && len(root.Content) == 4 && field(root, "data").Tag == "!!str" {
		f.format = binary
	}
	return f, nil
}

// field returns an empty node if a mapping lacks the key.
func field(mapping *yaml.Node, key string) *yaml.Node {
	if mapping.Kind == yaml.MappingNode {
		for pair := range slices.Chunk(mapping.Content, 2) {
			if pair[0].Value == key {
				return pair[1]
			}
		}
	}
	return &yaml.Node{}
}

func hasKey(node *yaml.Node, key string) bool {
	return field(node, key).Kind != 0 || slices.ContainsFunc(node.Content, func(child *yaml.Node) bool { return hasKey(child, key) })
}

func hasCiphertext(node *yaml.Node) bool {
	isCiphertext := strings.HasPrefix(node.Value, marker) && strings.HasSuffix(strings.TrimSpace(node.Value), "]")
	return isCiphertext || slices.ContainsFunc(node.Content, hasCiphertext)
}

// metadata has the keys of a dotenv file, such as age__list_0__map_enc, in all formats.
type metadata map[string]string

func metadataOf(root *yaml.Node, f format) metadata {
	m := metadata{}
	if f == dotenv {
		for pair := range slices.Chunk(root.Content, 2) {
			if key, ok := strings.CutPrefix(pair[0].Value, "sops_"); ok {
				m[key] = pair[1].Value
			}
		}
	} else if node := field(root, "sops"); node.Kind == yaml.MappingNode {
		for pair := range slices.Chunk(node.Content, 2) {
			m.add(pair[0].Value, pair[1])
		}
	}
	if m["mac"]+m["lastmodified"]+m["age__list_0__map_enc"] == "" {
		return nil
	}
	return m
}

func (m metadata) add(key string, node *yaml.Node) {
	const maxKey = 100
	switch {
	case len(key) > maxKey:
	case node.Kind == yaml.MappingNode:
		for pair := range slices.Chunk(node.Content, 2) {
			m.add(key+"__map_"+pair[0].Value, pair[1])
		}
	case node.Kind == yaml.SequenceNode:
		for i, item := range node.Content {
			m.add(fmt.Sprintf("%s__list_%d", key, i), item)
		}
	case node.ShortTag() != "!!null":
		m[key] = node.Value
	}
}

// rule selects the encrypted values: a match on any key of the path counts.
type rule struct {
	// matches is nil if comments select them. The look of a value decides then.
	matches  func(key string) bool
	encrypts bool
}

func (m metadata) rule() (rule, error) {
	suffix := func(text string) func(string) bool {
		return func(key string) bool { return strings.HasSuffix(key, text) }
	}
	for _, prefix := range []string{"encrypted", "unencrypted"} {
		switch expression := m[prefix+"_regex"]; {
		case m[prefix+"_comment_regex"] != "":
			return rule{}, nil
		case m[prefix+"_suffix"] != "":
			return rule{suffix(m[prefix+"_suffix"]), prefix == "encrypted"}, nil
		case len(expression) > maxRule:
			return rule{}, fmt.Errorf("sops.%s_regex is longer than %d bytes: shorten it", prefix, maxRule)
		case expression != "":
			compiled, err := regexp.Compile(expression)
			if err != nil {
				return rule{}, damaged("sops.%s_regex is invalid", prefix)
			}
			return rule{compiled.MatchString, prefix == "encrypted"}, nil
		}
	}
	return rule{matches: suffix("_unencrypted")}, nil
}
