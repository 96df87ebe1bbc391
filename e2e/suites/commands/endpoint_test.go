package commands

import (
	"bufio"
	"bytes"
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/client-go/rest"

	"github.com/rancher/fleet/e2e/lab"
	"github.com/rancher/fleet/e2e/shim"
	"github.com/rancher/fleet/e2e/stage"
)

// proxyTo starts a reverse proxy that passes clients' tokens on to a cluster. wrap adds its behavior.
func proxyTo(t *testing.T, cluster *stage.Cluster, wrap func(*httputil.ReverseProxy) http.HandlerFunc) stage.Front {
	return startProxy(t, cluster, true, wrap)
}

func startProxy(t *testing.T, cluster *stage.Cluster, http2 bool, wrap func(*httputil.ReverseProxy) http.HandlerFunc) stage.Front {
	target, err := url.Parse(cluster.URL)
	require.NoError(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.FlushInterval, proxy.ErrorLog = -1, log.New(io.Discard, "", 0)
	proxy.Transport, err = rest.TransportFor(rest.AnonymousClientConfig(cluster.Config))
	require.NoError(t, err)
	server := httptest.NewUnstartedServer(shim.ReadBodyFirst(wrap(proxy)))
	server.EnableHTTP2 = http2
	server.StartTLS()
	t.Cleanup(func() {
		assert.NoError(t, server.Config.Close()) // Close alone would wait for watches
		server.Close()
	})
	return stage.Front{URL: server.URL, CA: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})}
}

// setHubAddress changes the address for agents until the test ends.
func (e *env) setHubAddress(t *testing.T, front stage.Front) {
	set := func(front stage.Front) {
		require.NoError(t, e.Configure(e.t.Context(), func(config map[string]any) { config["apiServerURL"], config["apiServerCA"] = front.URL, front.CA }))
	}
	set(front)
	t.Cleanup(func() { set(stage.Front{URL: e.Hub.URL, CA: e.Hub.CA()}) })
}

func (e *env) rejectingEndpoint(t *testing.T) {
	userOnly := func(proxy *httputil.ReverseProxy) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Authorization") != "Bearer "+e.userToken {
				http.Error(w, "Unauthorized", http.StatusUnauthorized)
				return
			}
			proxy.ServeHTTP(w, r)
		}
	}
	front := proxyTo(t, e.edge, userOnly)
	require.NoError(t, lab.Kubeconfig{Name: "gateway", Server: front.URL, CA: front.CA, Token: e.userToken}.Write(filepath.Join(e.home, "gateway")))
	defer func() { assert.NoError(t, os.Remove(filepath.Join(e.home, "gateway"))) }()
	e.fails(t, "fleet cluster add gateway --downstream-kubeconfig gateway", "refuses a valid token (401): the endpoint may reject ServiceAccount tokens")

	e.setHubAddress(t, proxyTo(t, e.Hub, userOnly))
	e.fails(t, "fleet cluster add edge-1", "does not accept a new ServiceAccount token of the hub")
	e.assertEdgeClean(t)
}

// dropBookmarks filters watches, for which it asks in JSON.
func dropBookmarks(dropped *atomic.Int32) func(*httputil.ReverseProxy) http.HandlerFunc {
	return func(proxy *httputil.ReverseProxy) http.HandlerFunc {
		proxy.ModifyResponse = func(resp *http.Response) error {
			if !resp.Request.URL.Query().Has("watch") {
				return nil
			}
			reader, writer := io.Pipe()
			body := resp.Body
			resp.Body = reader
			go func() {
				lines := bufio.NewReader(body)
				var err error
				for err == nil {
					var line []byte
					if line, err = lines.ReadBytes('\n'); bytes.HasPrefix(line, []byte(`{"type":"BOOKMARK"`)) {
						dropped.Add(1)
					} else if _, closed := writer.Write(line); closed != nil {
						break
					}
				}
				_, _ = writer.Close(), body.Close()
			}()
			return nil
		}
		return func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has("watch") {
				r.Header.Set("Accept", "application/json")
				r.Header.Del("Accept-Encoding")
			}
			proxy.ServeHTTP(w, r)
		}
	}
}

// withoutBookmarks restarts the controller behind the proxy, and joins an agent through it.
func (e *env) withoutBookmarks(t *testing.T) {
	stage.RequireFull(t, "every informer first waits 10 s for its bookmark")
	var byController atomic.Int32
	for _, p := range e.Processes() {
		if strings.HasPrefix(p.Name, "controller ") {
			_, err := p.Stop(time.Minute)
			require.NoError(t, err)
		}
	}
	front := proxyTo(e.t, e.Hub, dropBookmarks(&byController)) // the controller outlives this step
	e.HubURL, e.HubCA = front.URL, front.CA
	_, err := e.StartControllerAs(t.Context(), "behind-proxy")
	require.NoError(t, err)
	e.setHubAddress(t, proxyTo(t, e.Hub, dropBookmarks(new(atomic.Int32)))) // the agent's plain list needs no bookmark

	e.run(t, "fleet cluster add edge-1")
	e.awaitBundle(t, "fleet-agent-edge-1", ready)
	assert.Positive(t, byController.Load())
	assert.Empty(t, e.cluster(t, "edge-1").Status.Agent.SyncError)

	// The agent of a hub that is unreachable can still be removed.
	e.fails(t, "fleet cluster remove typo --downstream-context edge-1 --downstream-only", "belongs to Cluster fleet-default/edge-1")
	e.fails(t, "fleet cluster remove edge-1 --downstream-context edge-1 --system-namespace typo", "still accepts the agent")
	e.run(t, "fleet cluster remove edge-1 --downstream-context edge-1 --downstream-only --context gone")
	e.assertEdgeClean(t)
	assert.Nil(t, e.cluster(t, "edge-1").DeletionTimestamp)
	e.run(t, "fleet cluster remove edge-1 --hub-only")
}
