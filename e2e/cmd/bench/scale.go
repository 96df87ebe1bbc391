package main

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"runtime/debug"
	"slices"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/urfave/cli/v2"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/klog/v2"

	"github.com/rancher/fleet/e2e/bench"
	"github.com/rancher/fleet/e2e/bench/scale"
	"github.com/rancher/fleet/e2e/cmd/internal/commandline"
)

const (
	scaleName        = "scale"
	overloadName     = "overload"
	realisticName    = "realistic"
	realisticBundles = 30
	// overloadDeployments is more than the 16,384 writes that the controller remembers.
	overloadDeployments = 17_000
	// Above largeHub clusters, the defaults are the settings that the sizing guide advises.
	largeHub              = 5000
	largeHubHeartbeat     = 3 * time.Minute
	largeHubCheckin       = time.Hour
	largeHubWatchCheck    = 4 * time.Minute
	largeHubWorkspaceSize = 1000
)

func scaleCommand() *cli.Command {
	return &cli.Command{
		Name:  scaleName,
		Usage: "Measure a hub whose simulated agents join, deploy, update, and reconnect after restarts",
		Flags: commonFlags(scaleName,
			&cli.IntSliceFlag{Name: "n", Usage: "numbers of clusters, comma-separated", Value: cli.NewIntSlice(1000)},
			&cli.IntFlag{Name: "b", Usage: "number of bundles", Value: 5},
			&cli.IntFlag{Name: "concurrency", Usage: "agents that register at a time", Value: 100},
			&cli.BoolFlag{Name: "gateway", Usage: "connect the agents through the gateway, and restart it too"},
			&cli.StringFlag{Name: "restarts", Usage: "sizes at which the servers are restarted: all, largest or none", Value: "all"},
			&cli.DurationFlag{Name: "rest", Usage: "how long to observe the idle hub", Value: time.Minute},
			&cli.DurationFlag{Name: "heartbeat", Usage: "interval of the agents' heartbeats", Value: time.Minute, DefaultText: "1m, and 3m above 5,000 clusters"},
			&cli.DurationFlag{Name: "checkin", Usage: "interval of the agents' check-ins", DefaultText: "15m, and 1h above 5,000 clusters"},
			&cli.DurationFlag{Name: "watch-check", Usage: "the chart value gateway.watchCheckInterval", DefaultText: "the chart's, and 4m above 5,000 clusters"},
			&cli.UintFlag{Name: "workspace-size", Usage: "clusters in each workspace", DefaultText: "all, and 1,000 above 5,000 clusters"},
			&cli.BoolFlag{Name: overloadName, Usage: "deploy 17,000 BundleDeployments through the gateway, and limit the API server's CPU; needs root"},
			&cli.Float64Flag{Name: "apiserver-cores", Usage: "the API server's CPU limit with --overload", Value: 0.35},
			&cli.BoolFlag{Name: realisticName, Usage: "deploy 30 generated charts from GitRepos, commit to all, and let a tenth of the clusters flap; needs git"},
			&cli.DurationFlag{Name: "flap", Usage: "how long clusters flap with --realistic", Value: 10 * time.Minute},
			&cli.BoolFlag{Name: "profile", Usage: "write each phase's CPU and heap profiles to " + scale.ProfileDir},
		),
		Before: prepareScale,
		Action: action(runScale, "n", "b", "concurrency"),
	}
}

func prepareScale(c *cli.Context) error {
	switch {
	case !slices.Contains([]string{"all", "largest", "none"}, c.String("restarts")):
		return commandline.Refusal(c, "--restarts must be all, largest or none")
	case c.Duration("heartbeat") < time.Second:
		return commandline.Refusal(c, "--heartbeat must be at least 1s")
	case c.IsSet("watch-check") && !usesGateway(c):
		return commandline.Refusal(c, "--watch-check needs --gateway")
	case c.IsSet("watch-check") && (c.Duration("watch-check") < 74*time.Second || c.Duration("watch-check") > 10*time.Minute):
		return commandline.Refusal(c, "--watch-check must be from 74s to 10m")
	case c.Bool(realisticName) && slices.ContainsFunc([]string{overloadName, "workspace-size", "restarts", "rest"}, c.IsSet):
		return commandline.Refusal(c, "--realistic has its own phases and one workspace; remove --overload, --workspace-size, --restarts and --rest")
	case c.IsSet("flap") && !c.Bool(realisticName):
		return commandline.Refusal(c, "--flap needs --realistic")
	case c.Duration("flap") < time.Second:
		return commandline.Refusal(c, "--flap must be at least 1s")
	case c.Int("runs") > 1:
		return commandline.Refusal(c, "scale measures each size once; remove --runs")
	case c.IsSet("apiserver-cores") && !c.Bool(overloadName):
		return commandline.Refusal(c, "--apiserver-cores needs --overload")
	case c.Float64("apiserver-cores") < 0.01:
		return commandline.Refusal(c, "--apiserver-cores must be at least 0.01")
	case c.Bool(overloadName) && os.Geteuid() != 0:
		return commandline.Refusal(c, "--overload creates a cgroup; run it as root")
	}
	return buildForProfile(c)
}

