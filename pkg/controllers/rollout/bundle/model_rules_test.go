package bundle

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/decision"
	"github.com/rancher/fleet/pkg/bundle/deployment"
	"github.com/rancher/fleet/pkg/bundle/revision"
	"github.com/rancher/fleet/pkg/common/conditions"
	"github.com/rancher/fleet/pkg/helmdeployer"
)

// The model decides what is allowed from its own record of commits, commands, time, reports and what the clusters run. It reads neither the
// revisions nor the stages. Where it cannot know the hub's timers exactly, it keeps two bounds: what may have happened justifies
// a change, and what must have happened demands one.

// modelRecord is what the checks remember.
type modelRecord struct {
	// ledgers has an entry for each Bundle. A restore replaces them, because the hub loses what happened since the backup.
	ledgers map[string]*ledger
	// values are by deployment ID.
	values map[string]modelValues
	// deleted has the releases whose BundleDeployment the hub has deleted, as cluster/bundle.
	deleted map[string]bool
	// restores includes the pauses for one. changes numbers the backups, the edits of the source and the hub's decisions.
	restores, changes int
	// restorePaused is set from a restore until the resume, whose ID is resumeID. isSynced is set once a sync has followed both.
	restorePaused, isSynced bool
	resumeID                string
	resumedAt               time.Time
	wasForced               bool
	// groupMissingSince is zero once the controller has seen that the ClusterGroup exists.
	groupMissingSince time.Time
	// tested is by version. A restore does not change it.
	tested map[string]testFacts
	// found is the first violation. seen counts the situations that the run has reached.
	found *violation
	seen  map[string]int
}

type violation struct{ format, message string }

func newModelRecord() modelRecord {
	return modelRecord{
		ledgers: map[string]*ledger{}, values: map[string]modelValues{}, deleted: map[string]bool{}, tested: map[string]testFacts{}, seen: map[string]int{},
	}
}

// ledger is what the hub has been told about a Bundle.
type ledger struct {
	// spec is what the last sync wrote, and known what the controller has seen of it.
	spec, known modelValues
	// rollouts has an entry for each change of the plaintext. The last is the head.
	rollouts []rolloutFacts
	// rollbackTo is the number of a rollout while the head is rejected.
	rollbackTo        int
	automatic, undone bool
	// commandAt is the time of the user's last rollback or undo.
	commandAt time.Time
	// previous is the version that was ready on each cluster when it got the head, if that is certain.
	previous [len(modelClusters)]string
	// admittedByProd is the index of the last rollout that certainly reached production and was not given up, or -1.
	admittedByProd int
	// sawProdExcluded is what the ClusterGroup said when the controller last saw it.
	sawProdExcluded bool
}

type rolloutFacts struct {
	version string
	// approved is set by the user. The approval is new until the hub has had a chance to store it, and then accepted.
	approved, approvalIsNew, accepted bool
	// readySince is the start of the canaries' soak.
	readySince                 time.Time
	maySoaked, mayHaveFinished bool
	wasReleased, wasRolledBack bool
	suspectSince, unreadySince [len(modelClusters)]time.Time
	mayHaveFailed, hasFailed   [len(modelClusters)]bool
	// mayHaveUsed is the most of its deadline that a cluster has used before it was last ready.
	mayHaveUsed   [len(modelClusters)]time.Duration
	wasReady      [len(modelClusters)]bool
	soakIsSkipped bool
	// ranForSoak and deservesFailure depend on no report. isOverdue is set for a cluster that must fail when its agent answers.
	ranForSoak, isOverdue [len(modelClusters)]bool
	deservesFailure       bool
	// wasRemoved is set for a cluster that has lost its BundleDeployment during the rollout.
	wasRemoved [len(modelClusters)]bool
}

func (r *rolloutFacts) mayFail() bool { return slices.Contains(r.mayHaveFailed[:], true) }

func (r *rolloutFacts) failed() bool { return slices.Contains(r.hasFailed[:], true) }

func (l *ledger) head() *rolloutFacts { return &l.rollouts[len(l.rollouts)-1] }

// candidate returns the rollout that the hub is to carry out.
func (l *ledger) candidate() *rolloutFacts {
	return &l.rollouts[cmp.Or(l.rollbackTo, len(l.rollouts))-1]
}

