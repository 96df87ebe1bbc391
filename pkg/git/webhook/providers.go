package webhook

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/go-playground/webhooks/v6/azuredevops"
	"github.com/go-playground/webhooks/v6/bitbucket"
	bitbucketserver "github.com/go-playground/webhooks/v6/bitbucket-server"
	"github.com/go-playground/webhooks/v6/gitea"
	"github.com/go-playground/webhooks/v6/github"
	"github.com/go-playground/webhooks/v6/gitlab"
)

// provider is a Git host. Its value is its key in a webhook Secret.
type provider string

const (
	providerGogs            provider = "gogs"
	providerGitHub          provider = "github"
	providerGitLab          provider = "gitlab"
	providerBitbucket       provider = "bitbucket"
	providerBitbucketServer provider = "bitbucket-server"
	providerAzure           provider = "azure-password"

	azureUsernameKey = "azure-username"
)

// identify returns the sender of a request, and whether it can be a push. The order matters: Gitea also sends GitHub's
// headers, and Bitbucket Cloud those of Bitbucket Server.
func identify(h http.Header) (sender provider, isPush bool) {
	switch {
	case h.Get("X-Gitea-Event") != "" || h.Get("X-Gogs-Event") != "":
		return providerGogs, h.Get("X-Gitea-Event") == "push" || h.Get("X-Gogs-Event") == "push"
	case h.Get("X-GitHub-Event") != "":
		return providerGitHub, h.Get("X-GitHub-Event") == string(github.PushEvent)
	case h.Get("X-Gitlab-Event") != "":
		return providerGitLab, h.Get("X-Gitlab-Event") == string(gitlab.PushEvents)
	case h.Get("X-Hook-UUID") != "":
		return providerBitbucket, h.Get("X-Event-Key") == string(bitbucket.RepoPushEvent)
	case h.Get("X-Event-Key") != "":
		return providerBitbucketServer, h.Get("X-Event-Key") == string(bitbucketserver.RepositoryReferenceChangedEvent)
	case h.Get("X-Vss-Activityid") != "" || h.Get("X-Vss-Subscriptionid") != "":
		return providerAzure, true
	}
	return "", false
}

// verify checks a request's signature or token against the data of a webhook Secret.
func (p provider) verify(original *http.Request, body []byte, data map[string][]byte) error {
	// Values that were created from files usually end in a newline.
	text := func(key string) string { return strings.TrimRight(string(data[key]), "\r\n") }
	secret := text(string(p))
	if secret == "" { // the library would accept anything
		return fmt.Errorf("the Secret has no key %q", p)
	}
	r := original.Clone(original.Context())
	r.Body = io.NopCloser(bytes.NewReader(body))
	switch p {
	case providerGogs:
		if r.Header.Get("X-Gitea-Event") == "" { // Gogs signs as Gitea does
			r.Header.Set("X-Gitea-Event", r.Header.Get("X-Gogs-Event"))
			r.Header.Set("X-Gitea-Signature", r.Header.Get("X-Gogs-Signature"))
		}
		return check(r, gitea.PushEvent, gitea.New, gitea.Options.Secret(secret))
	case providerGitHub:
		return check(r, github.PushEvent, github.New, github.Options.Secret(secret))
	case providerGitLab:
		return check(r, gitlab.PushEvents, gitlab.New, gitlab.Options.Secret(secret))
	case providerBitbucket:
		return check(r, bitbucket.RepoPushEvent, bitbucket.New, bitbucket.Options.UUID(secret))
	case providerBitbucketServer:
		if !strings.HasPrefix(r.Header.Get("X-Hub-Signature"), "sha256=") { // the library panics on a short one
			return bitbucketserver.ErrMissingHubSignatureHeader
		}
		return check(r, bitbucketserver.RepositoryReferenceChangedEvent, bitbucketserver.New, bitbucketserver.Options.Secret(secret))
	default:
		return check(r, azuredevops.GitPushEventType, azuredevops.New, azuredevops.Options.BasicAuth(text(azureUsernameKey), secret))
	}
}

type parser[Event any] interface {
	Parse(*http.Request, ...Event) (any, error)
}

// check runs one of the library's parsers. They verify first and then decode hundreds of fields that we do not need, so a
// decoding error means that the request is authentic.
func check[Event, Option any, Parser parser[Event]](r *http.Request, event Event, newParser func(...Option) (Parser, error), secret Option) error {
	hook, err := newParser(secret)
	if err != nil {
		return err
	}
	_, err = hook.Parse(r, event)
	if errors.As(err, new(*json.UnmarshalTypeError)) || errors.As(err, new(*json.SyntaxError)) || errors.As(err, new(*time.ParseError)) {
		return nil
	}
	return err
}
