package scale

import (
	"slices"

	"github.com/rancher/fleet/e2e/bench"
)

// Work is how far the hub's counters have advanced in some seconds.
type Work struct {
	bench.Counters
	Seconds float64 `json:"seconds"`
	// ControllerRestarted means that ControllerKiB is unknown, because the new process counts from zero.
	ControllerRestarted bool `json:"controllerRestarted,omitempty"`
}

// netWork subtracts the idle load from the work of a phase. It is zero unless both were counted.
func (r Run) netWork(phase string) bench.Counters {
	work, idle := r.Phases[phase].Work, r.Phases[Idle].Work
	if work == nil || idle == nil {
		return bench.Counters{}
	}
	idlePeriods := work.Seconds / idle.Seconds
	if phase == Join {
		idlePeriods /= 2 // on average, half of the agents have joined
	}
	net := work.Minus(idlePeriods, idle.Counters)
	if !r.knowsControllerAllocations(phase) {
		net.ControllerKiB = 0
	}
	return net
}

// knowsControllerAllocations needs the work of the phase and of the phase Idle.
func (r Run) knowsControllerAllocations(phase string) bool {
	return !r.Phases[phase].Work.ControllerRestarted && !r.Phases[Idle].Work.ControllerRestarted
}

// workFigures are the requests and allocations for one unit of a phase's work.
func (r Run) workFigures(phase string) []figure {
	idle := r.Phases[Idle].Work
	if idle == nil || r.Phases[phase].Work == nil {
		return nil
	}
	work, clusters := r.netWork(phase), float64(r.Clusters)
	per := func(unit string, count float64) []figure {
		figures := []figure{
			{"requests per " + unit, work.Requests / count, nil},
			{"API server allocations per " + unit + ", KiB", work.APIServerKiB / count, nil},
		}
		if r.knowsControllerAllocations(phase) {
			figures = append(figures, figure{"controller allocations per " + unit + ", KiB", work.ControllerKiB / count, nil})
		}
		// An overloaded hub can still be busy in the phase Idle, so that too much is subtracted.
		return slices.DeleteFunc(figures, func(f figure) bool { return f.value < 0 })
	}
	switch phase {
	case Join:
		return per("join", clusters)
	case Deploy:
		return per("BundleDeployment", r.deployments())
	case Update:
		return per(updatedDeployment, clusters)
	case Idle:
		work = idle.Counters
		figures := per(idleClusterMinute, clusters*idle.Seconds/60)
		figures[0].budget = r.idleRequestsBudget()
		return figures
	case Relabel:
		if !r.knowsControllerAllocations(phase) {
			return nil
		}
		return []figure{{"controller allocations per unused label, KiB", max(work.ControllerKiB, 0) / relabels, nil}}
	case Relist:
		return []figure{{"API server allocations per reconnection, KiB", r.reconnectionKiB(), nil}}
	}
	return nil
}

// relists is the number of agents that take part in a round of the phase Relist.
func (r Run) relists() int { return min(r.Clusters, relistingAgents) }

// reconnectionKiB subtracts the lowest idle load that was measured. A longer phase may include the API server's periodic check of
// its cache, which the median round does not.
func (r Run) reconnectionKiB() float64 {
	round := r.Phases[Relist].Work
	var idleRates []float64
	for _, phase := range []string{Idle, Relabel} {
		if work := r.Phases[phase].Work; work != nil {
			idleRates = append(idleRates, work.APIServerKiB/work.Seconds)
		}
	}
	if round == nil || len(idleRates) == 0 {
		return 0
	}
	return (round.APIServerKiB - round.Seconds*slices.Min(idleRates)) / float64(r.relists())
}
