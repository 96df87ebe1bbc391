package clientconfig

import (
	"fmt"
	"os"

	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/rancher/fleet/pkg/userfile"
)

// checkedRules finds kubeconfig files as kubectl does, and checks them first.
type checkedRules struct {
	*clientcmd.ClientConfigLoadingRules
}

// Load implements clientcmd.ClientConfigLoader.
func (r checkedRules) Load() (*clientcmdapi.Config, error) {
	if err := checkFiles(r.GetLoadingPrecedence()...); err != nil {
		return nil, err
	}
	return r.ClientConfigLoadingRules.Load()
}

// checkFiles applies the YAML size limits to kubeconfig files before client-go parses them. Missing and unreadable files are
// left to client-go, and so are pipes, which can be read only once.
func checkFiles(paths ...string) error {
	for _, path := range paths {
		info, err := os.Stat(path)
		if err != nil || !info.Mode().IsRegular() {
			continue
		}
		if info.Size() > userfile.MaxSize {
			return fmt.Errorf("kubeconfig %s: %w: more than %d MiB", path, userfile.ErrTooLarge, userfile.MaxSize>>20)
		}
		data, err := os.ReadFile(path)
		if err != nil {
			continue
		}
		if err := userfile.Check(data); err != nil {
			return fmt.Errorf("kubeconfig %s: %w", path, err)
		}
	}
	return nil
}