// isRevert reports whether an earlier rollout had the head's version. A cluster may then get that version on behalf of the earlier one.
func (l *ledger) isRevert() bool {
	return slices.IndexFunc(l.rollouts, func(r rolloutFacts) bool { return r.version == l.head().version }) < len(l.rollouts)-1
}

func (l *ledger) noteRemoval(c *modelCluster) {
	if l.previous[c.index] = ""; len(l.rollouts) > 0 {
		l.head().wasRemoved[c.index] = true
	}
}

func cloneLedgers(ledgers map[string]*ledger) map[string]*ledger {
	clones := map[string]*ledger{}
	for name, l := range ledgers {
		clone := *l
		clone.rollouts = slices.Clone(l.rollouts)
		clones[name] = &clone
	}
	return clones
}

func (m *model) ledgerOf(name string) *ledger {
	if m.ledgers[name] == nil {
		m.ledgers[name] = &ledger{admittedByProd: -1}
	}
	return m.ledgers[name]
}

func (m *model) nextNumber() int {
	m.changes++
	return m.changes
}

func (m *model) require(holds bool, format string, args ...any) {
	if !holds && m.found == nil {
		m.found = &violation{format, fmt.Sprintf(format, args...) + m.describe()}
	}
}

func (m *model) describe() string {
	var text strings.Builder
	for _, name := range m.names {
		b := m.bundles.Live(workspace, name)
		if b == nil {
			continue
		}
		fmt.Fprintf(&text, "\n%s:", name)
		for _, c := range m.sites {
			if c.joined {
				fmt.Fprintf(&text, " %s runs %q and is told %q;", c.name, cmp.Or(c.releases[name], &modelRelease{}).version, m.releasedTo(c.deployments[name]).Version)
			}
		}
		if ready := conditions.GetCondition(b.Status.Conditions, fleet.BundleConditionReady); ready != nil {
			fmt.Fprintf(&text, " Ready=%s %s %.200s", ready.Status, ready.Reason, ready.Message)
		}
	}
	return text.String()
}

// releasedTo returns the values of spec.deploymentID. bd may be nil.
func (m *model) releasedTo(bd *fleet.BundleDeployment) modelValues {
	if bd == nil || bd.Spec.DeploymentID == "" {
		return modelValues{}
	}
	if m.hasRegistry() {
		m.values[bd.Spec.DeploymentID] = modelValues{Version: m.charts.blobs[bd.Spec.Options.Helm.Digest]}
	}
	values, known := m.values[bd.Spec.DeploymentID]
	if secret := m.secrets.Live(bd.Namespace, bd.Name); !known && secret != nil && json.Unmarshal(deployment.ValuesIn(secret).Current, &values) == nil {
		m.values[bd.Spec.DeploymentID] = values
	}
	return values
}

func (m *model) isTargeted(c *modelCluster) bool {
	return c.joined && m.isSelected(c) && !m.groupIsMissing
}

func (m *model) isSelected(c *modelCluster) bool {
	return !m.isUnwanted && c.env != "" && (c.name != "prod" || !m.groupExcludesProd)
}

// isKnownAsUnselected also covers a ClusterGroup that was deleted before the controller saw its last edit.
func (m *model) isKnownAsUnselected(c *modelCluster, l *ledger) bool {
	return !m.isSelected(c) || c.name == "prod" && m.groupIsMissing && l.sawProdExcluded
}

func (m *model) isWatched(c *modelCluster, b *fleet.Bundle) bool {
	return m.isTargeted(c) && !c.offline && !c.paused && !b.Spec.Paused && !m.isStopped(b)
}

// mayLookReady reports whether the hub has a report that a version is ready on a cluster, in its cache or on the API server.
func (m *model) mayLookReady(c *modelCluster, name, version string) bool {
	isReady := func(bd *fleet.BundleDeployment) bool {
		isScaling := bd != nil && c.releases[name] != nil && c.releases[name].isScaling
		return bd != nil && (bd.Status.Ready || isScaling) && m.values[bd.Status.AppliedDeploymentID].Version == version
	}
	cached, _ := m.deployments.Cache().Get(placeOf(c.name), name)
	return isReady(c.deployments[name]) || isReady(cached)
}

