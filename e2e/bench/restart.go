package bench

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/rancher/fleet/e2e/count"
	"github.com/rancher/fleet/e2e/stage"
)

// idleCores is the CPU use below which the controller counts as idle.
const idleCores = 0.1

// RestartController replaces the controller, and returns how long the new one took to become idle: it leads, has filled
// its caches, and then uses almost no CPU for the duration of Stillness, which is not included.
func (h *Hub) RestartController(ctx context.Context, r *Record) (time.Duration, error) {
	address, err := freeAddress()
	if err != nil {
		return 0, err
	}
	if _, err := h.controller.Stop(stopGrace); err != nil {
		return 0, err
	}
	began := time.Now()
	controller, err := h.StartController(ctx, append(h.controllerArgs(), "--health-bind-address", address)...)
	if err != nil {
		return 0, err
	}
	h.controller = controller
	// A standby is ready too, but only the leader watches.
	leads := false
	err = stage.AwaitEvery(ctx, BetweenLooks, "the controller to fill its caches", func(ctx context.Context) (bool, string, error) {
		fresh, err := r.Read()
		for _, e := range fresh {
			leads = leads || e.Verb == "watch" && e.Resource == "bundledeployments" && count.By(ProcessController)(e.Key) && e.Received.After(began)
		}
		if err != nil || !leads {
			return false, "it does not lead", err
		}
		return isReady(ctx, address)
	})
	if err != nil {
		return 0, err
	}
	idle, err := h.awaitIdleController(ctx)
	return idle.Sub(began), err
}

// RestartExitedController does what a kubelet does after the controller has lost its Lease. It reports whether it started one.
func (h *Hub) RestartExitedController(ctx context.Context) (bool, error) {
	if h.controller.Running() {
		return false, nil
	}
	controller, err := h.startController(ctx)
	if err != nil {
		return false, err
	}
	h.controller = controller
	return true, nil
}

// RestartAPIServer replaces the only API server. It returns a time at which none was running.
func (h *Hub) RestartAPIServer(ctx context.Context) (down time.Time, err error) {
	if err := h.plane.StopAPIServer(ctx); err != nil {
		return down, err
	}
	down = time.Now()
	err = h.plane.StartAPIServer(ctx)
	if err != nil && h.plane.Processes()[ProcessAPIServer].Running(h.plane.Dir) {
		// With thousands of agents, it may need longer than the lab waits.
		err = stage.AwaitEvery(ctx, time.Second, "the API server to be ready", func(ctx context.Context) (bool, string, error) {
			return true, "", h.Hub.Kube.Discovery().RESTClient().Get().AbsPath("/readyz").Do(ctx).Error()
		})
	}
	return down, err
}

// StopController stops the controller, so that a measurement can continue without it.
func (h *Hub) StopController() error {
	h.controllerStopped = true
	_, err := h.controller.Stop(stopGrace)
	return err
}

// awaitIdleController returns the start of the first idle period.
func (h *Hub) awaitIdleController(ctx context.Context) (since time.Time, err error) {
	var before Usage
	err = stage.AwaitEvery(ctx, BetweenLooks, "the controller to be idle", func(context.Context) (bool, string, error) {
		now, err := UsageOf(h.controller.PID())
		if err != nil {
			return false, "", err
		}
		if since.IsZero() || now.Since(before).CPU > idleCores*Stillness.Seconds() {
			since, before = time.Now(), now
		}
		return time.Since(since) >= Stillness, fmt.Sprintf("%.1f s of CPU time", now.CPU), nil
	})
	return since, err
}

func isReady(ctx context.Context, address string) (bool, string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/readyz", nil)
	if err != nil {
		return false, "", err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return false, "", err
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK, response.Status, nil
}

func freeAddress() (string, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", fmt.Errorf("finding a free port: %w", err)
	}
	defer listener.Close()
	return listener.Addr().String(), nil
}
