package fetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"strings"

	"helm.sh/helm/v3/pkg/registry"
)

// Archive downloads a chart without loading it.
func Archive(ctx context.Context, source Source, access Access) ([]byte, error) {
	f, err := newFetcher(ctx, source, access)
	if err != nil {
		return nil, err
	}
	defer f.close()
	archive, err := f.archive(f.ctx, source)
	if err == nil {
		err = f.fits(archive)
	}
	if err != nil {
		return nil, fmt.Errorf("chart %s: %w", source, err)
	}
	return archive, nil
}

// Version returns the newest version in a repository or registry that satisfies source.Version. It downloads no chart.
func Version(ctx context.Context, source Source, access Access) (string, error) {
	f, err := newFetcher(ctx, source, access)
	if err != nil {
		return "", err
	}
	defer f.close()
	resolve := f.versionInIndex
	if registry.IsOCI(cmp.Or(source.Repo, source.Chart)) {
		resolve = f.versionInRegistry
	}
	version, err := resolve(source)
	if err != nil {
		return "", fmt.Errorf("chart %s: %w", source, err)
	}
	return version, nil
}

func (f *fetcher) versionInIndex(source Source) (string, error) {
	address, err := url.JoinPath(source.Repo, "index.yaml")
	if err != nil {
		return "", errors.New("the repository URL is invalid")
	}
	index, err := f.get(f.ctx, address, true, maxIndex)
	if err != nil {
		return "", fmt.Errorf("the index of the repository: %w", err)
	}
	found, err := lookUp(f.ctx, index, source)
	if err != nil {
		return "", err
	}
	return found.Version, nil
}

func (f *fetcher) versionInRegistry(source Source) (string, error) {
	f.http.Transport = withContext{f.ctx, f.http.Transport}
	options := []registry.ClientOption{registry.ClientOptHTTPClient(f.http), registry.ClientOptAuthorizer(f.authorizer())}
	if f.access.PlainHTTP {
		options = append(options, registry.ClientOptPlainHTTP())
	}
	client, err := registry.NewClient(options...)
	if err != nil {
		return "", err
	}
	const scheme = registry.OCIScheme + "://"
	ref := path.Join(strings.TrimPrefix(source.Repo, scheme), strings.TrimPrefix(source.Chart, scheme))
	resolved, err := resolveReference(client, ref, source.Version)
	if pinned(ref) {
		return source.Version, err
	}
	return strings.TrimPrefix(resolved, ref+":"), err
}

// withContext makes the requests of Helm's registry client, which takes no context, cancellable.
type withContext struct {
	ctx  context.Context
	next http.RoundTripper
}

func (w withContext) RoundTrip(req *http.Request) (*http.Response, error) {
	return w.next.RoundTrip(req.WithContext(w.ctx))
}