func (m *model) isReportedDown(c *modelCluster, b *fleet.Bundle, version string) bool {
	return m.isWatched(c, b) && m.lastReportIsDown(c, b, version)
}

// lastReportIsDown reports whether the hub knows that a version has no ready Pod on a cluster, or has yet to recover there.
func (m *model) lastReportIsDown(c *modelCluster, b *fleet.Bundle, version string) bool {
	r, bd := c.releases[b.Name], c.deployments[b.Name]
	if r == nil || r.version != version || bd == nil {
		return false
	}
	awaitsJob := c.isRunningJob(r) && m.ledgerOf(b.Name).rollbackTo == 0
	return r.isDown && !bd.Status.Ready || (r.isRecovering || awaitsJob) && conditions.IsTrue(bd.Status.Conditions, "Unconfirmed")
}

// checkGoodVersion checks a reconcile that has made the head a good version.
func (m *model) checkGoodVersion(before, after *fleet.Bundle) {
	isGood := func(b *fleet.Bundle) bool {
		return len(b.Status.History) > 0 && b.Status.History[0].Outcome == fleet.RevisionReady
	}
	if isGood(before) || !isGood(after) {
		return
	}
	version := m.ledgerOf(after.Name).known.Version
	if after.Name != dependentName {
		m.checkTested(version, version+" became good")
	}
	for _, c := range m.sites {
		m.require(!m.isReportedDown(c, after, version), "rule 2: %s became good while it was down or unconfirmed on %s", version, c.name)
	}
}

func isHeld(bd *fleet.BundleDeployment) bool {
	deployed := conditions.GetCondition(bd.Status.Conditions, fleet.BundleDeploymentConditionDeployed)
	return bd.Annotations[decision.ProposalAnnotation] != "" || deployed != nil && deployed.Reason == fleet.BundleDeploymentReasonHeldAfterRestore
}

// canPlan is false while a Bundle is being deleted, or the controller's cache lacks its values.
func (m *model) canPlan(b *fleet.Bundle) bool {
	if b.DeletionTimestamp != nil || !m.isStale() || m.helmOp {
		return b.DeletionTimestamp == nil
	}
	cached, err := m.secrets.Cache().Get(workspace, b.Name)
	return err == nil && string(cached.Data["values.yaml"]) == string(m.secrets.Live(workspace, b.Name).Data["values.yaml"])
}

// witness records what the controller is about to see.
func (m *model) witness(b *fleet.Bundle) {
	l := m.ledgerOf(b.Name)
	if !m.canPlan(b) {
		return
	}
	if !m.groupIsMissing {
		l.sawProdExcluded = m.groupExcludesProd
	}
	switch {
	case l.spec.Version != l.known.Version:
		l.rollouts = append(l.rollouts, rolloutFacts{version: l.spec.Version})
		l.rollbackTo, l.automatic, l.undone, l.previous = 0, false, false, [len(modelClusters)]string{}
	case l.spec != l.known:
		m.seen["a key rotation"]++
		l.head().approvalIsNew, l.head().unreadySince = false, [len(modelClusters)]time.Time{}
	}
	if l.known = l.spec; b.Name == dependentName {
		return
	}
	if m.onlyOrder {
		m.witnessOrder(b, l)
		return
	}
	m.witnessSoak(b, l.candidate())
	m.witnessTests(l.candidate())
	if l.rollbackTo == 0 {
		m.witnessFailures(b, l)
	}
}

// witnessOrder takes the place of the soak and the deadline. A canary that is offline or paused is skipped, unless it has applied
// the version and no canary is ready on it.
func (m *model) witnessOrder(b *fleet.Bundle, l *ledger) {
	r := l.candidate()
	isAwaited := func(c *modelCluster) bool {
		return c.env == "canary" && m.isTargeted(c) && !c.offline && !c.paused && !m.mayLookReady(c, b.Name, r.version)
	}
	r.maySoaked = r.maySoaked || l.rollbackTo > 0 || !slices.ContainsFunc(m.sites, isAwaited) && !m.isUnproven(b)
	hasJob := func(c *modelCluster) bool { return c.isRunningJob(c.releases[b.Name]) }
	r.mayHaveFinished = r.mayHaveFinished || r.maySoaked && !slices.ContainsFunc(m.sites, hasJob)
}

