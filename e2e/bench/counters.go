package bench

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"path"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
)

const requestsMetric = "apiserver_request_total"

// Counters measure work in units that do not depend on the machine's speed or load. They start again when a process restarts.
type Counters struct {
	// Requests are those that the API server has finished.
	Requests float64 `json:"requests"`
	// APIServerKiB and ControllerKiB are the memory that each process has allocated.
	APIServerKiB  float64 `json:"apiServerKiB"`
	ControllerKiB float64 `json:"controllerKiB"`
}

// Minus subtracts a multiple of other counters.
func (c Counters) Minus(times float64, other Counters) Counters {
	return Counters{
		Requests:      c.Requests - times*other.Requests,
		APIServerKiB:  c.APIServerKiB - times*other.APIServerKiB,
		ControllerKiB: c.ControllerKiB - times*other.ControllerKiB,
	}
}

// Counters reads the metrics of the API server and the controller. It needs HubOptions.WithCounters.
func (h *Hub) Counters(ctx context.Context) (Counters, error) {
	const allocated = "go_memstats_alloc_bytes_total"
	apiServer, err := sumCounters(h.apiServerMetrics(ctx))
	if err != nil {
		return Counters{}, fmt.Errorf("the API server's metrics: %w", err)
	}
	controller, err := sumCounters(getPage(ctx, "http://"+h.metricsAddress+"/metrics"))
	if err != nil {
		return Counters{}, fmt.Errorf("the controller's metrics: %w", err)
	}
	return Counters{Requests: apiServer[requestsMetric], APIServerKiB: apiServer[allocated] / 1024, ControllerKiB: controller[allocated] / 1024}, nil
}

// Responses counts what the API server has answered since it started, by keys such as "POST bundledeployments 409".
func (h *Hub) Responses(ctx context.Context) (map[string]int, error) {
	page, err := h.apiServerMetrics(ctx)
	if err != nil {
		return nil, fmt.Errorf("the API server's metrics: %w", err)
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(page))
	responses := map[string]int{}
	for _, metric := range families[requestsMetric].GetMetric() {
		labels := map[string]string{}
		for _, label := range metric.GetLabel() {
			labels[label.GetName()] = label.GetValue()
		}
		key := fmt.Sprintf("%s %s %s", labels["verb"], path.Join(labels["resource"], labels["subresource"]), labels["code"])
		responses[key] += int(metric.GetCounter().GetValue())
	}
	return responses, err
}

func (h *Hub) apiServerMetrics(ctx context.Context) ([]byte, error) {
	return h.Hub.Kube.Discovery().RESTClient().Get().AbsPath("/metrics").SetHeader("Accept", "text/plain").DoRaw(ctx)
}

// sumCounters adds up the series of each counter on a page of metrics.
func sumCounters(page []byte, err error) (map[string]float64, error) {
	if err != nil {
		return nil, err
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(bytes.NewReader(page))
	sums := map[string]float64{}
	for name, family := range families {
		for _, metric := range family.GetMetric() {
			sums[name] += metric.GetCounter().GetValue()
		}
	}
	return sums, err
}

func getPage(ctx context.Context, url string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	return io.ReadAll(response.Body)
}
