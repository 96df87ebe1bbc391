package main

import (
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rancher/fleet/e2e/bench"
	"github.com/rancher/fleet/e2e/bench/gitops"
	"github.com/rancher/fleet/e2e/cmd/internal/commandline"
)

const gitName = "git"

func gitCommand() *cli.Command {
	var sizes gitops.Sizes
	return &cli.Command{
		Name:  gitName,
		Usage: "Measure webhook latency, the first sync, a partial change and idle GitRepos",
		Flags: commonFlags(gitName,
			&cli.IntFlag{Name: "pushes", Usage: "pushes to time", Value: 20, Destination: &sizes.Pushes},
			&cli.IntFlag{Name: "bundles", Usage: "bundles in the large repository", Value: 50, Destination: &sizes.Bundles},
			&cli.IntFlag{Name: "clusters", Usage: "clusters that the large repository targets", Value: 50, Destination: &sizes.Clusters},
			&cli.IntFlag{Name: "gitrepos", Usage: "idle GitRepos", Value: 500, Destination: &sizes.GitRepos},
			&cli.IntFlag{Name: "remotes", Usage: "repositories that the idle GitRepos share", Value: 10, Destination: &sizes.Remotes},
			&cli.DurationFlag{Name: "interval", Usage: "their polling interval; four intervals are measured", Value: 15 * time.Second, Destination: &sizes.Interval},
		),
		Action: func(c *cli.Context) error { return runGit(c, sizes) },
	}
}

func runGit(c *cli.Context, s gitops.Sizes) error {
	if c.NArg() > 0 || min(s.Pushes, s.Bundles, s.Clusters, s.GitRepos, s.Remotes, c.Int("runs")) < 1 || s.Interval < time.Second {
		return commandline.Refusal(c, "git takes only flags, with counts of at least 1 and an --interval of at least 1s; see scripts/bench git --help")
	}
	place, err := prepare(c)
	if err != nil {
		return err
	}
	defer place.remove()
	runs, err := repeat(c, place, gitName, func(hub bench.HubOptions) (gitops.Run, error) { return gitops.Measure(c.Context, hub, s) })
	if err != nil {
		return err
	}
	return save(c, place, gitName, func(head bench.Head, subject int) gitops.Report {
		return gitops.Report{Head: head, Sizes: s, Runs: runs[subject]}
	})
}
