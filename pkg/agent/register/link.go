package register

import (
	"context"
	"crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/rancher/fleet/pkg/agent/pace"
	"github.com/rancher/fleet/pkg/common/safetext"
	"github.com/rancher/fleet/pkg/registration/hubaddress"
)

// Reasons of Events about the hub's address.
const (
	EventHubAddressChanged = "HubAddressChanged"
	EventHubAddressFailed  = "HubAddressFailed"
	EventRecoveryFailed    = "RecoveryFailed"
)

const (
	topicLink topic = "link"
	// keyFallback is the key of the credential Secret that stores a fallback.
	keyFallback = "fallback"
	// fallbackPeriod limits how long the token may still be sent to the previous address, which may get another owner.
	fallbackPeriod = 24 * time.Hour
	// maxAddressError leaves room for an ellipsis in status.agent.hubAddressError.
	maxAddressError = 250
)

// fallback is how the agent reaches the hub once its credential, address or CA stops working. It is stored with the credential, so that
// registering with another hub discards it.
type fallback struct {
	Previous      hubaddress.Address `json:"previous,omitzero"`
	PreviousUntil time.Time          `json:"previousUntil,omitzero"`
	RecoveryURL   string             `json:"recoveryURL,omitempty"`
	HubKey        ed25519.PublicKey  `json:"hubKey,omitempty"`
	// LastFile is when the last recovery file that was used was issued.
	LastFile time.Time `json:"lastFile,omitzero"`
	// SystemStore means that the hub has asked an agent without a TLS mode to trust the system's roots too.
	SystemStore bool `json:"systemStore,omitempty"`
}

// readFallback ignores a damaged value: the credential works without it, and the next heartbeat pins the key again.
func readFallback(data map[string][]byte) (f fallback) {
	if json.Unmarshal(data[keyFallback], &f) != nil {
		return fallback{}
	}
	return f
}

func (f fallback) addTo(data map[string][]byte) {
	if encoded, err := json.Marshal(f); err == nil && string(encoded) != "{}" {
		data[keyFallback] = encoded
	}
}

func (f fallback) available(now time.Time) bool {
	return f.RecoveryURL != "" || now.Before(f.PreviousUntil)
}

// link is the supervisor's state for moving to a new address, falling back and recovering. One job runs at a time.
type link struct {
	job *job[linkResult]
	// announced is the last announcement. Heartbeats write it.
	announced atomic.Pointer[announced]
	// failure is the last failed move. Status reports read it.
	failure atomic.Value
}

// announced is an announcement with the key of the credential that received it.
type announced struct{ key, annotation string }

type linkResult struct {
	stored storedCredential
	err    error
}

func (c storedCredential) address() hubaddress.Address {
	return hubaddress.Address{URL: c.server, CA: string(c.ca)}
}

// onAnnouncement wakes the supervisor only for a change, because it is called with every heartbeat.
func (s *Supervisor) onAnnouncement(key, annotation string) {
	next := announced{key, annotation}
	if last := s.link.announced.Swap(&next); annotation != "" && (last == nil || *last != next) {
		s.wake()
	}
}

func (s *Supervisor) addressError() string {
	failure, _ := s.link.failure.Load().(string)
	return failure
}

func (s *Supervisor) setAddressError(failure string) {
	if failure != s.addressError() {
		s.link.failure.Store(failure)
		if s.StatusChanged != nil {
			s.StatusChanged()
		}
	}
}

