package bundle

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/sirupsen/logrus"
	"github.com/stretchr/testify/assert"
)

// The model test drives the real controller and real agents through random sequences of steps, and checks the five rollout rules
// at every write. model_steps_test.go has the steps, model_rules_test.go the checks, and model_review_test.go that of the rule for restores.
// Two of five sequences are an ordinary week, which model_week_test.go describes.

const (
	stepsPerSequence = 50
	defaultSequences = 100
)

// scenario is what stays the same during a sequence. The canaries have a soak, except with onlyOrder.
type scenario struct {
	// pinned GitRepos are edited for each commit.
	helmOp, pinned, encrypted, dependent bool
	// registry makes the versions of a HelmOp builds of its chart. See model_registry_test.go.
	registry bool
	// autoRollback sets onFailure. approval and prodSoak are the gates of production.
	autoRollback, approval, prodSoak bool
	twoClusters                      bool
	// limited sets maxUnavailable: 1 for production.
	limited bool
	// onlyOrder lists the partitions without any gate, deadline or limit.
	onlyOrder bool
	// tests gives the canaries tests. See model_tests_test.go.
	tests bool
	// large paces the status writes like those of a large Bundle.
	large bool
	// week makes the whole sequence an ordinary week, and weekAfterRestore its part after the step "end restore".
	week, weekAfterRestore bool
}

func (s scenario) String() string {
	var set []string
	for field := range strings.SplitSeq(strings.Trim(strings.TrimPrefix(fmt.Sprintf("%#v", s), "bundle.scenario"), "{}"), ", ") {
		if name, ok := strings.CutSuffix(field, ":true"); ok {
			set = append(set, name+": true")
		}
	}
	return "scenario{" + strings.Join(set, ", ") + "}"
}

// event is one step. Every step is possible in every state, so that any part of a sequence is a sequence too. Most faults are
// toggles: the same step ends them.
type event struct {
	kind    string
	cluster string
	n       int
}

func (e event) String() string { return fmt.Sprintf("{%q, %q, %d},", e.kind, e.cluster, e.n) }

type stepKind struct {
	name       string
	weight     int
	perCluster bool
}

var modelStepKinds = []stepKind{
	{"reconcile", 8, false}, {"agent", 10, true}, {"settle", 10, false}, {"wait", 14, false}, {"finish rollout", 5, false}, {"heal", 5, false},
	{"good commit", 7, false}, {"bad commit", 5, false}, {"revert", 3, false}, {"rename", 1, false}, {"move", 1, false}, {"rotate key", 3, false},
	{"approve", 6, false}, {"rollback", 3, false}, {"rollback to", 2, false}, {"undo", 2, false},
	{"pause bundle", 1, false}, {"pause workspace", 2, false}, {"pause cluster", 3, true}, {"schedule", 2, true},
	{"target", 4, true}, {"change partition", 1, true}, {"group", 1, false}, {"join or leave", 2, true},
	{"offline", 4, true}, {"lose link", 3, true}, {"freeze", 3, true}, {"break", 3, true},
	{"fail unreported", 1, true}, {"restart", 2, false}, {"stale caches", 2, false},
	{"force sync", 2, false}, {"skip soak", 2, false}, {"crash loop", 2, true}, {pauseBrokenCanary, 2, false},
	{"back up", 4, false}, {restoreObjects, 1, false}, {restoreSnapshot, 1, false}, {restoreWorkspace, 1, false}, {restoreInPlace, 1, false},
	{"resume", 3, false}, {"pause for restore", 1, false}, {"confirm", 2, false}, {"switch branch", 1, false}, {"edit group", 1, false}, {"drift", 2, true}, {"stall watch", 2, true},
}

func randomEvents(random *rand.Rand, kinds []stepKind, clusters []string, count int) []event {
	var weighted []stepKind
	for _, kind := range kinds {
		weighted = append(weighted, slices.Repeat([]stepKind{kind}, kind.weight)...)
	}
	events := make([]event, count)
	for i := range events {
		kind := weighted[random.IntN(len(weighted))]
		if events[i] = (event{kind: kind.name, n: random.IntN(100)}); kind.perCluster {
			events[i].cluster = clusters[random.IntN(len(clusters))]
		}
	}
	return events
}

