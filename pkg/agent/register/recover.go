package register

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/rancher/fleet/pkg/agent/hub"
	"github.com/rancher/fleet/pkg/common/safetext"
	"github.com/rancher/fleet/pkg/kube/clientconfig"
	"github.com/rancher/fleet/pkg/registration/recovery"
)

// recoveryTimeout limits a registration with one recovery file, so that a corrected file is picked up.
const recoveryTimeout = 2 * time.Minute

// rescue looks for the hub at its previous address, and then for a recovery file.
type rescue struct {
	*Supervisor
	// credential's fallback is updated with what the hub rejects, so that nothing is tried twice.
	credential storedCredential
	config     settings
}

func (r *rescue) attempt(ctx context.Context) (storedCredential, error) {
	if f := r.credential.fallback; r.Clock.Now().Before(f.PreviousUntil) {
		c, err := r.tryAddress(ctx, r.credential, f.Previous, r.config.TLSMode)
		if err == nil {
			// The previous address may be retired while the agent is back on it.
			c.fallback.Previous = r.credential.address()
			return c, nil
		}
		if hub.AnswerOf(err) != hub.Unreachable {
			r.credential.fallback.PreviousUntil = time.Time{}
		}
	}
	base := r.credential.fallback.RecoveryURL
	if base == "" {
		return storedCredential{}, errors.New("the hub has no recoveryURL")
	}
	c, err := r.recoverFrom(ctx, base)
	if err != nil && ctx.Err() == nil {
		failure := safetext.StableError(err.Error(), maxMessage)
		r.reporter.warning(topicLink, EventRecoveryFailed, failure, fmt.Sprintf("Waiting for a valid recovery file at %s: %s", base, failure))
	}
	return c, err
}

func (r *rescue) recoverFrom(ctx context.Context, base string) (storedCredential, error) {
	old := r.credential
	id, _, err := r.store.readIdentity(ctx)
	if err != nil {
		return storedCredential{}, err
	}
	verifier := recovery.Verifier{HubKey: old.fallback.HubKey, Identity: id, Workspace: old.workspace, Cluster: old.cluster, LastUsed: old.fallback.LastFile}
	file, err := download(ctx, base, old.ca, verifier.Recipient().FileName())
	if err != nil {
		return storedCredential{}, err
	}
	grant, err := verifier.Open(file, r.Clock.Now())
	if err != nil {
		return storedCredential{}, err
	}
	c, err := r.registerWith(ctx, grant)
	if err == nil && (c.workspace != old.workspace || c.cluster != old.cluster) {
		r.credential.fallback.LastFile = grant.Issued
		return storedCredential{}, fmt.Errorf("the hub granted another cluster, %s/%s", c.workspace, c.cluster)
	}
	// The order is kept, so that a chart upgrade that repeats the original bootstrap Secret is still recognized.
	c.bootstrapDigest = old.bootstrapDigest
	c.fallback = fallback{RecoveryURL: base, HubKey: old.fallback.HubKey, LastFile: grant.Issued, SystemStore: c.fallback.SystemStore}
	return c, err
}

// registerWith writes no bootstrap Secret, so nothing is left behind if the old credential starts working again.
func (r *rescue) registerWith(ctx context.Context, grant recovery.Grant) (storedCredential, error) {
	config := r.config.forHubOf(r.credential)
	config.ClientID = grant.ClientID
	join, err := newJoinConfig(&corev1.Secret{Data: grant.Bootstrap.SecretData()}, config, r.clusterUID)
	if err != nil {
		return storedCredential{}, errors.Unwrap(err) // there is no Secret to name
	}
	ctx, cancel := context.WithTimeout(ctx, recoveryTimeout)
	defer cancel()
	h := r.newHandshake(join)
	c, err := h.run(ctx)
	if errors.Is(err, errTokenRefused) || !h.rejectedSince.IsZero() {
		r.credential.fallback.LastFile = grant.Issued
	}
	return c, err
}

// download sends no credential, and follows no redirect: the server is not trusted to direct requests from inside the cluster.
func download(ctx context.Context, base string, hubCA []byte, name string) ([]byte, error) {
	address, err := url.JoinPath(base, name)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	request.Close = true
	client := http.Client{Timeout: hub.CallTimeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	if request.URL.Scheme == "https" {
		// The file is signed, so the hub's CA can be trusted in every TLS mode. This also applies the CA of an HTTPS proxy.
		if client.Transport, err = clientconfig.ForWebServer(base, hubCA); err != nil {
			return nil, err
		}
		defer client.CloseIdleConnections()
	}
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: HTTP status %d", name, response.StatusCode)
	}
	return io.ReadAll(io.LimitReader(response.Body, recovery.MaxFileSize+1))
}
