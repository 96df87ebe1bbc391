package cluster

import (
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/cli-runtime/pkg/resource"
)

// InstallDefinitions makes the definitions of a chart's crds folder that are not there, and waits until they are served. As
// with Helm, those that are there stay as they are, and none is ever removed. They may be cluster-scoped in a bundle that
// may have nothing else of the kind: they belong to nobody.
func (c *Client) InstallDefinitions(objects []*unstructured.Unstructured) error {
	if len(objects) == 0 {
		return nil
	}
	installer := *c
	installer.release.Force = ""
	infos, err := installer.Infos(objects, false)
	if err != nil {
		return fmt.Errorf("the chart's CRDs: %w", err)
	}
	err = c.inOrder(infos, func(info *resource.Info) error {
		live, err := c.get(info)
		switch {
		case err != nil:
			return failed("reading", info, err)
		case live == nil:
			return c.create(info)
		}
		info.Object = live // wait for the versions that it has, which may differ from the chart's
		return nil
	})
	if err != nil {
		return fmt.Errorf("installing the chart's crds directory: %w", err)
	}
	return nil
}