func randomSequence(seed uint64) (scenario, []event) {
	random := rand.New(rand.NewPCG(seed, 0))
	oneIn := func(n int) bool { return random.IntN(n) == 0 }
	s := scenario{helmOp: oneIn(4), autoRollback: oneIn(2), approval: !oneIn(3), prodSoak: oneIn(3), twoClusters: oneIn(2)}
	s.encrypted, s.dependent, s.pinned = !s.helmOp && oneIn(2), !s.helmOp && oneIn(3), !s.helmOp && oneIn(4)
	s.limited = !s.twoClusters && oneIn(2)
	if seed%7 == 6 {
		s.onlyOrder = true
		s.autoRollback, s.approval, s.prodSoak, s.limited = false, false, false, false
	}
	clusters := modelClusters[:]
	if s.twoClusters {
		clusters = clusters[:2]
	}
	switch seed % 5 {
	case 3:
		s.week = true
		return s, randomEvents(random, weekStepKinds, clusters, stepsPerSequence)
	case 4:
		s.weekAfterRestore = true
		restores := []string{restoreObjects, restoreSnapshot, restoreWorkspace, restoreInPlace}
		events := slices.Concat(
			[]event{{kind: "back up"}}, randomEvents(random, modelStepKinds, clusters, 7),
			[]event{{kind: restores[random.IntN(len(restores))], n: random.IntN(100)}, {kind: "end restore"}},
		)
		return s, append(events, randomEvents(random, weekStepKinds, clusters, stepsPerSequence-len(events))...)
	}
	return s, randomEvents(random, modelStepKinds, clusters, stepsPerSequence)
}

// runModel runs a sequence until its first violation, and then lets the system converge.
func runModel(t *testing.T, s scenario, events []event) (record modelRecord) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t, s)
		defer m.close()
		clear(m.seen)
		for _, e := range events {
			if m.found == nil {
				m.apply(e)
			}
		}
		seen := maps.Clone(m.seen)
		if m.found == nil {
			m.converge()
		}
		record = modelRecord{found: m.found, seen: seen}
	})
	return record
}

// shrink removes steps and options for as long as the sequence has the same kind of violation, and describes the result.
func shrink(t *testing.T, s scenario, events []event, found *violation) string {
	stillFails := func(s scenario, events []event) bool {
		again := runModel(t, s, events).found
		if again != nil && again.format == found.format {
			found = again
		}
		return again == found
	}
	for size := len(events) / 2; size > 0; {
		before := len(events)
		for i := 0; i < len(events); {
			if shorter := slices.Concat(events[:i], events[min(i+size, len(events)):]); stillFails(s, shorter) {
				events = shorter
			} else {
				i += size
			}
		}
		if size > 1 || len(events) == before {
			size /= 2
		}
	}
	for _, option := range []*bool{&s.helmOp, &s.pinned, &s.encrypted, &s.dependent, &s.autoRollback, &s.approval, &s.prodSoak, &s.limited} {
		if *option {
			*option = false
			*option = !stillFails(s, events)
		}
	}
	return fmt.Sprintf("%s\nThe shortest sequence, for TestRolloutModelRegressions:\n{%v, []event{%s}}", found.message, s, strings.Trim(fmt.Sprint(events), "[],"))
}

// discardLogs silences the agents, which log every deployment.
func discardLogs(t *testing.T) {
	before := logrus.StandardLogger().Out
	logrus.SetOutput(io.Discard)
	t.Cleanup(func() { logrus.SetOutput(before) })
}

// TestRolloutModel runs FLEET_MODEL_STEPS steps, starting at the seed FLEET_TEST_SEED. scripts/test --full asks for a million.
//
// The model runs the real bundle controller and real agents on an API server in memory, with a simulated clock, Helm and Git. It
// takes them through seeded random sequences of commits, renames, key rotations, commands, faults and four kinds of restore. At
// every write it checks the five rollout rules and the rule for restores against its own record of what happened. It judges soaks
// and deadlines by what the clusters have run, and not by their reports. Time passes while its hub restarts, and before a silent
// cluster is noticed. Some sequences only list their partitions, and some run Jobs or deny an agent its Pods. At the end of each
// sequence it ends all faults, and requires that every cluster gets the newest version. Each hold must name the command that ends
// it, and the hub must then write and requeue nothing. The model calls the controller itself, so it cannot find a missing requeue.
func TestRolloutModel(t *testing.T) {
	discardLogs(t)
	first, _ := strconv.ParseUint(os.Getenv("FLEET_TEST_SEED"), 10, 64)
	steps, _ := strconv.ParseUint(os.Getenv("FLEET_MODEL_STEPS"), 10, 64)
	sequences := cmp.Or(steps/stepsPerSequence, defaultSequences)
	if steps == 0 && os.Getenv("FLEET_TEST_FULL") == "" {
		t.Logf("reduced: the rollout model runs %d steps instead of a million", sequences*stepsPerSequence)
	} else if steps == 0 {
		sequences = 1_000_000 / stepsPerSequence
	}

	var started atomic.Uint64
	var failed atomic.Bool
	var mu sync.Mutex
	seen := map[string]int{}
	t.Run("workers", func(t *testing.T) {
		for range runtime.GOMAXPROCS(0) {
			t.Run("", func(t *testing.T) {
				t.Parallel()
				for n := started.Add(1); n <= sequences && !failed.Load(); n = started.Add(1) {
					seed := first + n - 1
					s, events := randomSequence(seed)
					record := runModel(t, s, events)
					if record.found != nil && !failed.Swap(true) {
						t.Errorf("FLEET_TEST_SEED=%d: %s", seed, shrink(t, s, events, record.found))
					}
					mu.Lock()
					for situation, count := range record.seen {
						seen[situation] += count
					}
					mu.Unlock()
				}
			})
		}
	})
	t.Log("reached:", seen)
	if !t.Failed() && sequences >= defaultSequences {
		assert.Len(t, seen, 16, "the sequences must reach every situation that the checks count")
	}
}

