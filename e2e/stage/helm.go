package stage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"helm.sh/helm/v3/pkg/action"
	"helm.sh/helm/v3/pkg/chart/loader"
	"helm.sh/helm/v3/pkg/storage/driver"

	"github.com/rancher/fleet/pkg/kube/userclient"
)

// Install installs a chart of the repository, or upgrades the release, with the real Helm. It does not wait for pods:
// the lab has no nodes. The kinds that it brings are served when it returns.
func (s *Stage) Install(ctx context.Context, cluster *Cluster, chart, release, namespace string, values map[string]any) error {
	if err := s.install(ctx, cluster, chart, release, namespace, values); err != nil {
		return err
	}
	return awaitServed(ctx, cluster)
}

// charts is the folder of the charts: the repository's, unless scripts/mutate names a copy that lacks a defence.
func (s *Stage) charts() string {
	return cmp.Or(os.Getenv("FLEET_TEST_CHARTS"), filepath.Join(s.Root, "charts"))
}

func (s *Stage) install(ctx context.Context, cluster *Cluster, chart, release, namespace string, values map[string]any) error {
	loaded, err := loader.Load(filepath.Join(s.charts(), chart))
	if err != nil {
		return fmt.Errorf("chart %s: %w", chart, err)
	}
	cfg, err := helmConfig(cluster, namespace)
	if err != nil {
		return fmt.Errorf("chart %s: %w", chart, err)
	}
	// Helm's OpenAPI validation parses the server's schema for each object, only to find that it can be left to the server.
	if _, err := cfg.Releases.Last(release); errors.Is(err, driver.ErrReleaseNotFound) {
		install := action.NewInstall(cfg)
		install.ReleaseName, install.Namespace, install.CreateNamespace = release, namespace, true
		install.DisableOpenAPIValidation = true
		if _, err := install.RunWithContext(ctx, loaded, values); err != nil {
			return fmt.Errorf("installing chart %s on %s: %w", chart, cluster.Name, err)
		}
		return nil
	}
	upgrade := action.NewUpgrade(cfg)
	upgrade.Namespace, upgrade.ResetValues, upgrade.DisableOpenAPIValidation = namespace, true, true
	if _, err := upgrade.RunWithContext(ctx, release, loaded, values); err != nil {
		return fmt.Errorf("upgrading chart %s on %s: %w", chart, cluster.Name, err)
	}
	return nil
}

func helmConfig(cluster *Cluster, namespace string) (*action.Configuration, error) {
	config, err := cluster.RESTConfig()
	if err != nil {
		return nil, err
	}
	config.QPS = -1
	client, err := userclient.New(config)
	if err != nil {
		return nil, err
	}
	cfg := &action.Configuration{}
	if err := cfg.Init(client.RESTClientGetter(namespace), namespace, "secret", func(string, ...any) {}); err != nil {
		return nil, fmt.Errorf("Helm on %s: %w", cluster.Name, err)
	}
	return cfg, nil
}

// InstallHub installs the charts fleet-crd and fleet, as the README says, with values laid over those that the lab needs.
func (s *Stage) InstallHub(ctx context.Context, values map[string]any) error {
	if err := s.Install(ctx, s.Hub, "fleet-crd", "fleet-crd", SystemNamespace, nil); err != nil {
		return err
	}
	return s.UpgradeHub(ctx, values)
}

// UpgradeHub installs or upgrades only the fleet chart, which is much faster than InstallHub. The CRDs must exist.
func (s *Stage) UpgradeHub(ctx context.Context, values map[string]any) error {
	all := map[string]any{
		"apiServerURL": s.HubURL,
		"apiServerCA":  string(s.HubCA),
		"agentTLSMode": "strict",
		"bootstrap":    map[string]any{"agentNamespace": LocalAgentNamespace},
	}
	for key, value := range values {
		all[key] = value
	}
	return s.install(ctx, s.Hub, "fleet", "fleet", SystemNamespace, all)
}