// hostManyAgents adjusts the settings that all simulated agents share.
func hostManyAgents() {
	logrus.SetLevel(logrus.ErrorLevel)
	klog.SetSlogLogger(slog.New(slog.DiscardHandler))
	// The default handlers limit the rate of errors in a process, which would spread the agents' retries.
	utilruntime.ErrorHandlers = nil
	// A GOGC that is meant for the compiler would multiply gigabytes.
	debug.SetGCPercent(100)
}

// runScale also saves the finished phases of a run that fails, because a large one is expensive to repeat.
func runScale(c *cli.Context, place *place) error {
	hostManyAgents()
	// The lab's etcd inherits this. The default is 2 GiB.
	if err := os.Setenv("ETCD_QUOTA_BACKEND_BYTES", fmt.Sprint(int64(8<<30))); err != nil {
		return err
	}
	runs, err := measureSizes(c, place)
	if len(runs[0]) == 0 {
		return err
	}
	if c.Bool(realisticName) {
		return errors.Join(err, save(c, place, realisticName, func(head bench.Head, subject int) scale.RealisticReport {
			return scale.RealisticReport{Head: head, Runs: runs[subject]}
		}))
	}
	name := scaleName
	if c.Bool(overloadName) {
		name = overloadName
	}
	return errors.Join(err, save(c, place, name, func(head bench.Head, subject int) scale.Report {
		return scale.Report{Head: head, Runs: runs[subject]}
	}))
}

func measureSizes(c *cli.Context, place *place) ([][]scale.Run, error) {
	sizes := slices.Compact(slices.Sorted(slices.Values(c.IntSlice("n"))))
	runs := make([][]scale.Run, len(place.subjects))
	for _, n := range sizes {
		for i, s := range place.subjects {
			fmt.Printf("== %d agents, commit %s\n", n, s.machine.Commit)
			run, err := scale.Measure(c.Context, scaleOptions(c, place.hubOptions(c, s), n))
			if len(run.Phases) > 0 {
				runs[i] = append(runs[i], run)
			}
			if err != nil {
				return runs, err
			}
		}
	}
	return runs, nil
}

func usesGateway(c *cli.Context) bool { return c.Bool("gateway") || c.Bool(overloadName) }

func scaleOptions(c *cli.Context, hub bench.HubOptions, n int) scale.Options {
	hub.Gateway = usesGateway(c)
	hub.WatchCheck = c.Duration("watch-check")
	if n > largeHub && hub.Gateway && !c.IsSet("watch-check") {
		hub.WatchCheck = largeHubWatchCheck
	}
	isLargest := n == slices.Max(c.IntSlice("n"))
	o := scale.Options{
		Hub: hub, Clusters: n, Bundles: c.Int("b"), Concurrency: c.Int("concurrency"), WorkspaceSize: int(c.Uint("workspace-size")),
		Heartbeat: c.Duration("heartbeat"), Checkin: c.Duration("checkin"), Rest: c.Duration("rest"), Profile: c.Bool("profile"),
		Restart:   c.String("restarts") == "all" || c.String("restarts") == "largest" && isLargest,
		Realistic: c.Bool(realisticName), Flapping: c.Duration("flap"),
	}
	if o.Realistic && !c.IsSet("b") {
		o.Bundles = realisticBundles
	}
	if c.Bool(overloadName) {
		o.APIServerCores = c.Float64("apiserver-cores")
	}
	if c.Bool(overloadName) && !c.IsSet("b") {
		o.Bundles = (overloadDeployments + n - 1) / n
	}
	if n > largeHub && !c.IsSet("heartbeat") {
		o.Heartbeat = largeHubHeartbeat
	}
	if n > largeHub && !c.IsSet("checkin") {
		o.Checkin = largeHubCheckin
	}
	if n > largeHub && !c.IsSet("workspace-size") && !o.Realistic {
		o.WorkspaceSize = largeHubWorkspaceSize
	}
	return o
}