func TestRolloutModelRegressions(t *testing.T) {
	discardLogs(t)
	for name, test := range map[string]struct {
		scenario scenario
		events   []event
	}{
		"a saved GitRepo is deleted and applied again": {
			scenario{week: true}, []event{{"export", "", 0}, {"recreate source", "", 0}, {"good commit", "", 0}},
		},
		"a revert waits at the gate for a cluster that has missed twenty commits": {
			scenario{week: true},
			[]event{{"export", "", 65}, {"switch branch", "", 1}, {"twenty commits", "prod2", 46}, {"heal", "", 63}, {"apply source", "", 91}},
		},
		"a removal is restored on another hub while its cluster is offline": {
			scenario{twoClusters: true},
			[]event{
				{"offline", "canary", 69}, {"rename", "", 42}, {"wait", "", 72}, {"back up", "", 7}, {"restore workspace", "", 57},
				{"move", "", 62}, {"resume", "", 48}, {"undo", "", 36}, {"restore objects", "", 18}, {"rotate key", "", 75},
			},
		},
		"a saved GitRepo returns to its branch": {
			scenario{week: true}, []event{{"export", "", 0}, {"switch branch", "", 0}, {"finish rollout", "", 0}, {"apply source", "", 0}, {"good commit", "", 0}},
		},
		"a pinned GitRepo is reverted in Git": {
			scenario{week: true, pinned: true}, []event{{"export", "", 0}, {"good commit", "", 0}, {"finish rollout", "", 0}, {"apply source", "", 0}},
		},
		"a canary is scaled during its soak":            {scenario{week: true, autoRollback: true}, []event{{"good commit", "", 0}, {"scale", "canary", 0}}},
		"a canary is down when its soak ends":           {scenario{week: true, autoRollback: true}, []event{{"good commit", "", 0}, {"drain", "canary", 0}}},
		"a canary runs a Job beyond its deadline":       {scenario{week: true, autoRollback: true}, []event{{"good commit", "", 0}, {"run job", "canary", 0}}},
		"a dependency runs a Job":                       {scenario{week: true, dependent: true, onlyOrder: true}, []event{{"good commit", "", 1}, {"run job", "canary", 0}}},
		"a canary's agent may not read Pods":            {scenario{week: true, autoRollback: true}, []event{{"good commit", "", 0}, {"forbid pods", "canary", 0}}},
		"a version fails in the first listed partition": {scenario{onlyOrder: true}, []event{{"bad commit", "", 0}, {"wait", "", 90}}},
		"a Bundle is replaced with its saved manifest":  {scenario{week: true}, []event{{"replace bundle", "", 0}}},
		"a canary crashes once during its soak":         {scenario{week: true, autoRollback: true}, []event{{"good commit", "", 0}, {"crash once", "canary", 0}}},
		"production crashes once during its soak": {
			scenario{week: true, prodSoak: true}, []event{{"good commit", "", 0}, {"wait", "", 31}, {"crash once", "prod", 0}},
		},
		"production is down when its soak ends": {
			scenario{week: true, prodSoak: true}, []event{{"good commit", "", 0}, {"wait", "", 31}, {"drain", "prod", 0}},
		},
		"a Cluster is recreated after a rollback that its agent has missed": {
			scenario{week: true}, []event{
				{"good commit", "", 0}, {"finish rollout", "", 0}, {"offline", "prod", 0}, {"rollback", "", 0}, {"rejoin", "prod", 0},
			},
		},
		"a bundle is renamed as a site returns from twenty commits": {
			scenario{twoClusters: true, week: true}, []event{{"twenty commits", "canary", 87}, {"agent", "canary", 87}, {"rename", "", 59}},
		},
		"a bundle is renamed in a paused workspace after twenty commits": {
			scenario{week: true}, []event{{"twenty commits", "prod", 37}, {"pause workspace", "", 80}, {"rename", "", 69}},
		},
		"a site loses a bundle as it returns from twenty commits": {
			scenario{dependent: true, twoClusters: true, week: true},
			[]event{{"twenty commits", "prod", 0}, {"target", "prod", 8}, {"recreate source", "", 31}},
		},
		"a site loses a bundle as it returns to a disk snapshot": {
			scenario{week: true}, []event{
				{"copy disk", "canary", 86}, {"good commit", "", 97}, {"wait", "", 7}, {"force sync", "", 2}, {"target", "canary", 69},
				{"return to disk", "canary", 35}, {"recreate source", "", 33},
			},
		},
		"a restore prunes a renamed Bundle of a pinned GitRepo": {
			scenario{pinned: true}, []event{{"back up", "", 65}, {"rename", "", 55}, {restoreInPlace, "", 37}},
		},
		"a snapshot has a removal that the agent has not seen": {
			scenario{twoClusters: true}, []event{
				{"target", "canary", 40}, {"bad commit", "", 12}, {"back up", "", 56}, {"target", "canary", 70}, {"revert", "", 96},
				{restoreSnapshot, "", 72},
			},
		},
		"a cluster loses a bundle twice after a resume": {
			scenario{}, []event{
				{"good commit", "", 92}, {"rollback", "", 38}, {"pause for restore", "", 74}, {"heal", "", 42}, {"pause bundle", "", 26},
				{"rotate key", "", 75}, {"target", "canary2", 50}, {"reconcile", "", 73}, {"heal", "", 37}, {"target", "canary2", 79}, {"wait", "", 19},
			},
		},
		"a site returns to a disk snapshot from before a reinstall": {
			scenario{twoClusters: true, week: true}, []event{
				{"copy disk", "prod", 93}, {"good commit", "", 80}, {"wait", "", 93}, {"replace bundle", "", 74}, {"scale", "canary", 0},
				{"return to disk", "prod", 36},
			},
		},
		"a restore loses the key rotation of a failed version": {
			scenario{encrypted: true, twoClusters: true}, []event{
				{"good commit", "", 93}, {"crash loop", "canary", 54}, {"back up", "", 52}, {"rotate key", "", 40}, {restoreObjects, "", 25},
			},
		},
		"a bundle that was rolled back returns to its earlier name in a paused workspace": {
			scenario{pinned: true, twoClusters: true, week: true}, []event{
				{"export", "", 29}, {"rename", "", 62}, {"export", "", 87}, {"switch branch", "", 60}, {"finish rollout", "", 4},
				{"apply source", "", 56}, {"pause workspace", "", 17}, {"rollback", "", 30}, {"apply source", "", 60},
			},
		},
		"a restore follows the removal of a bundle that was not installed again": {
			scenario{dependent: true, twoClusters: true}, []event{
				{"back up", "", 35}, {"target", "canary", 59}, {"wait", "", 79}, {"heal", "", 95}, {"bad commit", "", 38}, {"settle", "", 20},
				{"target", "canary", 80}, {"reconcile", "", 47}, {restoreObjects, "", 10},
			},
		},
		"a restored removal is followed by a new BundleDeployment": {
			scenario{twoClusters: true}, []event{
				{"target", "canary", 4}, {"offline", "canary", 75}, {"finish rollout", "", 77}, {"back up", "", 28}, {"heal", "", 95},
				{"skip soak", "", 58}, {restoreObjects, "", 31}, {"bad commit", "", 73},
			},
		},
		"a restore loses the BundleDeployment of a failed cluster that has changed its partition": {
			scenario{twoClusters: true}, []event{
				{"stall watch", "canary", 74}, {"bad commit", "", 49}, {"change partition", "canary", 54}, {"crash loop", "canary", 74},
				{"back up", "", 31}, {restoreWorkspace, "", 7}, {"confirm", "", 8}, {"wait", "", 75},
			},
		},
		"a fix is rolled back": {
			scenario{twoClusters: true, weekAfterRestore: true}, []event{{"bad commit", "", 30}, {"end restore", "", 0}, {"rollback", "", 46}},
		},
		"a restore loses a pause, and a bad commit follows": {
			scenario{}, []event{{"back up", "", 0}, {"pause workspace", "", 0}, {"bad commit", "", 0}, {restoreInPlace, "", 2}, {"wait", "", 9}},
		},
		"a commit arrives between the resume and the next reconcile": {
			scenario{}, []event{{"back up", "", 0}, {restoreInPlace, "", 0}, {"resume", "", 0}, {"good commit", "", 0}, {"wait", "", 9}},
		},
		"the hub is resumed before it has created its BundleDeployments": {
			scenario{pinned: true}, []event{{"back up", "", 0}, {"good commit", "", 0}, {"finish rollout", "", 0}, {restoreWorkspace, "", 2}, {"resume", "", 0}},
		},
		"a later backup is restored after an earlier one": {
			scenario{}, []event{{"back up", "", 0}, {"back up", "", 0}, {restoreSnapshot, "", 2}, {restoreInPlace, "", 3}},
		},
		"a restore prunes a newer Bundle": {
			scenario{}, []event{{"back up", "", 0}, {"rename", "", 0}, {"finish rollout", "", 0}, {restoreInPlace, "", 1}, {"wait", "", 99}},
		},
		"the ClusterGroup is missing during a handover": {
			scenario{twoClusters: true}, []event{{"move", "", 42}, {"group", "", 13}, {"wait", "", 60}},
		},
		"the ClusterGroup is missing before a rename": {
			scenario{twoClusters: true}, []event{{"group", "", 0}, {"rename", "", 0}, {"wait", "", 60}},
		},
		"the ClusterGroup is missing during a handover and a restore": {
			scenario{twoClusters: true}, []event{
				{"group", "", 18}, {"move", "", 53}, {"good commit", "", 60}, {"back up", "", 73}, {"restore objects", "", 56}, {"settle", "", 91},
			},
		},
		"a folder moves again during a handover": {
			scenario{approval: true}, []event{{"rename", "", 68}, {"wait", "", 75}, {"move", "", 25}},
		},
		"a restore from before a newcomer passed its gate": {
			scenario{approval: true, twoClusters: true}, []event{
				{"good commit", "", 61}, {"target", "prod", 2}, {"settle", "", 71}, {"heal", "", 20}, {"approve", "", 45}, {"back up", "", 81},
				{"wait", "", 68}, {"restore objects", "", 47},
			},
		},
		"a failed cluster leaves and returns": {
			scenario{prodSoak: true, twoClusters: true}, []event{
				{"good commit", "", 17}, {"freeze", "canary", 72}, {"finish rollout", "", 60}, {"join or leave", "canary", 46},
			},
		},
		"a report reaches a BundleDeployment that was created again": {
			scenario{}, []event{
				{"break", "canary2", 41}, {"rename", "", 78}, {"wait", "", 87}, {"target", "canary2", 24}, {"reconcile", "", 62},
			},
		},
		"a key rotation follows a restore that has lost a rollback": {
			scenario{encrypted: true, twoClusters: true}, []event{
				{"back up", "", 46}, {"bad commit", "", 27}, {"good commit", "", 71}, {"rollback to", "", 9}, {"agent", "canary", 90},
				{"wait", "", 46}, {"restore objects", "", 91}, {"rotate key", "", 57},
			},
		},
		"a restore from before a cluster joined": {
			scenario{}, []event{
				{"good commit", "", 12}, {"join or leave", "prod2", 2}, {"back up", "", 1}, {"heal", "", 48}, {"finish rollout", "", 23},
				{"restore snapshot", "", 88}, {"bad commit", "", 63},
			},
		},
		"a restore from before a cluster joined, and a pause": {
			scenario{prodSoak: true, twoClusters: true}, []event{
				{"group", "", 70}, {"finish rollout", "", 5}, {"bad commit", "", 85}, {"heal", "", 43}, {"back up", "", 27},
				{"change partition", "prod", 90}, {"wait", "", 11}, {"restore snapshot", "", 38}, {"pause bundle", "", 74},
				{"agent", "prod", 72},
			},
		},
		"the cache lacks a BundleDeployment during a handover": {
			scenario{twoClusters: true}, []event{
				{"join or leave", "canary", 20}, {"back up", "", 93}, {"move", "", 56}, {"heal", "", 78}, {"join or leave", "prod", 64},
				{"restore snapshot", "", 40}, {"stale caches", "", 45}, {"wait", "", 23},
			},
		},
		"the version of a rollback fails and is withdrawn": {
			scenario{}, []event{
				{"change partition", "prod2", 19}, {"bad commit", "", 18}, {"good commit", "", 87}, {"wait", "", 78}, {"rollback to", "", 13},
				{"schedule", "prod2", 68}, {"wait", "", 96},
			},
		},
		"a second restore loses a rollback that changed no release": {
			scenario{}, []event{
				{"good commit", "", 9}, {"agent", "canary", 47}, {"back up", "", 73}, {"revert", "", 98}, {"wait", "", 57},
				{"restore snapshot", "", 51}, {"rollback to", "", 16}, {"wait", "", 10}, {"restore objects", "", 97},
			},
		},
		"a restore loses a report, and the version is withdrawn": {
			scenario{}, []event{
				{"bad commit", "", 78}, {"bad commit", "", 75}, {"back up", "", 68}, {"back up", "", 62}, {"rename", "", 70},
				{"revert", "", 13}, {"back up", "", 88}, {"finish rollout", "", 35}, {"offline", "canary2", 65}, {"restore snapshot", "", 98},
				{"finish rollout", "", 82},
			},
		},
		"a backup has an undo that the hub had not counted": {
			scenario{autoRollback: true}, []event{
				{"bad commit", "", 92}, {"wait", "", 80}, {"undo", "", 22}, {"back up", "", 59}, {"bad commit", "", 34}, {"wait", "", 47},
				{"restore objects", "", 37},
			},
		},
		"a restore reports a paused dependency that was uninstalled": {
			scenario{dependent: true, twoClusters: true}, []event{
				{"pause bundle", "", 6}, {"back up", "", 5}, {"heal", "", 68}, {"target", "canary", 66}, {"wait", "", 8}, {"restore snapshot", "", 64},
			},
		},
		"the version that ends a hold is withdrawn before the cluster applies it": {
			scenario{}, []event{
				{"back up", "", 41}, {"good commit", "", 6}, {"finish rollout", "", 93}, {"bad commit", "", 58}, {"restore objects", "", 18},
				{"change partition", "prod2", 54}, {"schedule", "prod2", 43}, {"wait", "", 78},
			},
		},
		"a restore has lost the version before the one that fails": {
			scenario{autoRollback: true}, []event{
				{"back up", "", 0}, {"good commit", "", 0}, {"finish rollout", "", 0}, {restoreInPlace, "", 17}, {"bad commit", "", 0}, {"wait", "", 90},
			},
		},
		"the only canary is paused": {
			scenario{twoClusters: true}, []event{{"pause cluster", "canary", 0}, {"good commit", "", 0}, {"wait", "", 90}},
		},
		"a canary has not applied the version that fails": {
			scenario{}, []event{
				{"bad commit", "", 0}, {"wait", "", 30}, {"freeze", "prod2", 0}, {"change partition", "prod2", 0}, {"wait", "", 30},
			},
		},
		"a rename follows a rollback": {
			scenario{autoRollback: true, approval: true}, []event{{"bad commit", "", 0}, {"wait", "", 90}, {"rename", "", 0}, {"wait", "", 90}},
		},
		"a dependency is renamed while its ClusterGroup is missing, and restored": {
			scenario{dependent: true, approval: true, twoClusters: true}, []event{
				{"group", "", 0}, {"rename", "", 0}, {"back up", "", 0}, {"heal", "", 0}, {"approve", "", 0}, {"wait", "", 86}, {restoreWorkspace, "", 0},
				{"wait", "", 26}, {"heal", "", 0}, {"freeze", "prod", 0}, {"wait", "", 85}, {"target", "prod", 0}, {"wait", "", 45},
			},
		},
		"a failed version is pending when labels are restored": {
			scenario{}, []event{
				{"back up", "", 93}, {"change partition", "prod2", 90}, {"rename", "", 60}, {"bad commit", "", 2},
				{"pause cluster", "prod2", 51}, {"wait", "", 77}, {"restore in place", "", 26},
			},
		},
		"a failed version is pending during a forced sync": {
			scenario{}, []event{
				{"bad commit", "", 55}, {"move", "", 24}, {"bad commit", "", 56}, {"pause cluster", "canary", 2},
				{"finish rollout", "", 81}, {"finish rollout", "", 44}, {"force sync", "", 49},
			},
		},
		"limits apply to a cluster whose BundleDeployment was lost": {
			scenario{limited: true}, []event{
				{"good commit", "", 14}, {"wait", "", 55}, {"pause workspace", "", 66}, {"back up", "", 17},
				{"restore workspace", "", 26}, {"rollback", "", 48}, {"switch branch", "", 15}, {"crash loop", "canary", 68},
				{"join or leave", "prod2", 54},
			},
		},
		"a forced sync of encrypted values is staged before a gate closes": {
			scenario{encrypted: true, twoClusters: true}, []event{
				{"pause cluster", "prod", 16}, {"force sync", "", 81}, {"bad commit", "", 86},
			},
		},
		"a successor gains a cluster when the workspace is resumed": {
			scenario{twoClusters: true}, []event{
				{"move", "", 30}, {"pause workspace", "", 95}, {"target", "prod", 33}, {"wait", "", 12},
			},
		},
		"a restored status is about a BundleDeployment that was deleted": {
			scenario{encrypted: true, twoClusters: true}, []event{
				{"back up", "", 69}, {"rotate key", "", 99}, {"wait", "", 65}, {"offline", "prod", 11},
				{"edit group", "", 78}, {"finish rollout", "", 67}, {"heal", "", 26}, {"pause workspace", "", 53},
				{"good commit", "", 53}, {"agent", "prod", 70}, {"restore snapshot", "", 77},
			},
		},
		"a second restore brings back a removal": {
			scenario{}, []event{
				{"back up", "", 54}, {"target", "canary", 24}, {"settle", "", 57}, {"back up", "", 48},
				{"heal", "", 68}, {"crash loop", "prod", 88}, {"restore snapshot", "", 70}, {"finish rollout", "", 70},
				{"back up", "", 81}, {"restore snapshot", "", 76}, {"crash loop", "prod2", 94},
			},
		},
		"another version has the number of a held cluster's revision": {
			scenario{autoRollback: true, prodSoak: true}, []event{
				{"back up", "", 34}, {"good commit", "", 0}, {"wait", "", 96}, {"bad commit", "", 99},
				{"restore in place", "", 80}, {"pause workspace", "", 46}, {"switch branch", "", 47}, {"revert", "", 94},
			},
		},
		"a forced sync waits for a hold": {
			scenario{twoClusters: true}, []event{
				{"back up", "", 12}, {"good commit", "", 66}, {"wait", "", 52}, {restoreInPlace, "", 98}, {"force sync", "", 22}, {"good commit", "", 41},
			},
		},
		"a pinned revision is restored": {
			scenario{pinned: true}, []event{{"back up", "", 0}, {"good commit", "", 0}, {"finish rollout", "", 0}, {restoreSnapshot, "", 2}},
		},
		"labels are restored in place": {
			scenario{}, []event{
				{"target", "prod", 0}, {"wait", "", 9}, {"back up", "", 0}, {"target", "prod", 0}, {"wait", "", 9}, {restoreInPlace, "", 2}, {"wait", "", 9},
			},
		},
		"a removal follows a pending version from a restored ClusterGroup": {
			scenario{twoClusters: true}, []event{
				{"pause workspace", "", 59}, {"back up", "", 56}, {"bad commit", "", 76}, {"pause workspace", "", 38}, {"edit group", "", 5},
				{"wait", "", 25}, {restoreSnapshot, "", 98}, {"schedule", "canary", 62}, {"bad commit", "", 26}, {"wait", "", 35},
				{restoreInPlace, "", 87}, {"target", "canary", 39}, {"settle", "", 68},
			},
		},
		"a removal follows a revert with a restored ClusterGroup": {
			scenario{}, []event{
				{"edit group", "", 44}, {"bad commit", "", 21}, {"good commit", "", 27}, {"back up", "", 77}, {"finish rollout", "", 58},
				{"heal", "", 26}, {"rollback", "", 4}, {"wait", "", 93}, {restoreObjects, "", 17}, {"wait", "", 84}, {"revert", "", 61},
				{"target", "canary2", 35}, {"settle", "", 98},
			},
		},
		"a dependency that was rolled back moves while a cluster is paused": {
			scenario{dependent: true, twoClusters: true}, []event{
				{"good commit", "", 87}, {"pause cluster", "prod", 27}, {"rollback to", "", 88}, {"move", "", 31}, {"wait", "", 42},
			},
		},
		"a bundle is renamed before an offline agent has received the hub's answer": {
			scenario{twoClusters: true, week: true}, []event{
				{"twenty commits", "canary", 18}, {"agent", "canary", 13}, {"offline", "canary", 98}, {"settle", "", 74}, {"rename", "", 0},
			},
		},
		"a commit arrives before an offline agent has received the hub's answer": {
			scenario{twoClusters: true, week: true}, []event{
				{"twenty commits", "canary", 18}, {"agent", "canary", 13}, {"offline", "canary", 98}, {"settle", "", 74}, {"good commit", "", 0},
			},
		},
		"a dependency is rolled back after its history has dropped the synced revision": {
			scenario{dependent: true, weekAfterRestore: true}, []event{
				{"end restore", "", 0}, {"good commit", "", 52}, {"apply source", "", 73}, {"twenty commits", "canary", 79},
				{"pause cluster", "canary2", 52}, {"finish rollout", "", 22}, {"rollback", "", 1},
			},
		},
		"a cluster that has rejoined with its release counts toward maxUnavailable": {
			scenario{limited: true, week: true}, []event{
				{"offline", "prod", 76}, {"rejoin", "prod", 34}, {"twenty commits", "prod2", 62}, {"recreate source", "", 75}, {"heal", "", 35},
				{"revert", "", 45},
			},
		},
		"a held cluster has missed the deadline": {
			scenario{}, []event{
				{"freeze", "canary", 66}, {"pause bundle", "", 19}, {"offline", "canary", 27}, {"back up", "", 33}, {"good commit", "", 61},
				{"offline", "canary", 77}, {"pause bundle", "", 27}, {restoreWorkspace, "", 95}, {"wait", "", 70},
			},
		},
		"a restore brings back a rollback": {
			scenario{twoClusters: true}, []event{
				{"good commit", "", 50}, {"rollback to", "", 50}, {"back up", "", 78}, {"schedule", "canary", 46}, {"target", "canary", 22},
				{"settle", "", 21}, {"restore snapshot", "", 1},
			},
		},
		"a cluster joins after a restore in place has kept the new version of a dependent": {
			scenario{dependent: true}, []event{
				{"join or leave", "canary2", 28}, {"good commit", "", 57}, {"rollback", "", 82}, {"rename", "", 10}, {"freeze", "canary", 75},
				{"freeze", "canary", 52}, {"lose link", "prod", 41}, {"good commit", "", 54}, {"back up", "", 53}, {"crash loop", "prod", 67},
				{restoreInPlace, "", 39}, {"rollback", "", 95},
			},
		},
		"a restore loses the record of a first version that fails on the canary": {
			scenario{onlyOrder: true}, []event{{"back up", "", 29}, {"bad commit", "", 70}, {"move", "", 80}, {restoreInPlace, "", 59}},
		},
		"a restore loses the record of a failing first version, and returns a canary to production": {
			scenario{onlyOrder: true},
			[]event{{"back up", "", 29}, {"bad commit", "", 70}, {"change partition", "prod2", 76}, {"move", "", 80}, {restoreInPlace, "", 59}},
		},
		"a GitRepo is recreated while its broken canary is paused": {
			scenario{onlyOrder: true, twoClusters: true, week: true},
			[]event{{"bad commit", "", 0}, {"wait", "", 9}, {"pause cluster", "canary", 0}, {"recreate source", "", 0}, {"wait", "", 9}},
		},
		"a sync is forced after a GitRepo was recreated with its broken canary paused": {
			scenario{onlyOrder: true, twoClusters: true, week: true}, []event{
				{"bad commit", "", 0}, {"wait", "", 9}, {"pause cluster", "canary", 0}, {"recreate source", "", 0}, {"force sync", "", 0}, {"wait", "", 9},
			},
		},
		"a paused cluster crashes once after its GitRepo was recreated": {
			scenario{twoClusters: true, week: true}, []event{
				{"pause cluster", "prod", 0}, {"recreate source", "", 0}, {"offline", "canary", 0}, {"lose link", "canary", 0}, {"crash once", "prod", 0},
			},
		},
		"a paused cluster rejoins after its GitRepo was recreated": {
			scenario{onlyOrder: true, twoClusters: true, week: true},
			[]event{{"pause cluster", "prod", 0}, {"recreate source", "", 0}, {"rejoin", "prod", 0}},
		},
		"a canary crashes once before the last cluster is noticed as offline": {
			scenario{onlyOrder: true, large: true, week: true}, []event{{"lose link", "prod", 81}, {"recreate source", "", 2}, {"crash once", "canary", 68}},
		},
		"a rollback to a version that was never good withdraws the rejected one": {
			scenario{}, []event{
				{"bad commit", "", 88}, {"good commit", "", 20}, {"good commit", "", 8}, {"schedule", "prod2", 67}, {"wait", "", 47}, {"rollback to", "", 81},
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			if found := runModel(t, test.scenario, test.events).found; found != nil {
				t.Error(found.message)
			}
		})
	}
}
