package bundledeployment

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/rancher/fleet/pkg/agent/drift"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/conditions"
)

func set(status *fleet.BundleDeploymentStatus, condition string, holds bool, message string, now time.Time) {
	value := corev1.ConditionTrue
	if !holds {
		value = corev1.ConditionFalse
	}
	conditions.SetCondition(&status.Conditions, condition, value, "", shorten(message), now)
}

func setFailed(status *fleet.BundleDeploymentStatus, condition, reason, message string, now time.Time) {
	conditions.SetCondition(&status.Conditions, condition, corev1.ConditionFalse, reason, shorten(message), now)
}

// shorten fits a message into a condition without losing the cause.
func shorten(message string) string {
	return conditions.Shorten(message, conditions.MaxMessage)
}

// maxWarnings is how many warnings of a deployment the status lists.
const maxWarnings = 20

func limitWarnings(all []string) []string {
	var kept []string
	for i, warning := range all {
		if i == maxWarnings {
			return append(kept, fmt.Sprintf("%d more warnings are in the agent's log", len(all)-i))
		}
		kept = append(kept, shorten(warning))
	}
	return kept
}

func isFalse(status fleet.BundleDeploymentStatus, condition string) bool {
	found := conditions.GetCondition(status.Conditions, condition)
	return found != nil && found.Status == corev1.ConditionFalse
}

// notDeployed says that the last attempt to deploy failed, or waits.
func notDeployed(status *fleet.BundleDeploymentStatus, message string, now time.Time) {
	set(status, fleet.BundleDeploymentConditionDeployed, false, message, now)
}

// deployed says that a version is on the cluster.
func deployed(status *fleet.BundleDeploymentStatus, deploymentID, release string, now time.Time) {
	status.AppliedDeploymentID, status.Release = deploymentID, release
	set(status, fleet.BundleDeploymentConditionDeployed, true, "", now)
	set(status, fleet.BundleDeploymentConditionInstalled, true, "", now)
}

// notInstalled reports that a version was attempted and is not installed. release is what exists of it.
func notInstalled(status *fleet.BundleDeploymentStatus, deploymentID, release, reason, message string, now time.Time) {
	status.AppliedDeploymentID, status.Release = deploymentID, release
	status.Ready, status.NonModified = false, true
	set(status, fleet.BundleDeploymentConditionDeployed, true, "", now)
	setFailed(status, fleet.BundleDeploymentConditionInstalled, reason, "not installed: "+message, now)
	setFailed(status, fleet.BundleDeploymentConditionReady, reason, "not ready: "+message, now)
}

// observed takes over what the objects are like.
func observed(status *fleet.BundleDeploymentStatus, found drift.Result, now time.Time) {
	status.Ready, status.NonModified = found.Ready, found.NonModified
	status.NonReadyStatus, status.ModifiedStatus, status.IncompleteState = found.NonReadyStatus, found.ModifiedStatus, found.Incomplete
	status.Resources, status.ResourceCounts = found.Resources, found.ResourceCounts
	ready, message := found.Condition()
	set(status, fleet.BundleDeploymentConditionReady, ready, message, now)
	set(status, fleet.BundleDeploymentConditionMonitored, true, "", now)
}

// notObserved says that the objects could not be judged. What was known of them stays.
func notObserved(status *fleet.BundleDeploymentStatus, message string, now time.Time) {
	set(status, fleet.BundleDeploymentConditionMonitored, false, message, now)
}
