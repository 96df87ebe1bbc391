package render

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/rancher/fleet/pkg/bundle/content"
	"github.com/rancher/fleet/pkg/bundle/sops"
	"github.com/rancher/fleet/pkg/common/diagnostic"
	"github.com/rancher/fleet/pkg/common/lazyregexp"
)

// A Git LFS pointer and a file that was not decrypted stand in for other content. They do no harm until an object gets them.

// maxLFSPointer is the size from which Git LFS takes a file for content.
const maxLFSPointer = 1024

var (
	// lfsPointer also matches the format's earlier name.
	lfsPointer = lazyregexp.New(`^version https://(git-lfs|hawser)\.github\.com/spec/v1\r?\n(.*\n)*oid sha256:`)
	lfsID      = lazyregexp.New(`oid sha256:\w*`)
	ciphertext = lazyregexp.New(`ENC\[AES256_GCM,[^\]]*\]`)

	// ErrLFSPointer is for a file whose content is needed.
	ErrLFSPointer = errors.New("it is a Git LFS pointer, and Fleet does not download LFS objects: commit the file without LFS")
)

// IsLFSPointer reports whether a file's content is stored in Git LFS.
func IsLFSPointer(data []byte) bool { return len(data) < maxLFSPointer && lfsPointer.Match(data) }

// lostInput starts an error about a file that would be deployed without its content, or not at all.
func lostInput(file string) diagnostic.Diagnostic {
	return diagnostic.Diagnostic{Kind: diagnostic.LostInput, File: file}
}

// findStandIns maps the texts by which an object shows that it got a pointer or ciphertext to the error for that.
func findStandIns(files []content.File, values map[string]any) map[string]error {
	found := map[string]error{}
	add := func(texts []string, err error) {
		for _, text := range texts {
			found[text] = err
		}
	}
	for _, file := range files {
		if IsLFSPointer(file.Data) {
			add(lfsID.FindAllString(string(file.Data), 1), lostInput(file.Name).Errorf("%.200s: %w", file.Name, ErrLFSPointer))
		}
		if !bytes.Contains(file.Data, []byte("ENC[")) {
			continue
		}
		if encrypted, _ := sops.Parse(file.Name, file.Data); encrypted != nil {
			err := sops.ErrNotDecrypted
			if strings.HasPrefix(file.Name, fetchedDir) {
				err = fmt.Errorf("%w; spec.decryption does not apply to a downloaded chart, whose secrets belong in a file of helm.valuesFiles", err)
			}
			add(ciphertext.FindAllString(string(file.Data), -1), lostInput(file.Name).Errorf("%.200s: %w", file.Name, err))
		}
	}
	if table(values, "sops")["mac"] != nil {
		err := lostInput("").Errorf("the Helm values are encrypted with SOPS and are not decrypted: use helm.valuesFiles, and set spec.decryption in the GitRepo")
		visitStrings(values, func(text string) { add(ciphertext.FindAllString(text, -1), err) })
	}
	return found
}

// checkStandIns accepts a whole encrypted file outside a Secret, because a workload may decrypt it.
func (r *Result) checkStandIns(values map[string]any) (err error) {
	standIns := findStandIns(r.finish.Bundle.files, values)
	if len(standIns) == 0 {
		return nil
	}
	objects := slices.Clone(r.Objects)
	for _, hook := range r.Hooks {
		more, _ := Decode([]byte(hook.Manifest)) // running it reports the error
		objects = append(objects, more...)
	}
	for _, object := range objects {
		visitStrings([]any{object.Object, decodedData(object)}, func(text string) {
			texts := lfsID.FindAllString(text, -1)
			if isCarried := object.GetKind() != "Secret" && strings.Contains(text, "lastmodified"); !isCarried {
				texts = append(texts, ciphertext.FindAllString(text, -1)...)
			}
			if i := slices.IndexFunc(texts, func(text string) bool { return standIns[text] != nil }); i >= 0 && err == nil {
				err = standIns[texts[i]]
			}
		})
	}
	return err
}

func decodedData(object *unstructured.Unstructured) (texts []any) {
	visitStrings([]any{object.Object["data"], object.Object["binaryData"]}, func(encoded string) {
		if decoded, err := base64.StdEncoding.DecodeString(encoded); err == nil {
			texts = append(texts, string(decoded))
		}
	})
	return texts
}

func visitStrings(value any, visit func(string)) {
	switch value := value.(type) {
	case string:
		visit(value)
	case []any:
		for _, item := range value {
			visitStrings(item, visit)
		}
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(value)) {
			visitStrings(value[key], visit)
		}
	}
}
