package bench

import (
	"context"

	"github.com/rancher/fleet/e2e/proc"
)

// Overload limits the API server to that many cores, which needs root. It also resets the controller's connections, as a load
// balancer or the restart of one replica would, so that the controller has to list again. That needs HubOptions.WithControllerRelay.
func (h *Hub) Overload(cores float64) error {
	if err := h.plane.LimitAPIServerCPU(cores); err != nil {
		return err
	}
	h.controllerRelay.Cut()
	return nil
}

// startController connects the controller through its relay, if it has one.
func (h *Hub) startController(ctx context.Context) (*proc.Process, error) {
	if h.controllerRelay != nil {
		h.HubURL = h.controllerRelay.URL()
		defer func() { h.HubURL = h.plane.URL }()
	}
	return h.StartController(ctx, h.controllerArgs()...)
}
