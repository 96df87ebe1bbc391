package main

import (
	"fmt"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/rancher/fleet/e2e/bench"
	"github.com/rancher/fleet/e2e/bench/fanout"
	"github.com/rancher/fleet/e2e/cmd/internal/commandline"
)

const fanoutName = "fanout"

func fanoutCommand() *cli.Command {
	return &cli.Command{
		Name:  fanoutName,
		Usage: "Measure how fast the hub creates BundleDeployments",
		Flags: commonFlags(fanoutName,
			&cli.IntSliceFlag{Name: "n", Usage: "numbers of clusters, comma-separated", Value: cli.NewIntSlice(50)},
			&cli.IntFlag{Name: "b", Usage: "number of bundles", Value: 20},
		),
		Action: runFanout,
	}
}

func runFanout(c *cli.Context) error {
	if c.NArg() > 0 {
		return commandline.Refusal(c, fmt.Sprintf("%q is not expected: fanout takes flags only; see scripts/bench fanout --help", c.Args().First()))
	}
	for _, n := range append([]int{c.Int("b"), c.Int("runs")}, c.IntSlice("n")...) {
		if n < 1 {
			return commandline.Refusal(c, "-n, -b and --runs must be at least 1; see scripts/bench fanout --help")
		}
	}
	place, err := prepare(c)
	if err != nil {
		return err
	}
	defer place.remove()
	return runWithoutAgents(c, place)
}

func runWithoutAgents(c *cli.Context, place *place) error {
	cells, bundles := make([][]fanout.Cell, len(place.subjects)), c.Int("b")
	for _, n := range c.IntSlice("n") {
		runs, err := repeat(c, place, fmt.Sprintf("%d bundles to %d clusters", bundles, n), func(hub bench.HubOptions) (fanout.Run, error) {
			run, err := fanout.Measure(c.Context, fanout.Options{Hub: hub, Clusters: n, Bundles: bundles})
			if err == nil {
				run.Print(os.Stdout)
			}
			return run, err
		})
		if err != nil {
			return err
		}
		for subject := range runs {
			cells[subject] = append(cells[subject], fanout.NewCell(n, bundles, runs[subject]))
		}
	}
	return save(c, place, fanoutName, func(head bench.Head, subject int) fanout.Report {
		return fanout.Report{Head: head, Cells: cells[subject]}
	})
}