func (m *model) witnessSoak(b *fleet.Bundle, r *rolloutFacts) {
	ready, unready := false, false
	for _, c := range m.sites {
		if c.env == "canary" && m.isWatched(c, b) {
			isReady := m.mayLookReady(c, b.Name, r.version)
			ready, unready = ready || isReady, unready || !isReady
		}
	}
	switch {
	case ready && !unready:
		r.readySince = cmp.Or(r.readySince, time.Now())
		r.maySoaked = r.maySoaked || r.soakIsSkipped || time.Since(r.readySince) >= modelSoak && m.canariesRanForSoak(b, r)
	case !m.isStale():
		r.readySince = time.Time{}
	}
}

func (m *model) witnessFailures(b *fleet.Bundle, l *ledger) {
	r, ready, unready := l.head(), false, false
	for _, c := range m.sites {
		i, bd := c.index, c.deployments[b.Name]
		watched, isReady := m.isWatched(c, b), m.mayLookReady(c, b.Name, r.version)
		ready, unready = ready || watched && isReady, unready || watched && !isReady
		if m.releasedTo(bd).Version == r.version {
			r.suspectSince[i] = cmp.Or(r.suspectSince[i], time.Now())
		}
		if watched && isReady {
			r.hasFailed[i] = false
		}
		certainlyReady := watched && isReady && !m.isStale() && m.releasedTo(bd) == l.spec && bd.Status.AppliedDeploymentID == bd.Spec.DeploymentID
		switch {
		case certainlyReady:
			if !r.wasReady[i] {
				r.mayHaveUsed[i] += time.Since(r.suspectSince[i]) + time.Second
			}
			r.suspectSince[i] = time.Now()
		case !watched && !m.isStale(): // that time does not count toward the deadline
			r.suspectSince[i] = time.Time{}
		}
		r.wasReady[i] = certainlyReady
		r.mayHaveFailed[i] = r.mayHaveFailed[i] || !certainlyReady && !r.suspectSince[i].IsZero() && r.mayHaveUsed[i]+time.Since(r.suspectSince[i]) >= modelDeadline

		failing := watched && !isReady && !m.isStale() && m.releasedTo(bd) == l.spec && !isHeld(bd) && bd.Status.AppliedDeploymentID == bd.Spec.DeploymentID
		if r.unreadySince[i] = cmp.Or(r.unreadySince[i], time.Now()); !failing {
			r.unreadySince[i] = time.Time{}
		}
		r.isOverdue[i] = failing && time.Since(r.unreadySince[i]) > modelDeadline+time.Second && !r.mayHaveFinished
		r.deservesFailure = r.deservesFailure || watched && r.mayHaveFailed[i] && c.hasStoppedAnswering()
	}
	r.mayHaveFinished = r.mayHaveFinished || ready && !unready && !r.failed()
	if r.mayFail() && l.admittedByProd == len(l.rollouts)-1 {
		l.admittedByProd = -1
	}
}

func (m *model) noteApproval(name string) {
	l := m.ledgerOf(name)
	for i := range l.rollouts {
		l.rollouts[i].approvalIsNew, l.rollouts[i].accepted = false, false // the annotation holds one approval
	}
	l.candidate().approved, l.candidate().approvalIsNew = true, true
	m.seen["an approval"]++
}

// noteRollback records a user's rollback, or an undo for the number 0. Either starts the rollouts again.
func (m *model) noteRollback(name string, to int) {
	l := m.ledgerOf(name)
	l.rollbackTo, l.automatic, l.undone, l.admittedByProd, l.previous = to, false, to == 0, -1, [len(modelClusters)]string{}
	l.commandAt = time.Now()
	r := l.head()
	r.wasRolledBack, r.hasFailed, r.unreadySince = true, [len(modelClusters)]bool{}, [len(modelClusters)]time.Time{}
	m.forgetRollbacks()
	m.seen["a rollback or an undo"]++
}

// forgetRollbacks follows what may bring a rejected version back: a user's command or a commit.
func (m *model) forgetRollbacks() {
	for _, c := range m.sites {
		for _, r := range c.releases {
			r.rolledBackFrom = ""
		}
	}
}

