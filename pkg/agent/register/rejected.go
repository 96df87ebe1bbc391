package register

import (
	"context"
	"time"

	"github.com/rancher/fleet/pkg/agent/hub"
	"github.com/rancher/fleet/pkg/agent/pace"
)

// rejectedFactor times Pace.RefusedRetry is the longest pause between two tries of a rejected token: by default 80
// minutes, and at least 64 with jitter. An agent has at most two tokens, so it settles below two requests an hour.
const rejectedFactor = 80

// rejectedPause doubles from first with each earlier rejection.
func (s *Supervisor) rejectedPause(first time.Duration, earlier int) time.Duration {
	longest := rejectedFactor * s.Pace.RefusedRetry
	for ; earlier > 0 && first < longest; earlier-- {
		first *= 2
	}
	return pace.Jitter(min(first, longest), s.Random)
}

// tryOnce tests a credential with a single request, for when a rejection needs no confirmation.
func (s *Supervisor) tryOnce(ctx context.Context, c stored, tlsMode string) (CredentialState, error) {
	session, err := c.session(tlsMode, s.UserAgent, "")
	if err != nil {
		return CredentialUnreachable, err
	}
	defer session.Close()
	switch err := session.Test(ctx, c.deploymentNamespace); hub.AnswerOf(err) {
	case hub.OK:
		return CredentialWorks, nil
	case hub.Unauthorized, hub.Forbidden:
		return CredentialRefused, err
	default:
		return CredentialUnreachable, err
	}
}
