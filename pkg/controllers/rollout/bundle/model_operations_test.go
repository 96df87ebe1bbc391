package bundle

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/chartref"
	"github.com/rancher/fleet/pkg/common/conditions"
	"github.com/rancher/fleet/pkg/rollout/stages"
)

// This file has the steps and checks for forced syncs, skipped soaks, crashing clusters, limits and good revisions.

// forceSync also starts the deadlines again, as a restart may.
func (m *model) forceSync() {
	m.noteRestart()
	m.wasForced = true
	m.commit(func(s *modelSource) { s.forcedSyncs++ })
}

// skipSoak does what `fleet bundle skip-soak --partition canary` does.
func (m *model) skipSoak() {
	b := m.currentBundle()
	if b == nil || b.Status.Rollout == nil || slices.Contains([]string{stages.ReasonRolledBack, fleet.BundleReasonRolloutFailed}, b.Status.Rollout.Reason) {
		return
	}
	key, value := stages.SkipSoak.Annotation(b, b.Status.Rollout, "canary", "reviewer")
	m.annotate(b, key, value)
	m.ledgerOf(b.Name).candidate().soakIsSkipped = true
}

// crashLoop breaks a cluster for longer than the deadline in total, with moments of readiness. That must fail a running soak.
func (m *model) crashLoop(c *modelCluster) {
	m.setStale(false)
	m.settle()
	b, l := m.currentBundle(), m.ledgerOf(m.git.name)
	isSoaking := b != nil && b.Status.Rollout != nil && b.Status.Rollout.Reason == fleet.BundleReasonSoaking && !b.Status.Rollout.Finished
	mustFail := isSoaking && c.env == "canary" && m.isOperated(c, b) && l.rollbackTo == 0 && !l.head().maySoaked
	for range 3 {
		c.broken, c.podsChanged = false, true
		m.settle()
		c.broken, c.podsChanged = true, true
		m.wait(modelDeadline * 2 / 5)
	}
	if mustFail && !l.head().maySoaked {
		reason := m.currentBundle().Status.Rollout.Reason
		m.require(reason == fleet.BundleReasonRolloutFailed || reason == stages.ReasonRolledBack, "%s keeps crashing, but the rollout is %q", c.name, reason)
	}
	c.broken, c.podsChanged = false, true
}

// isOperated reports whether a cluster has a version of the Bundle, and nothing keeps the hub or the agent from acting on it.
func (m *model) isOperated(c *modelCluster, b *fleet.Bundle) bool {
	bd := c.deployments[b.Name]
	isReachable := m.isWatched(c, b) && c.isConnected() && !c.stalled
	return isReachable && bd != nil && bd.Spec.DeploymentID != "" && !bd.Spec.Paused && !bd.Spec.OffSchedule && !isHeld(bd)
}

func reportsReady(bd *fleet.BundleDeployment) bool {
	return bd != nil && bd.Status.Ready && bd.Status.AppliedDeploymentID == bd.Spec.DeploymentID
}

// checkLimit requires that a healthy production cluster is changed only while the others are available.
func (m *model) checkLimit(c *modelCluster, name string, before, after *fleet.BundleDeployment) {
	isLimited := m.limited && name != dependentName && c.env == "prod" && !c.offline && !m.isStale()
	if !isLimited || after == nil || !reportsReady(before) || isHeld(before) || before.Spec.DeploymentID == after.Spec.DeploymentID {
		return
	}
	for _, other := range m.sites {
		bd := other.deployments[name]
		// One that is broken on another version must not keep a fix from the rest.
		if other != c && other.env == "prod" && m.isTargeted(other) && !other.offline && bd != nil && bd.Spec.DeploymentID == after.Spec.DeploymentID && !isHeld(bd) {
			isFirstInstall := bd.Status.AppliedDeploymentID == "" // it interrupts nothing, so only maxNew limits it
			m.require(reportsReady(bd) || isFirstInstall, "limits: %s is changed while %s is being updated", c.name, other.name)
		}
	}
}

// checkOperations checks the state in which the hub and the agents have come to rest.
func (m *model) checkOperations() {
	b := m.bundles.Live(workspace, m.git.name)
	if b == nil || m.isStale() || !m.canPlan(b) || m.groupIsMissing {
		return
	}
	l, ready := m.ledgerOf(b.Name), conditions.GetCondition(b.Status.Conditions, fleet.BundleConditionReady)
	if ready == nil {
		return
	}
	current, outdated, expected := 0, 0, 0
	for _, c := range m.sites {
		if !m.isTargeted(c) {
			continue
		}
		bd := c.deployments[b.Name]
		isSynced := bd != nil && bd.Spec.Options.ForceSyncGeneration == b.Spec.ForceSyncGeneration
		switch hasHead := m.releasedTo(bd) == l.spec; {
		case hasHead && isSynced && reportsReady(bd) && !isHeld(bd) && !c.isRunningJob(c.releases[b.Name]):
			if m.isWatched(c, b) && !bd.Spec.Paused {
				current++
			}
		case c.offline || c.paused && !hasHead:
			outdated++
		default:
			outdated, expected = outdated+1, expected+1
		}
		if m.isOperated(c, b) && !isSynced && l.rollbackTo == 0 && m.releasedTo(bd).Version != l.head().version && !m.limited {
			// A key rotation or a restore can leave a cluster with a version that no revision has.
			hasNoRevision := m.encrypted && m.git.key > 0 || m.restores > 0
			isPushedAgain := m.hasRegistry() && bd != nil && chartref.Of(bd.Spec.Options.Helm) == chartref.Of(b.Spec.Helm)
			mayWait := (hasNoRevision || isPushedAgain) && strings.Contains(ready.Message, "the forced sync of")
			m.require(mayWait, "the forced sync has skipped %s", c.name)
		}
	}
	if rollout := b.Status.Rollout; l.rollbackTo == 0 && rollout != nil {
		m.require(outdated > 0 || ready.Reason != fleet.BundleReasonSoaking, "a soak that protects no cluster holds back Ready")
		isGood := b.Status.History[0].Outcome == fleet.RevisionReady
		// A pause does not excuse a cluster on which the version is down.
		isDown := func(c *modelCluster) bool {
			return m.isTargeted(c) && !c.offline && m.lastReportIsDown(c, b, l.head().version)
		}
		isReadyEverywhere := expected == 0 && current > 0 && !slices.ContainsFunc(m.sites, isDown)
		m.require(isGood || !rollout.Finished || !isReadyEverywhere, "%s is ready on all watched clusters, but is not good", l.head().version)
	}
}

func TestForcedSyncOfEncryptedValuesBehindAGate(t *testing.T) {
	discardLogs(t)
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t, scenario{encrypted: true, approval: true, limited: true})
		defer m.close()
		for _, e := range []event{{"good commit", "", 0}, {"pause cluster", "prod", 0}, {"force sync", "", 0}, {"pause cluster", "prod", 0}} {
			m.apply(e)
			m.wait(time.Second)
		}
		assert.Nil(t, m.found)
		for _, c := range []*modelCluster{m.sites[1], m.sites[3]} {
			assert.Equal(t, "v0", c.releases[app].version)
			assert.Equal(t, 2, c.releases[app].revision, c.name)
		}
	})
}
