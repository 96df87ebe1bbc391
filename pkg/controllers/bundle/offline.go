package bundle

import (
	"fmt"
	"slices"
	"strings"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/conditions"
	"github.com/rancher/fleet/pkg/target"
)

// maxOfflineNames limits how many offline clusters a Bundle's status names.
const maxOfflineNames = 3

// withOffline adds the offline clusters to the message of Ready. They keep their last reported state and block no rollout.
func withOffline(message string, targets []target.Target) string {
	var offline []string
	for i := range targets {
		if t := &targets[i]; isOffline(t.Cluster) && conditions.IsTrue(t.Cluster.Status.Conditions, fleet.ClusterConditionRegistered) {
			offline = append(offline, t.Key().String())
		}
	}
	count := len(offline)
	if count == 0 {
		return message
	}
	slices.Sort(offline)
	if count > maxOfflineNames {
		offline = append(offline[:maxOfflineNames], "...")
	}
	if message != "" {
		message += "; "
	}
	return fmt.Sprintf("%s%d cluster(s) offline: %s", message, count, strings.Join(offline, ", "))
}
