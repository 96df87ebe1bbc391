package bundledeployment

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/rancher/fleet/pkg/helmdeployer"
)

// valuesFromWarning starts the warning about a source that cannot be read.
const valuesFromWarning = "the release keeps its current values, because helm.valuesFrom cannot be read: "

// observeValuesFrom watches and hashes the bundle's helm.valuesFrom sources. An unreadable source changes nothing on the
// cluster; a deployment that is due for another reason reports it as an error.
func (p *pass) observeValuesFrom(ctx context.Context) {
	sources := helmdeployer.ValuesSources(p.bd.Spec.Options)
	p.valuesWatches.set(ctx, p.bd.Name, sources)
	p.status.Warnings = slices.DeleteFunc(p.status.Warnings, func(w string) bool { return strings.HasPrefix(w, valuesFromWarning) })
	if len(sources) == 0 {
		return
	}
	hash, err := p.hashValuesFrom(ctx, sources)
	if err != nil {
		p.again(p.bd.Name, p.Pace.Unwatched)
		if p.release != nil && ctx.Err() == nil {
			p.status.Warnings = append(p.status.Warnings, shorten(valuesFromWarning+err.Error()))
		}
		return
	}
	p.valuesFromHash = hash
	// A release from an agent that recorded no hash is not redeployed: upgrading the agent must not restart workloads.
	// Nor is one that writes its own source, which could redeploy forever.
	if p.release != nil && (p.status.ValuesFromHash == "" || slices.ContainsFunc(sources, p.releaseContains)) {
		p.status.ValuesFromHash = hash
	}
}

func (p *pass) releaseContains(source helmdeployer.ValuesSource) bool {
	return slices.ContainsFunc(p.release.Objects, func(o *unstructured.Unstructured) bool {
		return strings.EqualFold(o.GetKind(), source.Kind) && o.GetNamespace() == source.Namespace && o.GetName() == source.Name
	})
}

func (p *pass) valuesFromChanged() bool {
	return p.valuesFromHash != "" && p.valuesFromHash != p.status.ValuesFromHash
}

// hashValuesFrom reads the sources with the bundle's ServiceAccount. The hash is stored on the hub, so it is salted with the
// UIDs of the sources' namespaces: it must not allow guessing a short password.
func (p *pass) hashValuesFrom(ctx context.Context, sources []helmdeployer.ValuesSource) (string, error) {
	client, err := p.Local.As(ctx, p.bd.Spec.Options.ServiceAccount)
	if err != nil {
		return "", err
	}
	var input []byte
	for _, source := range sources {
		data, err := source.Read(ctx, client)
		if err != nil {
			return "", err
		}
		namespace, err := p.Local.Namespace(ctx, source.Namespace)
		if err != nil {
			return "", err
		}
		input = fmt.Appendf(input, "%s %x\n", namespace.UID, sha256.Sum256([]byte(data)))
	}
	return fmt.Sprintf("%x", sha256.Sum256(input)), nil
}
