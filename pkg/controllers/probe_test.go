package controllers

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/rancher/fleet/pkg/kube/process"
)

func TestProbeFailsUntilTheAPIServerIsReady(t *testing.T) {
	for name, test := range map[string]struct {
		lease, readyz int
		passes        bool
	}{
		"ready":                      {http.StatusNotFound, http.StatusOK, true},
		"loading its caches":         {http.StatusNotFound, http.StatusInternalServerError, false},
		"ready, but overloaded":      {http.StatusTooManyRequests, http.StatusOK, false},
		"readyz is forbidden":        {http.StatusNotFound, http.StatusForbidden, true},
		"a proxy does not serve it":  {http.StatusNotFound, http.StatusNotFound, true},
		"permissions are not loaded": {http.StatusForbidden, http.StatusForbidden, false},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/readyz" {
					w.WriteHeader(test.readyz)
				} else {
					w.WriteHeader(test.lease)
				}
			}))
			defer server.Close()
			clients, err := kubernetes.NewForConfig(&rest.Config{Host: server.URL})
			require.NoError(t, err)

			err = probeAPIServer(clients, process.Election{Namespace: "system", Name: "leader"})(t.Context())

			require.Equal(t, test.passes, err == nil, "%v", err)
		})
	}
}
