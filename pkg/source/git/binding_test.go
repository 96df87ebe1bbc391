package git

import (
	"errors"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/rancher/fleet/pkg/source/git/gittest"
)

type fakeBinding struct {
	recorded    string
	isInherited bool
}

func (b *fakeBinding) Has(origin string) bool { return b.recorded == origin }

func (b *fakeBinding) Check(_ string, isDemanded bool) error {
	if b.isInherited || isDemanded && b.recorded == "" {
		return nil
	}
	return errors.New("withheld")
}

func (b *fakeBinding) Add(origin string) error {
	b.recorded = origin
	return nil
}

func TestBoundCredentialsReachOnlyTheirServer(t *testing.T) {
	server, repo, commit := newRepo(t)
	const other = "https://git.example:443"
	own, private := Remote{URL: repo.URL}.Origin(), gittest.BasicAuth("user", "right")
	public := func(http.ResponseWriter, *http.Request) bool { return true }
	refuseAnonymous := func(method string, code int) gittest.Middleware {
		return func(w http.ResponseWriter, r *http.Request) bool {
			if r.Method == method && r.Header.Get("Authorization") == "" {
				w.WriteHeader(code)
				return false
			}
			return true
		}
	}
	loginPage := func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path != "/login" {
			http.Redirect(w, r, "/login", http.StatusFound)
		}
		return false
	}
	for name, test := range map[string]struct {
		server       gittest.Middleware
		binding      fakeBinding
		isSent       bool
		recorded, is string
	}{
		"public":                    {public, fakeBinding{}, false, "", ""},
		"public, inherited":         {public, fakeBinding{isInherited: true}, false, "", ""},
		"public, on its server":     {public, fakeBinding{recorded: own}, true, own, ""},
		"first to accept":           {private, fakeBinding{}, true, own, ""},
		"first to reject":           {gittest.BasicAuth("user", "other"), fakeBinding{}, true, "", "HTTP 401"},
		"second server":             {private, fakeBinding{recorded: other}, false, other, "withheld"},
		"not found":                 {refuseAnonymous(http.MethodGet, http.StatusNotFound), fakeBinding{}, false, "", "withheld"},
		"not found, inherited":      {refuseAnonymous(http.MethodGet, http.StatusNotFound), fakeBinding{isInherited: true}, true, own, ""},
		"download limit":            {refuseAnonymous(http.MethodPost, http.StatusUnauthorized), fakeBinding{}, false, "", "avoid that limit; withheld"},
		"login page":                {loginPage, fakeBinding{}, false, "", "withheld"},
		"download limit, inherited": {refuseAnonymous(http.MethodPost, http.StatusUnauthorized), fakeBinding{isInherited: true}, true, own, ""},
		"rate limit, inherited":     {refuseAnonymous(http.MethodGet, http.StatusTooManyRequests), fakeBinding{isInherited: true}, true, own, ""},
		"outage, inherited":         {refuseAnonymous(http.MethodGet, http.StatusBadGateway), fakeBinding{isInherited: true}, false, "", "HTTP 502"},
	} {
		var isSent atomic.Bool
		server.Use(func(w http.ResponseWriter, r *http.Request) bool {
			if r.Header.Get("Authorization") != "" {
				isSent.Store(true)
			}
			return test.server(w, r)
		})
		client, remote := new(Client), Remote{URL: repo.URL, Username: "user", Password: "right", Binding: &test.binding}
		_, err := client.List(t.Context(), remote)
		if err == nil {
			var checkout *Checkout
			if checkout, err = client.Checkout(t.Context(), remote, commit); err == nil {
				err = checkout.Close()
			}
		}
		if test.is == "" {
			assert.NoError(t, err, name)
		} else {
			assert.ErrorContains(t, err, test.is, name)
		}
		assert.Equal(t, test.isSent, isSent.Load(), name)
		assert.Equal(t, test.recorded, test.binding.recorded, name)
	}
}
