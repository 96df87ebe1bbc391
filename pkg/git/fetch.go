package git

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/go-git/go-git/v5/plumbing"
	"github.com/go-git/go-git/v5/plumbing/protocol/packp"
	"github.com/go-git/go-git/v5/plumbing/protocol/packp/capability"
	"github.com/go-git/go-git/v5/plumbing/protocol/packp/sideband"
)

// fetch writes a packfile that contains the commit, if the remote has it.
func (c *Client) fetch(ctx context.Context, remote Remote, commit plumbing.Hash, to io.Writer) error {
	s, err := c.open(ctx, remote)
	if err != nil {
		return err
	}
	defer func() { _ = s.Close() }()
	advertised, err := s.AdvertisedReferencesContext(ctx)
	if err != nil {
		return err
	}
	request, err := requestFor(advertised, commit)
	if err != nil {
		return err
	}
	response, err := s.UploadPack(ctx, request)
	if err != nil {
		return fmt.Errorf("fetching commit %s: %w", commit, err)
	}
	var pack io.Reader = response
	switch {
	case request.Capabilities.Supports(capability.Sideband64k):
		pack = sideband.NewDemuxer(sideband.Sideband64k, response)
	case request.Capabilities.Supports(capability.Sideband):
		pack = sideband.NewDemuxer(sideband.Sideband, response)
	}
	_, err = io.Copy(to, pack)
	return errors.Join(err, response.Close())
}

// requestFor asks for the commit without history. If the server only serves the tips of references and the commit is not
// one, it asks for the history of all branches and tags.
func requestFor(advertised *packp.AdvRefs, commit plumbing.Hash) (*packp.UploadPackRequest, error) {
	request := packp.NewUploadPackRequestFromCapabilities(advertised.Capabilities)
	want, single := commit, advertised.Capabilities.Supports(capability.AllowReachableSHA1InWant)
	for name, hash := range advertised.References {
		if hash == commit || advertised.Peeled[name] == commit {
			want, single = hash, true
			break
		}
		if strings.HasPrefix(name, "refs/heads/") || strings.HasPrefix(name, "refs/tags/") {
			request.Wants = append(request.Wants, hash)
		}
	}
	if !single {
		return request, nil
	}
	request.Wants = []plumbing.Hash{want}
	if !advertised.Capabilities.Supports(capability.Shallow) {
		return request, nil
	}
	request.Depth = packp.DepthCommits(1)
	return request, request.Capabilities.Set(capability.Shallow)
}
