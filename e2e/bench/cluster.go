package bench

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/rancher/fleet/e2e/lab"
)

// StartCluster starts the control plane of a downstream cluster.
func StartCluster(ctx context.Context, o HubOptions) (*lab.ControlPlane, error) {
	dir, err := os.MkdirTemp(lab.DefaultStateDir(o.Root), NamePrefix)
	if err != nil {
		return nil, fmt.Errorf("folder of the cluster: %w", err)
	}
	plane, err := lab.Up(ctx, lab.Options{
		Name: filepath.Base(dir), Version: o.Version, Root: o.Root, Audit: true, StartedBy: StartedBy, Out: o.Out,
	})
	if err != nil {
		_ = os.RemoveAll(dir)
	}
	return plane, err
}

// RemoveCluster stops and deletes it.
func RemoveCluster(plane *lab.ControlPlane) error {
	ctx, cancel := context.WithTimeout(context.Background(), CleanLimit)
	defer cancel()
	return plane.Remove(ctx)
}
