package lab

import (
	"context"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"regexp"

	"k8s.io/apimachinery/pkg/util/version"

	"github.com/rancher/fleet/e2e/proc"
)

// assetsVariable names a directory of prebuilt control-plane binaries, as it does for controller-runtime's envtest.
const assetsVariable = "KUBEBUILDER_ASSETS"

var (
	minKubernetes = version.MajorMinor(1, 30)
	minEtcd       = version.MajorMinor(3, 5)
	minorVersion  = regexp.MustCompile(`\d+\.\d+`)
)

// findPrebuilt returns the usable binaries in dir. It leaves the others empty and reports why to out.
func findPrebuilt(ctx context.Context, dir string, out io.Writer) (Binaries, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return Binaries{}, err
	}
	kubernetes, err := requireVersion(ctx, filepath.Join(dir, apiServer), minKubernetes)
	if err != nil {
		return Binaries{}, err
	}
	var found Binaries
	// This is not an error: many developers have the variable set for envtest, which ships no controller manager.
	if _, err := exec.LookPath(filepath.Join(dir, controllerManager)); err != nil {
		fmt.Fprintf(out, "lab: using Kubernetes built from its Go modules: %s has no %s\n", assetsVariable, controllerManager)
	} else {
		found = Binaries{Kube: filepath.Join(dir, apiServer), Prebuilt: dir, Version: kubernetes}
	}
	if path, err := exec.LookPath(filepath.Join(dir, etcd)); err == nil {
		if _, err := requireVersion(ctx, path, minEtcd); err != nil {
			fmt.Fprintf(out, "lab: using etcd built from its Go modules: %v\n", err)
		} else {
			found.Etcd = path
		}
	}
	return found, nil
}

// requireVersion returns the major and minor version that a program reports.
func requireVersion(ctx context.Context, program string, minimum *version.Version) (string, error) {
	output, err := exec.CommandContext(ctx, program, "--version").Output()
	if err != nil {
		return "", fmt.Errorf("%s --version: %w", filepath.Base(program), err)
	}
	found, err := version.ParseGeneric(string(minorVersion.Find(output)))
	if err != nil {
		return "", fmt.Errorf("%s --version printed no version: %.80q", program, output)
	}
	if found.LessThan(minimum) {
		return "", fmt.Errorf("%s is version %s, but %s or newer is required", program, found, minimum)
	}
	return found.String(), nil
}

// checkNodeComponents fails if prebuilt binaries lack what nodes need.
func (b Binaries) checkNodeComponents() error {
	for _, component := range []string{scheduler, kubelet} {
		if _, err := exec.LookPath(b.Command(component, nil).Path); err != nil {
			return fmt.Errorf("nodes need %s: add it to %s, or unset the variable: %w", component, assetsVariable, err)
		}
	}
	return nil
}

// Command returns the process that runs a Kubernetes component.
func (b Binaries) Command(component string, args []string) proc.Spec {
	if b.Prebuilt != "" {
		return proc.Spec{Name: component, Path: filepath.Join(b.Prebuilt, component), Args: args}
	}
	return proc.Spec{Name: component, Path: b.Kube, Args: append([]string{component}, args...)}
}
