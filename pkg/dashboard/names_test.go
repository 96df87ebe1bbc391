package dashboard

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/rancher/fleet/pkg/explain/delivery"
	"github.com/rancher/fleet/pkg/internal/status/detail"
	"github.com/rancher/fleet/pkg/overview"
)

func TestMissingPageSuggestsANearbyName(t *testing.T) {
	snapshot := overview.Snapshot{Bundles: []overview.Bundle{{Row: delivery.Row{Workspace: "ws", Name: "shop-web"}, Detail: &detail.Bundle{}}}}
	response := httptest.NewRecorder()
	server := Server{Snapshot: func() overview.Snapshot { return snapshot }}
	server.Handler().ServeHTTP(response, httptest.NewRequest(http.MethodGet, "http://localhost/bundles/ws/web", nil))
	assert.Equal(t, http.StatusNotFound, response.Code)
	assert.Contains(t, response.Body.String(), "Did you mean ws/shop-web?")
}

func TestSharesCountTheVersionsThatTheyOmit(t *testing.T) {
	counts := map[string]int{}
	for i := range namesPerCause + 3 {
		counts[fmt.Sprint(i)] = 2
	}
	assert.Equal(t, []share{{More: 3, Clusters: 6}}, shares(counts)[namesPerCause:])
}
