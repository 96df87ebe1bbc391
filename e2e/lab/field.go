package lab

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"

	"github.com/rancher/fleet/e2e/proc"
)

const (
	// FieldAssetsVariable names the directory with the Kubernetes binaries of the field profile.
	FieldAssetsVariable = "FLEET_KUBERNETES_1_31"
	// profileVariable set to "field" gives the field profile to the control planes of all tests.
	profileVariable = "FLEET_LAB_PROFILE"

	kine          = "kine"
	fileAdmission = "admission.yaml"
)

const baselineByDefault = `apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins:
  - name: PodSecurity
    configuration:
      apiVersion: pod-security.admission.config.k8s.io/v1
      kind: PodSecurityConfiguration
      defaults: {enforce: baseline}
      exemptions: {namespaces: [kube-system]}
`

// WithFieldProfile sets Options.FieldProfile.
func WithFieldProfile() Option { return func(o *Options) { o.FieldProfile = true } }

// HasFieldProfile reports whether the control plane was started with Options.FieldProfile.
func (c *ControlPlane) HasFieldProfile() bool { return c.state.FieldProfile }

// build returns the binaries that the options select, and builds the missing ones.
func (o Options) build(ctx context.Context) (Binaries, error) {
	if !o.FieldProfile {
		return Build(ctx, o.Root, o.Version, o.Out)
	}
	dir := os.Getenv(FieldAssetsVariable)
	binaries, err := findPrebuilt(ctx, dir, o.Out)
	if err == nil && binaries.Prebuilt == "" {
		err = fmt.Errorf("%s is missing", controllerManager)
	}
	if err != nil {
		return Binaries{}, fmt.Errorf("%s=%s: %w; set it to a directory with the Kubernetes server binaries", FieldAssetsVariable, dir, err)
	}
	if err := os.MkdirAll(binDir(o.Root), 0o755); err != nil {
		return Binaries{}, fmt.Errorf("folder of the lab's binaries: %w", err)
	}
	binaries.Etcd = filepath.Join(binDir(o.Root), kine)
	m := module{dir: filepath.Join(kubeDir(o.Root), kine), tool: "github.com/k3s-io/kine", target: binaries.Etcd}
	return binaries, m.ensure(ctx, o.Out)
}

// startKine uses etcd's name, port and folder, so that stopping it and taking snapshots work in the same way.
func (c *ControlPlane) startKine(ctx context.Context) error {
	if err := os.MkdirAll(c.path(folderEtcd), 0o700); err != nil {
		return fmt.Errorf("database of %s: %w", c.Name, err)
	}
	listen := address(c.slot.port(portEtcd))
	err := c.start(ctx, proc.Spec{Name: etcd, Path: c.state.Binaries.Etcd, Files: c.slot.files(), Args: []string{
		"--listen-address=" + listen,
		"--metrics-bind-address=0", // by default, it listens on all interfaces
		"--endpoint=sqlite://" + c.path(folderEtcd) + "/state.db?_journal_mode=WAL&_busy_timeout=30000&_synchronous=OFF&_txlock=immediate",
	}})
	if err != nil {
		return err
	}
	return c.await(ctx, etcd, "accepts connections", func(ctx context.Context) error {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", listen)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// prepareFieldAPIServer writes the admission configuration, and returns the profile's flags for the API server.
func (c *ControlPlane) prepareFieldAPIServer() ([]string, error) {
	if err := os.WriteFile(c.path(fileAdmission), []byte(baselineByDefault), 0o600); err != nil {
		return nil, fmt.Errorf("admission configuration of %s: %w", c.Name, err)
	}
	return []string{"--admission-control-config-file=" + c.path(fileAdmission), "--service-account-max-token-expiration=24h"}, nil
}
