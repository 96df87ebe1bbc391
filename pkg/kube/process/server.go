package process

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/rancher/lasso/pkg/metrics"
	"github.com/sirupsen/logrus"
)

// Endpoints are what a process answers, see MetricsHandler and HealthHandler, and where. An address of "" or "0" switches
// its handler off; the same address for both serves both.
type Endpoints struct {
	MetricsAddress, HealthAddress string
	Metrics, Health               http.Handler
}

// Serve answers until ctx is done, and blocks so long. See Serve for a port that is taken.
func (e Endpoints) Serve(ctx context.Context) {
	var servers sync.WaitGroup
	defer servers.Wait()
	if e.MetricsAddress == e.HealthAddress {
		both := http.NewServeMux()
		both.Handle("/metrics", e.Metrics)
		both.Handle("/", e.Health)
		servers.Go(func() { Serve(ctx, e.HealthAddress, both) })
		return
	}
	servers.Go(func() { Serve(ctx, e.MetricsAddress, e.Metrics) })
	servers.Go(func() { Serve(ctx, e.HealthAddress, e.Health) })
}

const (
	bindRetry       = 5 * time.Second
	headerTimeout   = 10 * time.Second
	idleTimeout     = 2 * time.Minute
	shutdownTimeout = 5 * time.Second
)

// Serve answers on addr until ctx is done, and blocks so long. A port that is taken is no failure: on a node's own network
// the old process may still hold it while the new one starts, so it is tried again until it is free, and said once.
// An addr of "" or "0" switches it off.
func Serve(ctx context.Context, addr string, handler http.Handler) {
	serve(ctx, addr, handler, bindRetry)
}

func serve(ctx context.Context, addr string, handler http.Handler, retry time.Duration) {
	if addr == "" || addr == "0" {
		return
	}
	listener := bind(ctx, addr, retry)
	if listener == nil {
		return
	}
	server := &http.Server{
		Handler:           handler,
		ReadHeaderTimeout: headerTimeout,
		IdleTimeout:       idleTimeout,
	}
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		<-ctx.Done()
		graceful, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
		defer cancel()
		if server.Shutdown(graceful) != nil {
			_ = server.Close()
		}
	}()
	logrus.Infof("Serving on %s", listener.Addr())
	if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		logrus.Errorf("Server on %s stopped: %v", addr, err)
	}
	<-ctx.Done()
	<-stopped
}

// bind waits for the port; nil when ctx ended first.
func bind(ctx context.Context, addr string, retry time.Duration) net.Listener {
	var config net.ListenConfig
	for said := false; ; said = true {
		listener, err := config.Listen(ctx, "tcp", addr)
		if err == nil {
			return listener
		}
		if !said && ctx.Err() == nil {
			logrus.Warnf("Cannot listen on %s, trying again every %s: %v", addr, retry, err)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(retry):
		}
	}
}

// Checks are named questions; a check that returns an error fails. A check must not block, and its error must not carry
// a secret: it is answered to whoever asks.
type Checks map[string]func() error

// HealthHandler answers /healthz by the checks of live and /readyz by those of ready: 200 when all pass, else 503, with a
// line for each.
func HealthHandler(live, ready Checks) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /healthz", live)
	mux.Handle("GET /readyz", ready)
	return mux
}

// ServeHTTP runs the checks in the order of their names.
func (c Checks) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	status := http.StatusOK
	var lines strings.Builder
	for _, name := range slices.Sorted(maps.Keys(c)) {
		if err := c[name](); err != nil {
			status = http.StatusServiceUnavailable
			fmt.Fprintf(&lines, "[-] %s: %v\n", name, err)
			continue
		}
		fmt.Fprintf(&lines, "[+] %s\n", name)
	}
	if lines.Len() == 0 {
		lines.WriteString("ok\n")
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write([]byte(lines.String()))
}

// NewRegistry has the figures of lasso's controllers, of all work queues, of the process and of the Go runtime. It has to
// be made before the first queue, which looks for its metrics when it starts; a process makes it once.
func NewRegistry() *prometheus.Registry {
	registry := prometheus.NewRegistry()
	registry.MustRegister(
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	metrics.MustRegisterWithWorkqueue(registry)
	return registry
}

// MetricsHandler answers /metrics.
func MetricsHandler(registry prometheus.Gatherer) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	return mux
}