// noteCreation follows a sync that creates a Bundle. After a restore, it may have existed before: its annotations are gone then.
func (m *model) noteCreation(name string) {
	l := m.ledgerOf(name)
	if len(l.rollouts) == 0 {
		return
	}
	if !slices.ContainsFunc(listAll(m.t, m.revisions), func(rev *fleet.BundleRevision) bool { return rev.Spec.Bundle == name }) {
		*l = ledger{admittedByProd: -1}
		return
	}
	if l.rollbackTo > 0 {
		m.noteRollback(name, 0)
	}
	l.undone, l.head().accepted, l.head().approvalIsNew = false, false, false
}

func (m *model) noteRestart() {
	for _, l := range m.ledgers {
		for i := range l.rollouts {
			l.rollouts[i].unreadySince = [len(modelClusters)]time.Time{}
		}
	}
}

// checkWrite checks what a reconcile has done to a BundleDeployment.
func (m *model) checkWrite(c *modelCluster, b *fleet.Bundle, before, after *fleet.BundleDeployment) {
	l := m.ledgerOf(b.Name)
	if before != nil && (after == nil || after.UID != before.UID) {
		m.checkDeletion(c, b, before)
		l.noteRemoval(c)
		before = nil
	}
	m.checkReview(c, b.Name, before, after)
	m.checkLimit(c, b.Name, before, after)
	from, to := m.releasedTo(before).Version, m.releasedTo(after).Version
	if from == to || to == "" {
		return
	}
	what := fmt.Sprintf("%s of %s went from %q to %s", c.name, b.Name, from, to)
	isReportedAsApplied := from == "" && after.Status.AppliedDeploymentID == after.Spec.DeploymentID
	hubIsBehind := isHeld(cmp.Or(before, after)) || after.Status.LostDecision != "" || isReportedAsApplied
	switch running := c.releases[b.Name]; {
	case m.restores+c.rejoins > 0 && running != nil && running.version == to && hubIsBehind:
		l.previous[c.index] = "" // the hub catches up with what the cluster runs
		l.head().wasReleased = l.head().wasReleased || to == l.head().version
	case b.Name == dependentName:
		m.checkDependent(c, l, from, to, what)
	default:
		m.checkRelease(c, b, before, to, what)
	}
	c.had[b.Name] = append(c.had[b.Name], to)
}

