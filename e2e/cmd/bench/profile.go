package main

import (
	"github.com/urfave/cli/v2"

	"github.com/rancher/fleet/e2e/cmd/internal/commandline"
	"github.com/rancher/fleet/e2e/internal/profiler"
	"github.com/rancher/fleet/e2e/lab"
)

// buildForProfile sets --fleet to a binary with a profiler, if --profile is set.
func buildForProfile(c *cli.Context) error {
	switch {
	case !c.Bool("profile"):
		return nil
	case c.IsSet("fleet") || c.IsSet("baseline"):
		return commandline.Refusal(c, "--profile builds its own binary; remove --fleet and --baseline")
	}
	root, err := lab.FindRoot()
	if err != nil {
		return err
	}
	program, err := profiler.Build(c.Context, root)
	if err != nil {
		return err
	}
	return c.Set("fleet", program)
}