// maintainLink follows the hub's announcement while the credential works, and uses the fallback while it does not.
func (s *Supervisor) maintainLink(ctx context.Context) error {
	c, state := s.current.stored, s.current.state
	if (state == CredentialRefused || state == CredentialUnreachable) && c.fallback.available(s.Clock.Now()) {
		r := &rescue{Supervisor: s, credential: c, config: *s.settings}
		s.runLinkJob(ctx, s.current.key, r.attempt)
		return nil
	}
	var a hubaddress.Announcement
	var ok bool
	if last := s.link.announced.Load(); state == CredentialWorks && last != nil && last.key == s.current.key {
		a, ok = hubaddress.Parse(last.annotation)
	}
	s.tightenTrust(ctx, a.CAOnly && (s.mayTighten || c.followsSystemStore))
	lacksHubsMode := a.SystemStore && c.tlsMode(s.settings.TLSMode) == ""
	if lacksHubsMode || (ok && !a.CAOnly && s.isTightened) {
		c.fallback.SystemStore = a.SystemStore
		return s.trustSystemStore(ctx, c) // the write starts the next pass
	}
	if ok && (a.RecoveryURL != c.fallback.RecoveryURL || !a.HubKey.Equal(c.fallback.HubKey)) {
		c.fallback.RecoveryURL, c.fallback.HubKey = a.RecoveryURL, a.HubKey
		if err := s.store.writeCredential(ctx, c.data()); err != nil {
			return err
		}
	}
	if a.MoveTo != nil && a.MoveTo.URL == "" {
		a.MoveTo.URL = c.server
	}
	if a.MoveTo == nil || a.MoveTo.Digest() == c.address().Digest() {
		s.setAddressError("")
		s.runLinkJob(ctx, "", nil)
		return nil
	}
	mode := s.settings.TLSMode
	s.runLinkJob(ctx, s.current.key+a.MoveTo.Digest(), func(ctx context.Context) (storedCredential, error) {
		return s.move(ctx, c, *a.MoveTo, mode)
	})
	return nil
}

// runLinkJob retries attempt with backoff until it succeeds or a job with another key replaces it. An empty key stops it.
func (s *Supervisor) runLinkJob(ctx context.Context, key string, attempt func(context.Context) (storedCredential, error)) {
	if s.link.job != nil && s.link.job.key == key {
		return
	}
	s.link.job.stop()
	s.link.job = nil
	if key == "" {
		return
	}
	s.link.job = launch(ctx, key, func(ctx context.Context) linkResult {
		backoff := pace.Backoff{First: s.Pace.RetryFirst, Max: s.Pace.RetryMax, Random: s.Random}
		for {
			c, err := attempt(ctx)
			if err == nil || pace.Sleep(ctx, s.Clock, backoff.Next()) != nil {
				return linkResult{c, err}
			}
		}
	})
}

// move tests the hub's new address and reports a failure, during which the agent stays on its current address.
func (s *Supervisor) move(ctx context.Context, c storedCredential, to hubaddress.Address, tlsMode string) (storedCredential, error) {
	c.fallback.Previous, c.fallback.PreviousUntil = c.address(), s.Clock.Now().Add(fallbackPeriod)
	moved, err := s.tryAddress(ctx, c, to, tlsMode)
	if err != nil && ctx.Err() == nil {
		cause := err
		if request := new(url.Error); errors.As(err, &request) {
			cause = request.Err // the request's path would crowd out the cause
		}
		failure := safetext.StableError(fmt.Sprintf("%s: %v", to.URL, cause), maxAddressError)
		s.setAddressError(failure)
		s.reporter.warning(topicLink, EventHubAddressFailed, failure, fmt.Sprintf("Staying on %s, because the hub's new address failed: %s", c.server, failure))
	}
	return moved, err
}

// tryAddress returns the credential with another address, if the hub accepts it there.
func (s *Supervisor) tryAddress(ctx context.Context, c storedCredential, address hubaddress.Address, tlsMode string) (storedCredential, error) {
	c.server, c.ca = address.URL, []byte(address.CA)
	c, err := c.withToken(c.token)
	if err == nil {
		_, err = s.testCredentialOnce(ctx, c, tlsMode)
	}
	return c, err
}

// linkJobEnded has the credential that a job has tested stored and used.
func (s *Supervisor) linkJobEnded(result linkResult) {
	s.link.job = nil
	if result.err != nil {
		return // the agent is stopping
	}
	s.unsaved = &result.stored
	s.link.announced.Store(nil)
	s.link.failure.Store("")
	if address := result.stored.address(); address.Digest() != s.current.stored.address().Digest() {
		s.reporter.normal(topicLink, EventHubAddressChanged, address.Digest(), "The hub's URL or CA changed; now using "+address.URL)
	}
}