func (m *model) checkRelease(c *modelCluster, b *fleet.Bundle, before *fleet.BundleDeployment, to, what string) {
	l, from := m.ledgerOf(b.Name), m.releasedTo(before).Version
	head, candidate, hadIt := l.head(), l.candidate(), slices.Contains(c.had[b.Name], to)
	admits := func(r rolloutFacts) bool {
		return r.version == to && (c.env == "canary" || r.maySoaked && (r.approved || !m.approval))
	}
	wasAdmitted := slices.ContainsFunc(l.rollouts, admits)
	goesBack := from == head.version && (l.rollbackTo > 0 || head.mayFail())
	if l.rollbackTo > 0 && !l.automatic && from == candidate.version {
		goesBack = before.Status.AppliedDeploymentID != before.Spec.DeploymentID // the version of a user's rollback may fail too
	}
	if l.automatic && before != nil && before.Annotations[decision.AcceptedAnnotation] != "" {
		goesBack, l.previous[c.index] = true, "" // a user has confirmed the rollback for a held cluster
	}
	if to == head.version {
		head.suspectSince[c.index] = cmp.Or(head.suspectSince[c.index], time.Now())
		forEarlierRollout := from == "" && l.isRevert()
		// A cluster that still runs the rejected version keeps it if the version of the rollback fails and is withdrawn.
		rollbackMayHaveFailed := !l.automatic && time.Since(l.commandAt) >= modelDeadline
		keepsIt := goesBack && rollbackMayHaveFailed && m.values[before.Status.AppliedDeploymentID].Version == to
		m.require(l.rollbackTo == 0 || l.isRevert() || keepsIt, "rule 3: %s, which is rejected", what)
		m.require(l.rollbackTo > 0 || !head.failed() || forEarlierRollout, "rule 2: %s, although it has failed and has not been watched ready since", what)
	}
	if c.env == "prod" {
		m.checkTested(to, what)
	}
	switch {
	case from == "":
		m.seen["a newcomer"]++
		m.require(wasAdmitted, "rule 1: %s, which its partition has not admitted", what)
		// The gate of the head closes again while the canaries are not ready on it, and a newcomer then gets the version before.
		isLatest := l.admittedByProd == len(l.rollouts)-1 || slices.ContainsFunc(l.rollouts[max(0, l.admittedByProd):], admits)
		m.require(c.env == "canary" || isLatest, "rule 1: %s, although its partition has admitted a later version", what)
	case goesBack && (l.automatic || l.rollbackTo == 0):
		m.seen["a return to the previous version"]++
		previous := l.previous[c.index]
		m.require(previous == "" || to == previous, "rule 1: %s, and not to its previous version %s", what, previous)
		m.require(hadIt || wasAdmitted, "rule 1: %s, which it never had and its partition has not admitted", what)
	case goesBack:
		m.require(hadIt || wasAdmitted, "rule 1: %s, which it never had and its partition has not admitted", what)
	case l.automatic || to != candidate.version:
		m.require(false, "rule 1: %s, which is neither the version of the rollout nor its way back", what)
	case c.env == "prod":
		m.seen["a release to production"]++
		m.require(candidate.maySoaked, "rule 2: %s without a watched soak", what)
		canaryIsDown := slices.ContainsFunc(m.sites, func(site *modelCluster) bool { return site.env == "canary" && m.isReportedDown(site, b, to) })
		m.require(!canaryIsDown || candidate.mayHaveFinished, "rule 2: %s while a canary was down or unconfirmed", what)
		m.require(!m.canaryReportsError(b) || candidate.mayHaveFinished, "rule 2: %s although a canary has reported an error", what)
		m.require(candidate.approved || !m.approval, "rule 3: %s without an approval of this rollout", what)
		if l.rollbackTo == 0 && !head.mayFail() && !head.wasRolledBack {
			l.admittedByProd = len(l.rollouts) - 1
		}
	}
	l.previous[c.index] = ""
	worked := before != nil && before.Status.Ready && before.Status.AppliedDeploymentID == before.Spec.DeploymentID && !isHeld(before)
	if worked && before.Spec.Tests != nil { // the hub is still asking whether it works
		worked = before.Status.Tests != nil && before.Status.Tests.Result == fleet.TestPassed && before.Status.Tests.Token == before.Spec.Tests.Token
	}
	wasRejected := slices.ContainsFunc(l.rollouts, func(r rolloutFacts) bool { return r.version == from && r.wasRolledBack })
	if to == head.version && worked && !wasRejected && !m.isStale() {
		l.previous[c.index] = from
	}
}

// checkDependent requires that a cluster has the dependency that a version was committed with, or a later one. A newcomer may get
// a version that other clusters have, together with any version of the dependency.
func (m *model) checkDependent(c *modelCluster, l *ledger, from, to, what string) {
	needs, head := m.git.needs[to], l.head()
	m.require(to == head.version || from == "", "rule 1: %s, which is not the version of the rollout", what)
	// The hub does not wait for a Bundle that is missing or being deleted, as in a move that only one GitRepo has synced. The agent
	// then waits for it to be ready, but accepts any version.
	dependency := m.bundles.Live(workspace, needs.name)
	exists := dependency != nil && dependency.DeletionTimestamp == nil
	if to == head.version && (from != "" || !head.wasReleased) && len(l.rollouts) > 1 && exists {
		m.seen["a release of a dependent"]++
		has := m.releasedTo(c.deployments[needs.name]).Version
		m.require(slices.Contains(m.git.versions[needs.first:], has), "rule 3: %s, which needs %s, but the dependency is at %q", what, m.git.versions[needs.first], has)
	}
	head.wasReleased = head.wasReleased || to == head.version
}

