package cli

import (
	"context"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rancher/fleet/pkg/hubview"
	"github.com/rancher/fleet/pkg/kube/clientconfig"
	"github.com/rancher/fleet/pkg/version"
)

// warningTimeout limits how long the controller check can delay a command.
const warningTimeout = 3 * time.Second

func newViewClient(c *cli.Context) (*hubview.Client, error) {
	cfg, err := clientconfig.ForUser(c.String(flagKubeconfig), c.String(flagContext), "fleet/"+version.Version)
	if err != nil {
		return nil, err
	}
	if !c.IsSet(flagSystem) {
		return hubview.New(cfg, "")
	}
	return hubview.New(cfg, c.String(flagSystem))
}

// warnIfNoController writes to stderr and never fails the command.
func warnIfNoController(c *cli.Context) {
	client, err := newViewClient(c)
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(c.Context, warningTimeout)
	defer cancel()
	for _, warning := range client.Warnings(ctx, strings.Contains(c.Command.HelpName, "gitrepo")) {
		note(c, "Warning: %s", warning)
	}
}

// loadedView is a view with the hub and workspace that the flags selected.
type loadedView struct {
	*hubview.View
	hub             *hub
	host, workspace string
}

func loadView(c *cli.Context, query func(workspace string) hubview.Query) (v loadedView, err error) {
	if err := checkFlags(c); err != nil {
		return v, err
	}
	if v.hub, err = newHub(c.String(flagKubeconfig), c.String(flagContext)); err != nil {
		return v, err
	}
	client, err := newViewClient(c)
	if err != nil {
		return v, err
	}
	v.host = client.Host
	v.workspace, err = v.hub.listed(c, func(workspace string) (err error) {
		v.View, err = client.Load(c.Context, query(workspace))
		return notServed(err)
	})
	return v, err
}
