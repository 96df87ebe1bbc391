package bench

import (
	"fmt"
	"io"
)

// Budget is what a figure has to reach. No test fails over it: a figure depends on the machine.
type Budget struct {
	Value float64
	// AtLeast says that more is better.
	AtLeast bool
}

// String is the budget for people.
func (b Budget) String() string {
	if b.AtLeast {
		return "at least " + Number(b.Value)
	}
	return "at most " + Number(b.Value)
}

// Verdict compares the median with the budget.
func (b Budget) Verdict(s Spread) string {
	over := s.Median - b.Value
	if b.AtLeast {
		over = -over
	}
	switch {
	case over <= 0:
		return "met"
	case b.Value == 0:
		return "missed"
	}
	return fmt.Sprintf("missed by %.0f %%", 100*over/b.Value)
}

// AtMost returns an upper limit.
func AtMost(value float64) *Budget { return &Budget{Value: value} }

// Measure is one row of a BudgetTable. Its Budget is optional.
type Measure[R any] struct {
	Name   string
	Of     func(R) float64
	Budget *Budget
}

// BudgetTable prints the median of each measure over the runs, and whether it meets its budget.
func BudgetTable[R any](out io.Writer, title string, runs []R, measures []Measure[R]) {
	Table(out, title, "figure", fmt.Sprintf("%d runs", len(runs)), "budget", "verdict")
	for _, measure := range measures {
		values := make([]float64, len(runs))
		for i, run := range runs {
			values[i] = measure.Of(run)
		}
		spread, budget, verdict := SpreadOf(values), "", ""
		if measure.Budget != nil {
			budget, verdict = measure.Budget.String(), measure.Budget.Verdict(spread)
		}
		Row(out, measure.Name, spread.Text(len(runs)), budget, verdict)
	}
}
