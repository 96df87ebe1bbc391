package git

import (
	"errors"
	"fmt"
	"strings"

	"github.com/go-git/go-git/v5/plumbing/transport"

	"github.com/rancher/fleet/pkg/common/httptransport"
)

// ErrNotRecorded means that Binding.Add has failed, which says nothing about the repository.
var ErrNotRecorded = errors.New("the server's origin was not recorded")

// Binding ties credentials that a user has not chosen for a URL to the origins that they are for. It is a part of Remote.Key, so
// its value must not change.
type Binding interface {
	// Has reports whether the credentials are known to be for an origin.
	Has(origin string) bool
	// Check returns why they must not be tried on another origin, where an anonymous request has failed. isDemanded is set if that
	// server has asked for credentials.
	Check(origin string, isDemanded bool) error
	// Add records that an origin needs the credentials, and has accepted them.
	Add(origin string) error
}

// withBinding runs an operation with the credentials that the remote's server may get. An unknown server is asked anonymously first.
func (r Remote) withBinding(operation func(Remote) error) error {
	origin, anonymous := r.Origin(), r
	anonymous.Username, anonymous.Password, anonymous.GitHubApp = "", "", GitHubApp{}
	if r.Binding == nil || !strings.HasPrefix(origin, "http") || r.Binding.Has(origin) {
		return operation(r)
	}
	err := operation(anonymous)
	if err == nil {
		return nil
	}
	failure := classify(err)
	if errors.Is(failure, ErrUnavailable) && !errors.As(failure, new(*httptransport.RateLimitError)) {
		return err
	}
	if refusal := r.Binding.Check(origin, errors.Is(err, transport.ErrAuthenticationRequired)); refusal != nil {
		// go-git has no error type for a redirect, such as one to a login page.
		if errors.Is(failure, ErrAuth) || errors.Is(failure, ErrNotFound) || strings.HasPrefix(failure.Error(), "http redirect:") {
			return fmt.Errorf("%w; %s", failure, refusal.Error())
		}
		return err
	}
	if err := operation(r); err != nil {
		return err
	}
	if err := r.Binding.Add(origin); err != nil {
		return fmt.Errorf("%w: %s", ErrNotRecorded, err.Error()) // classify must not take it for a failure of the Git server
	}
	return nil
}
