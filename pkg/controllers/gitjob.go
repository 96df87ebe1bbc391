package controllers

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/client-go/kubernetes"
	"k8s.io/utils/clock"

	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/controllers/source/gitrepo"
	"github.com/rancher/fleet/pkg/controllers/source/helmop"
	"github.com/rancher/fleet/pkg/kube"
	"github.com/rancher/fleet/pkg/kube/clientfactory"
	"github.com/rancher/fleet/pkg/kube/leaseguard"
	"github.com/rancher/fleet/pkg/kube/process"
	"github.com/rancher/fleet/pkg/rollout/checkpoint"
	"github.com/rancher/fleet/pkg/source/git"
	"github.com/rancher/fleet/pkg/status/statusmetrics"
)

// GitJobOptions configure the process that reads Git and Helm repositories. It is separate from the hub's controller so
// that a bad repository cannot stop registration or delivery.
type GitJobOptions struct {
	// Options are shared with the controller. Those about agents, tokens and bootstrapping have no effect here.
	Options
	DisableGitOps, DisableHelmOps bool
	// WebhookAddress is where webhooks are received; "0" turns that off.
	WebhookAddress string
	Git            *git.Client
	// SyncTimeout limits building the Bundles of one commit, and storing them.
	SyncTimeout               time.Duration
	InsecureSkipHostKeyChecks bool
	DisableOCIStorage         bool
}

// RunGitJob runs the GitRepo and HelmOp controllers while this process is the leader. It returns as Run does.
func RunGitJob(ctx context.Context, o GitJobOptions) error {
	o.Clock, o.Registry = clock.RealClock{}, process.NewRegistry()
	clients, err := kubernetes.NewForConfig(o.Config)
	if err != nil {
		return fmt.Errorf("clients: %w", err)
	}
	var leads, started atomic.Bool
	defer export(o.Registry, leaderMetrics(o.Options, "gitjob", &started))()
	defer serve(ctx, o.Options, &leads, &started)()
	if !awaitCRDs(ctx, clients, gitJobFields) {
		return nil
	}
	leads.Store(true) // not Ready until webhooks are received
	if err := serveWebhooks(ctx, o); err != nil {
		return err
	}
	leads.Store(false)
	o.Election.Guard = &leaseguard.Guard{}
	return process.Lead(ctx, clients, o.Election, func(ctx context.Context) error {
		leads.Store(true)
		hub, err := clientfactory.NewHub(ctx, o.leaderConfig(), clientfactory.HubOptions{
			SystemNamespace: o.Names.System, KindWorkers: o.goroutines("GitRepo"), Shard: o.Shard, OnlyCountsDeployments: true,
		})
		if err != nil {
			return err
		}
		go reportSlowStart(ctx, hub.Clients, o.Election, &started, slowStart)
		return runControllers(ctx, newGitJobDependencies(ctx, hub, o), &started, "All controllers are running")
	})
}

func newGitJobDependencies(ctx context.Context, hub *clientfactory.Hub, o GitJobOptions) *dependencies {
	events := process.NewRecorder(ctx, hub.Clients, process.EventOptions{Component: "fleet-gitops", PerSecond: eventRate, Burst: eventBurst})
	store := checkpoint.NewStore(checkpoint.Deps{Leases: hub.Coordination.Lease(), Namespace: o.Names.System, Clock: o.Clock})
	hub.RestoreGuard.IsPaused = store.IsPaused
	return &dependencies{Hub: hub, GitJobOptions: o, role: inGitJob, events: events, checkpoint: store}
}

func registerGitRepo(ctx context.Context, d *dependencies) (worker, error) {
	if d.DisableGitOps {
		return nil, nil
	}
	gitrepo.Register(ctx, gitrepo.Deps{
		GitRepos: d.Fleet.GitRepo(), Bundles: d.Fleet.Bundle(), Deployments: d.Fleet.BundleDeployment(), Policies: d.Fleet.Policy(),
		Revisions: d.Fleet.BundleRevision(), Contents: d.Fleet.Content(),
		Restrictions: d.Fleet.GitRepoRestriction(), ImageScans: d.Fleet.ImageScan(), Secrets: d.Core.Secret(), ConfigMaps: d.Core.ConfigMap(),
		CRD: kube.DefinitionOf(d.Dynamic, names.GitRepoCRD), Events: d.events, Registry: d.objectRegistry(), Git: d.Git, Shard: d.Shard, SystemNamespace: d.Names.System,
		Leases: d.Coordination.Lease(), Workers: d.workersOf("GitRepo"), SyncTimeout: d.SyncTimeout, InsecureSkipHostKeyChecks: d.InsecureSkipHostKeyChecks, DisableOCIStorage: d.DisableOCIStorage,
	})
	d.Registry.MustRegister(gitrepo.Totals(statusmetrics.Owned(d.Fleet.GitRepo().Cache(), d.Shard.Owns))...)
	return nil, nil
}

func registerHelmOp(ctx context.Context, d *dependencies) (worker, error) {
	if d.DisableHelmOps {
		return nil, nil
	}
	helmop.Register(ctx, helmop.Deps{
		HelmOps: d.Fleet.HelmOp(), Bundles: d.Fleet.Bundle(), BundleDeployments: d.Fleet.BundleDeployment(), Policies: d.Fleet.Policy(),
		Secrets: d.Core.Secret(), Events: d.events, Shard: d.Shard, CRD: kube.DefinitionOf(d.Dynamic, helmop.CRDName),
		ConfigMaps: d.Core.ConfigMap(), Leases: d.Coordination.Lease(), SystemNamespace: d.Names.System,
	})
	owned := statusmetrics.Owned(d.Fleet.HelmOp().Cache(), d.Shard.Owns)
	d.Registry.MustRegister(statusmetrics.HelmOpTotals(owned)...)
	d.objectRegistry().MustRegister(helmop.NewCollector(owned))
	return nil, nil
}

// objectRegistry returns the registry for metrics that have series for each object.
func (o Options) objectRegistry() *prometheus.Registry {
	if o.DisableObjectMetrics {
		return prometheus.NewRegistry() // not served
	}
	return o.Registry
}

// serveWebhooks runs on every replica, because the Service does not know the leader. It caches only GitRepos.
func serveWebhooks(ctx context.Context, o GitJobOptions) error {
	if o.DisableGitOps || o.WebhookAddress == "0" {
		return nil
	}
	hub, err := clientfactory.NewHub(ctx, o.Config, clientfactory.HubOptions{SystemNamespace: o.Names.System, Workers: 1})
	if err != nil {
		return err
	}
	handler := gitrepo.WebhookHandler(hub.Fleet.GitRepo(), hub.Clients.CoreV1(), o.Names.System, o.Registry)
	if err := hub.Start(ctx); err != nil && ctx.Err() == nil {
		return err
	}
	go process.Serve(ctx, o.WebhookAddress, handler)
	return nil
}