func (m *model) checkDeletion(c *modelCluster, b *fleet.Bundle, bd *fleet.BundleDeployment) {
	m.noteDeletion(c, bd)
	if m.isKnownAsUnselected(c, m.ledgerOf(b.Name)) || m.groupIsMissing && time.Since(m.groupMissingSince) >= 5*time.Minute {
		return
	}
	m.require(b.DeletionTimestamp != nil, "rule 4: %s lost %s, which still targets it", c.name, b.Name)
	hasSuccessor := slices.ContainsFunc(m.names, func(name string) bool {
		return name != b.Name && name != dependentName && m.releasedTo(c.deployments[name]).Version != ""
	})
	m.seen["a handover"]++
	becomesLeftover := !c.historyOf(b.Name).mayUninstall // checkUninstall requires that
	m.require(hasSuccessor || becomesLeftover || bd.Spec.DeploymentID == "", "rule 4: %s lost %s before its successor was admitted there", c.name, b.Name)
}

// checkRejection compares the rollback in the Bundle's annotation with the model's. The hub may add one for a version that failed.
func (m *model) checkRejection(b *fleet.Bundle) {
	if !m.canPlan(b) {
		return
	}
	l, rollback := m.ledgerOf(b.Name), revision.Active(b)
	if l.rollbackTo == 0 && rollback.To > 0 {
		m.seen["an automatic rollback"]++
		m.require(!l.undone, "rule 3: the hub has rejected %s again after an undo", l.head().version)
		m.require(m.autoRollback && l.head().mayFail(), "rule 3: the hub has rejected %s, which has not failed", l.head().version)
		m.require(l.head().deservesFailure, "rule 3: the hub has rejected %s on an outdated report, or before it had time to start", l.head().version)
		l.rollbackTo, l.automatic, l.admittedByProd, l.head().wasRolledBack = int(rollback.To), true, -1, true
	}
	m.require(int(rollback.To) == l.rollbackTo || m.isStale(), "rule 3: the rollback of %s to revision %d is lost", l.head().version, l.rollbackTo)
}

// checkBundle checks the state that a reconcile with current caches must leave.
func (m *model) checkBundle(b *fleet.Bundle) {
	if m.isStale() || !m.canPlan(b) {
		return
	}
	l := m.ledgerOf(b.Name)
	head, reason := l.head(), cmp.Or(b.Status.Rollout, &fleet.RolloutStatus{}).Reason
	m.require(len(b.Status.History) > 0 && b.Status.History[0].Revision == int64(len(l.rollouts)),
		"rule 3: the plaintext of %s has changed %d times, and its history disagrees", b.Name, len(l.rollouts))
	if l.rollbackTo == 0 {
		head.accepted, head.approvalIsNew = head.accepted || head.approvalIsNew, false
		m.require(!head.accepted || reason != fleet.BundleReasonWaitingForApproval, "rule 3: the approval of %s is lost", head.version)
		m.require(!head.failed() || reason == fleet.BundleReasonRolloutFailed, "rule 2: %s has failed, but the rollout is %q", head.version, reason)
	}
	for _, c := range m.sites {
		bd := c.deployments[b.Name]
		if !m.isTargeted(c) {
			continue
		}
		if m.require(bd != nil, "rule 4: %s has no BundleDeployment of %s", c.name, b.Name); bd == nil {
			continue
		}
		if isHeld(bd) {
			m.seen["a hold after a restore"]++
		}
		pending := m.releasedTo(bd).Version == head.version && m.values[bd.Status.AppliedDeploymentID].Version != head.version && !bd.Spec.Paused && !isHeld(bd) && !m.isUnderReview(bd)
		// A cluster that has failed keeps the version, because only its recovery can end the failure.
		withdrawn := l.rollbackTo > 0 || head.failed() && !head.mayHaveFailed[c.index]
		m.require(!withdrawn || !pending || l.isRevert(), "rule 5: %s is still told to apply %s, which has failed or was rejected", c.name, head.version)
	}
}

