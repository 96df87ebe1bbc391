package helmdeployer

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"helm.sh/helm/v3/pkg/chartutil"
	"helm.sh/helm/v3/pkg/release"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/utils/ptr"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/content"
	"github.com/rancher/fleet/pkg/bundle/handoff"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/helmdeployer/fetch"
)

// Job is a bundle to deploy.
type Job struct {
	// Name is the bundle ID: the name of its BundleDeployment.
	Name string
	// UID is that of the BundleDeployment. It tells the bundle from an earlier one of the same name, whose namespaces are not its own.
	// Without it, a bundle counts as the same for as long as its release exists.
	UID string
	// ManifestID and Commit identify the content. They form the version of a generated chart.
	ManifestID, Commit string
	// ManagedBy has the labels that name the bundle's source on each object. It may be nil.
	ManagedBy map[string]string
	// Origin identifies the hub and the Cluster object, if known. It is stored with the release.
	Origin string
	// DeploymentID is stored with the release, so that a restored hub does not deploy it again.
	DeploymentID string
	// AppliedID is the deployment ID of the current release, if known. Older agents did not store it with the release.
	AppliedID string
	// Files are the bundle's resources.
	Files []content.File
	// Chart is needed if the chart is not among the files.
	Chart ChartAccess
	// Options are the bundle's, with the values of its Secret merged in.
	Options fleet.BundleDeploymentOptions
	// Release is the ID of the current release, if known.
	Release string
	// DownstreamResourcesGeneration identifies the data of downstreamResources. An attempt with other data is not resumed.
	DownstreamResourcesGeneration int64
	// TimedOut is set if the caller canceled the last attempt because it took too long. That attempt has failed, and is not resumed.
	TimedOut bool
	// Rollback is set if the hub returns the cluster to this version. It takes existing objects and tolerates some mistakes, because it cannot be changed.
	Rollback bool
	// Replaces names the bundles of which this one may be the renamed successor.
	Replaces []string
	// Force records that the caller deploys although nothing changed. Deploy ignores it.
	Force bool
	// Agent marks the agent's own bundle. It adopts existing objects, is deployed with the agent's permissions, is not
	// waited for, and is never uninstalled.
	Agent bool
	// RefusePruning makes Deploy return ErrWouldPrune instead of starting an upgrade that drops objects.
	RefusePruning bool
	// KeepDropped leaves the objects that the upgrade drops, because they were deployed for a bundle that was deleted with keepResources.
	KeepDropped bool
	// SkipUnchanged makes Deploy create no revision if the deployed one is signed and equals the Job. That is always the
	// case for a release with another Origin.
	SkipUnchanged bool
	// Due marks a pending Job that is about to replace the bundle's running version: it is not staged, paused or held. An install
	// may take over the objects that it drops.
	Due bool
}

// ChartAccess holds the credentials and TLS settings of a chart repository.
type ChartAccess = fetch.Access

// ChartReplacedError means that the repository no longer has the archive with helm.digest.
type ChartReplacedError = fetch.PinError

// Owner identifies a release and its bundle as the hub describes them. A release Secret has the same facts, but anyone who can
// write Secrets in its namespace can forge them, so it never decides which ServiceAccount acts.
type Owner struct {
	// BundleID is the name of the BundleDeployment.
	BundleID string
	// Namespace and Name are the release's. Target, if set, is the namespace that all objects must be in.
	Namespace, Name, Target string
	// ServiceAccount is the one that the bundle names.
	ServiceAccount string
	// Agent marks the agent's own bundle.
	Agent bool
	// ValuesSecrets are the Secrets among helm.valuesFrom, if they are known.
	ValuesSecrets []ValuesSource
}

// OwnerOf returns the owner of a bundle's release.
func OwnerOf(bundleID string, options fleet.BundleDeploymentOptions, agent bool) Owner {
	return Owner{
		BundleID: bundleID, Namespace: handoff.ReleaseNamespace(options), Name: handoff.ReleaseName(bundleID, options), Target: options.TargetNamespace,
		ServiceAccount: options.ServiceAccount, Agent: agent, ValuesSecrets: ValuesSecrets(options),
	}
}

