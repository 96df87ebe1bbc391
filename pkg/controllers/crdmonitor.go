package controllers

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/sirupsen/logrus"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/kube/process"
	"github.com/rancher/fleet/pkg/status/outdatedcrds"
)

const (
	// crdCheckInterval applies while the CRDs are current. A restore or a chart's rollback can still replace them.
	crdCheckInterval = time.Minute
	// crdRecheckInterval applies while they are outdated, and after the first error.
	crdRecheckInterval = 5 * time.Second
)

// crdMonitor reports CRDs that are older than this process. It reads the API server's OpenAPI document, which covers all kinds and
// needs no permission of its own.
type crdMonitor struct {
	clients  kubernetes.Interface
	election process.Election

	// document is the URL of the last document that was compared, which contains its hash.
	document string
	outdated []string
	// isClean is set once the Lease is known to have no annotation.
	isClean bool
}

func (m *crdMonitor) run(ctx context.Context) {
	for wasFailing := false; ; {
		err := m.compare(ctx)
		if err == nil {
			err = m.publish(ctx)
		}
		interval := crdCheckInterval
		switch {
		case err == nil && len(m.outdated) > 0:
			interval = crdRecheckInterval
		case err != nil && !wasFailing && ctx.Err() == nil:
			logrus.Infof("Cannot check whether the CRDs are up to date, retrying: %v", err)
			interval = crdRecheckInterval
		}
		wasFailing = err != nil
		select {
		case <-ctx.Done():
			return
		case <-time.After(interval):
		}
	}
}

// compare downloads the document only if it has changed. The index can lag behind it, so an outdated result is confirmed once.
func (m *crdMonitor) compare(ctx context.Context) error {
	url, err := m.documentURL(ctx)
	if err != nil || url == m.document {
		return err
	}
	document, err := m.get(ctx, url)
	if err != nil {
		return err
	}
	missing, err := outdatedcrds.MissingFields(document)
	if err != nil {
		return err
	}
	outdated := slices.Sorted(maps.Keys(missing))
	for _, resource := range outdated {
		if slices.Contains(m.outdated, resource) {
			continue
		}
		logrus.Warnf("Upgrade the fleet-crd chart: CRD %s.%s is older than this controller, so the API server drops %.500s",
			resource, fleet.SchemeGroupVersion.Group, strings.Join(missing[resource], ", "))
	}
	if len(outdated) == 0 && len(m.outdated) > 0 {
		logrus.Info("The CRDs are up to date")
	}
	if len(outdated) > 0 && len(m.outdated) == 0 {
		url = ""
	}
	m.document, m.outdated = url, outdated
	return nil
}

func (m *crdMonitor) documentURL(ctx context.Context) (string, error) {
	data, err := m.get(ctx, "/openapi/v3")
	if err != nil {
		return "", err
	}
	var index struct {
		Paths map[string]struct{ ServerRelativeURL string }
	}
	if err := json.Unmarshal(data, &index); err != nil {
		return "", fmt.Errorf("decoding /openapi/v3: %w", err)
	}
	url := index.Paths["apis/"+fleet.SchemeGroupVersion.String()].ServerRelativeURL
	if url == "" {
		return "", fmt.Errorf("/openapi/v3 does not list %s", fleet.SchemeGroupVersion)
	}
	return url, nil
}

// get ignores the hash in a URL. The API server would redirect an outdated one, and a proxy's path prefix would be lost.
func (m *crdMonitor) get(ctx context.Context, url string) ([]byte, error) {
	path, _, _ := strings.Cut(url, "?")
	data, err := m.clients.Discovery().RESTClient().Get().AbsPath(path).SetHeader("Accept", "application/json").Timeout(crdRequestTimeout).DoRaw(ctx)
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", path, err)
	}
	return data, nil
}

// publish reads the Lease each time while a CRD is outdated, because it may have been recreated.
func (m *crdMonitor) publish(ctx context.Context) error {
	want := outdatedcrds.Record{Holder: m.election.Identity, Resources: m.outdated}.String()
	if want == "" && m.isClean {
		return nil
	}
	m.isClean = false
	leases := m.clients.CoordinationV1().Leases(m.election.Namespace)
	lease, err := leases.Get(ctx, m.election.Name, metav1.GetOptions{})
	if err == nil && lease.Annotations[outdatedcrds.Annotation] != want {
		metav1.SetMetaDataAnnotation(&lease.ObjectMeta, outdatedcrds.Annotation, want)
		if want == "" {
			delete(lease.Annotations, outdatedcrds.Annotation)
		}
		_, err = leases.Update(ctx, lease, metav1.UpdateOptions{})
	}
	if err != nil {
		return fmt.Errorf("annotating Lease %s/%s: %w", m.election.Namespace, m.election.Name, err)
	}
	m.isClean = want == ""
	return nil
}