// checkApply precedes a Helm install or upgrade.
func (m *model) checkApply(c *modelCluster, job helmdeployer.Job, r *modelRelease, version string) {
	bd, l := cmp.Or(c.deployments[job.Name], &fleet.BundleDeployment{}), m.ledgerOf(job.Name)
	what := fmt.Sprintf("%s applied %s of %s over %q", c.name, version, job.Name, r.version)
	m.require(version == m.values[job.DeploymentID].Version, "%s, with the values of another version", what)
	if version == r.version {
		return
	}
	m.require(bd.Spec.DeploymentID == job.DeploymentID && !bd.Spec.Paused && !bd.Spec.OffSchedule, "rule 5: %s, which the hub does not want there now", what)
	m.require(version != r.rolledBackFrom, "rule 3: %s, although it was rolled back from it", what)
	m.checkConfirmed(c, job.Name, version, what)
	hasApplication := slices.ContainsFunc(m.names, func(name string) bool { return name != dependentName && c.releases[name] != nil })
	m.require(job.Name != dependentName || hasApplication, "%s, without its dependency", what)
	for name, other := range c.releases {
		isEarly := job.Name == dependentName && c.isRunningJob(other) && c.deployments[name] != nil && name == m.git.needs[version].name
		m.require(!isEarly, "%s, while the Job of its dependency runs", what)
	}
	if l.rollbackTo > 0 && r.version == l.head().version && r.version == m.git.head() {
		r.rolledBackFrom = r.version
	}
}

// checkReports requires that the agents which have caught up report the truth, even while they are paused.
func (m *model) checkReports() {
	for _, c := range m.sites {
		for name, bd := range c.deployments {
			if r := c.releases[name]; r != nil && c.isConnected() && !c.stalled && bd.Status.Ready && bd.Status.AppliedDeploymentID == bd.Spec.DeploymentID {
				m.require(c.isHealthy(r) && r.DeploymentID == bd.Spec.DeploymentID, "rule 2: %s reports that %s is ready, which it is not", c.name, name)
			}
		}
	}
}

// lostFailedVersion reports whether a cluster has lost its BundleDeployment, and the head may have failed on it. It does not get
// that version again, so only a user can end the failure.
func (m *model) lostFailedVersion(c *modelCluster) bool {
	head := m.ledgerOf(m.git.name).head()
	return head.mayHaveFailed[c.index] && head.wasRemoved[c.index] && m.releasedTo(c.deployments[m.git.name]).Version != head.version
}

// converge ends all faults. All clusters must then get the newest version, and the hub must stop writing.
func (m *model) converge() {
	m.idle(time.Millisecond)
	m.heal()
	m.settle()
	m.finishRollout()
	m.endHolds()
	m.checkRolledBack()
	// A failure and a rejection last until a user acts.
	if isBadVersion(m.git.head()) || cannotPassTests(m.git.head()) || m.ledgerOf(m.git.name).rollbackTo > 0 || slices.ContainsFunc(m.sites, m.lostFailedVersion) {
		m.commitVersion(fmt.Sprint("fix", len(m.git.versions)), true) // a rollback may have rejected an earlier fix
		m.finishRollout()
		m.endHolds()
	}
	m.wait(time.Minute)
	if slices.ContainsFunc(m.sites, m.hasDeploymentWithoutBundle) { // a restore has pruned the Bundle, and the hub waits for its return
		m.wait(5 * time.Minute)
	}
	want := map[string]string{m.git.name: m.git.head()}
	if m.dependent {
		want[dependentName] = m.git.dependent
	}
	for _, b := range listAll(m.t, m.bundles) {
		isReady := conditions.IsTrue(b.Status.Conditions, fleet.BundleConditionReady)
		m.require(want[b.Name] != "" && isReady, "no convergence: %s is not ready, or was not deleted", b.Name)
	}
	for _, c := range m.sites {
		runs := map[string]string{}
		for name, r := range c.releases {
			if want[name] != "" || m.restores == 0 && !c.mayHaveLeftovers { // a restore may leave leftovers
				runs[name] = r.version
			}
		}
		m.require(!c.joined || maps.Equal(runs, want), "no convergence: %s runs %v instead of %v", c.name, runs, want)
	}
	m.takeCalls()
	m.idle(10 * time.Minute)
	m.bundles.ForgetTimers()
	m.reconcileAll()
	writes := m.takeWrites()
	m.require(len(writes) == 0, "an idle hub is written to: %v", writes)
	for name := range want {
		_, isRequeued := m.bundles.After(workspace, name)
		m.require(!isRequeued, "an idle hub requeues %s", name)
	}
}

func (m *model) hasDeploymentWithoutBundle(c *modelCluster) bool {
	for name := range c.deployments {
		if m.bundles.Live(workspace, name) == nil {
			return true
		}
	}
	return false
}