func (j Job) validate() error {
	if j.Name == "" {
		return errors.New("the bundle has no name")
	}
	namespace := handoff.ReleaseNamespace(j.Options)
	if strings.Contains(namespace, "${") || strings.Contains(namespace, "{{") {
		return fmt.Errorf("%.80q is not a valid namespace, because defaultNamespace and namespace are not templates: "+
			"set the field in one target for each namespace", namespace)
	}
	if len(validation.IsDNS1123Label(namespace)) > 0 {
		return fmt.Errorf("%.80q is not a valid namespace: use at most 63 lowercase letters, digits and dashes, with no dash at either end", namespace)
	}
	name := handoff.ReleaseName(j.Name, j.Options)
	if err := chartutil.ValidateReleaseName(name); err != nil {
		return fmt.Errorf("%.80q is not a valid release name (helm.releaseName): %w", name, err)
	}
	return nil
}

func (j Job) helm() fleet.HelmOptions { return ptr.Deref(j.Options.Helm, fleet.HelmOptions{}) }

// Chart annotations that tie a release to its agent and bundle.
const (
	bundleIDAnnotation       = names.BundleIDAnnotation
	agentNamespaceAnnotation = names.AgentNamespaceAnnotation
	// Stored: annotation of Helm release; written by agent; read by agent; since 0.1.0.
	accountAnnotation = names.Prefix + "service-account"
	// Stored: annotation of Helm release; written by agent; read by agent; since 0.1.0.
	keepResourcesAnnotation = names.Prefix + "keep-resources"
	// Stored: annotation of Helm release; written by agent; read by agent; since 0.1.0.
	deleteNamespaceAnnotation = names.Prefix + "delete-namespace"
	commitAnnotation          = fleet.CommitLabel
	// originAnnotation is the UID of the cluster namespace that the release came from.
	// Stored: annotation of Helm release; written by agent; read by agent; since 0.1.0.
	originAnnotation = names.Prefix + "origin"
	// Stored: annotation of Helm release; written by agent; read by agent; since 0.2.0.
	deploymentIDAnnotation = names.Prefix + "deployment-id"
	// chartDigestAnnotation is the helm.digest that the chart was checked against.
	// Stored: annotation of Helm release; written by agent; read by agent; since 0.13.0.
	chartDigestAnnotation = names.Prefix + "chart-digest"
	// defaultNamespaceAnnotation is the default namespace of a limited agent. The releases outlive everything else that has it.
	// Stored: annotation of Helm release; written by agent; read by agent; since 0.13.0.
	defaultNamespaceAnnotation = names.Prefix + "default-namespace"
)

func (j Job) annotations(agent Config) map[string]string {
	all := map[string]string{
		bundleIDAnnotation:       j.Name,
		agentNamespaceAnnotation: agent.Namespace,
		accountAnnotation:        j.Options.ServiceAccount,
		keepResourcesAnnotation:  strconv.FormatBool(j.Options.KeepResources),
		commitAnnotation:         j.Commit,
	}
	if j.Origin != "" {
		all[originAnnotation] = j.Origin
	}
	if j.DeploymentID != "" {
		all[deploymentIDAnnotation] = j.DeploymentID
	}
	if digest := j.helm().Digest; digest != "" {
		all[chartDigestAnnotation] = digest
	}
	if limit := agent.Access.Limit(); limit.IsSet() {
		all[defaultNamespaceAnnotation] = limit.Default
	}
	if j.Options.DeleteNamespace {
		all[deleteNamespaceAnnotation] = "true"
	}
	return all
}

func chartAnnotations(revision *release.Release) map[string]string {
	if revision == nil || revision.Chart == nil || revision.Chart.Metadata == nil {
		return nil
	}
	return revision.Chart.Metadata.Annotations
}
