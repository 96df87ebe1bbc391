package cluster

import (
	"fmt"
	"path"
	"strings"

	"k8s.io/cli-runtime/pkg/resource"

	"github.com/rancher/fleet/pkg/common/lazyregexp"
	"github.com/rancher/fleet/pkg/common/shortcause"
)

// pruneAdvice says how to start without retained volumes. The agent deletes none that a bundle declares or a Pod mounts.
func pruneAdvice(volumes ...string) string {
	return fmt.Sprintf("to delete the data, remove the bundle, run `fleet cluster prune CLUSTER --volume %s`, and deploy it again", strings.Join(volumes, " --volume "))
}

var shrinksClaim = lazyregexp.New(`can ?not be less than`)

// conflictsWithRetained reports whether a claim or volume was rejected only because a retained one has its name.
func (c *Client) conflictsWithRetained(info *resource.Info, err error) bool {
	kind := idOf(info).GroupKind
	if kind != claimKind && kind != volumeKind || !isImmutable(err) && !hasFieldCause(err, shrinksClaim) {
		return false
	}
	live, _ := c.get(info) // the rejection is reported either way
	return live != nil && isRetained(live)
}

func retainedVolumeError(info *resource.Info, rejection error) error {
	cause := fmt.Sprintf("%s is retained from an earlier deployment, and cannot be changed: declare it as it was; or, %s",
		describe(info), pruneAdvice(path.Join(info.Namespace, info.Name)))
	return shortcause.With(fmt.Errorf("%s: %w", cause, shorten(rejection)), cause)
}
