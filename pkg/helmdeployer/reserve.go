package helmdeployer

import (
	"context"

	helmchart "helm.sh/helm/v3/pkg/chart"

	"github.com/rancher/fleet/pkg/content"
)

// Reserve is called before an operation parses a bundle or a release manifest of that many bytes. Parsed objects need many
// times as much memory, so it may block until other operations have finished.
type Reserve func(ctx context.Context, size int) error

type reserveKey struct{}

// WithReserve returns a context in which Load, Deploy and Uninstall call reserve.
func WithReserve(ctx context.Context, reserve Reserve) context.Context {
	return context.WithValue(ctx, reserveKey{}, reserve)
}

func reserve(ctx context.Context, size int) error {
	if reserve, ok := ctx.Value(reserveKey{}).(Reserve); ok {
		return reserve(ctx, size)
	}
	return nil
}

// inputSize is the size of a bundle's files and of its downloaded chart, which may be nil.
func inputSize(files []content.File, fetched *helmchart.Chart) (size int) {
	for _, file := range files {
		size += len(file.Data)
	}
	if fetched != nil {
		for _, file := range fetched.Raw {
			size += len(file.Data)
		}
	}
	return size
}
