package bundledeployment

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/bundle/chartref"
	"github.com/rancher/fleet/pkg/bundle/content"
	"github.com/rancher/fleet/pkg/bundle/handoff"
	"github.com/rancher/fleet/pkg/bundle/managedby"
	"github.com/rancher/fleet/pkg/bundle/ocistorage"
	"github.com/rancher/fleet/pkg/bundle/revision"
	"github.com/rancher/fleet/pkg/common/pullsecret"
	"github.com/rancher/fleet/pkg/helmdeployer"
)

// Keys of the Secret with the Helm values of a BundleDeployment.
const (
	keyValues       = "values"
	keyStagedValues = "stagedValues"
)

// loadJob reads everything from the hub that a deployment needs.
func loadJob(ctx context.Context, contents *contentCache, session *connection, bd *fleet.BundleDeployment, valuesKey string) (job helmdeployer.Job, err error) {
	job = helmdeployer.Job{
		Name: bd.Name, UID: string(bd.UID), DeploymentID: bd.Spec.DeploymentID, Commit: bd.Labels[fleet.CommitLabel], Release: bd.Status.Release,
		AppliedID: bd.Status.AppliedDeploymentID, Agent: isAgent(bd, session), DownstreamResourcesGeneration: bd.Spec.DownstreamResourcesGeneration,
	}
	job.Rollback, job.Replaces = goesBack(bd), handoff.Replaces(bd)
	if !job.Agent {
		job.ManagedBy = managedby.Labels(bd)
	}
	job.ManifestID, _, _ = strings.Cut(bd.Spec.DeploymentID, ":")
	if job.Options, err = optionsWithValues(ctx, session, bd, valuesKey); err != nil {
		return job, err
	}
	if bd.Spec.HelmChartOptions != nil {
		job.Chart, err = chartAccess(ctx, session, bd)
	} else {
		job.Files, err = loadFiles(ctx, contents, session, bd, job.ManifestID)
	}
	return job, err
}

// goesBack reports whether a rollback of the Bundle is one for this cluster. It is an upgrade for a cluster that has not reached
// that revision, for example because it was offline or has refused it.
func goesBack(bd *fleet.BundleDeployment) bool {
	source, _ := handoff.SourceOf(bd)
	if source.Rejected == "" || bd.Status.Running == nil {
		return false
	}
	running := revision.Of(bd, bd.Status.Running.DeploymentID, nil)
	return running == 0 || running >= revision.Of(bd, bd.Spec.DeploymentID, nil)
}

// optionsWithValues adds the Helm values, which are in a Secret with the BundleDeployment's name.
func optionsWithValues(ctx context.Context, hub Hub, bd *fleet.BundleDeployment, key string) (fleet.BundleDeploymentOptions, error) {
	options := *bd.Spec.Options.DeepCopy()
	if bd.Spec.ValuesHash == "" {
		return options, nil
	}
	secret, err := hub.Secret(ctx, bd.Namespace, bd.Name)
	if err != nil {
		return options, hubError{fmt.Errorf("Secret %s/%s with the Helm values: %w", bd.Namespace, bd.Name, err)}
	}
	if options.Helm == nil {
		options.Helm = &fleet.HelmOptions{}
	}
	if options.Helm.Values, err = readValues(secret.Data, key, bd.Spec.ValuesHash); err != nil {
		return options, hubError{fmt.Errorf("Secret %s/%s: %w", bd.Namespace, bd.Name, err)}
	}
	return options, nil
}

// readValues verifies and decodes the values. Its errors never quote them.
func readValues(data map[string][]byte, key, hash string) (*fleet.GenericMap, error) {
	if have := fmt.Sprintf("%x", sha256.Sum256(slices.Concat(data[keyValues], data[keyStagedValues]))); have != hash {
		return nil, fmt.Errorf("retrying, hash mismatch between secret and bundledeployment: %s is not %.64s", have, hash)
	}
	if len(data[key]) == 0 {
		return nil, nil
	}
	values := &fleet.GenericMap{}
	if json.Unmarshal(data[key], values) != nil {
		return nil, fmt.Errorf("key %s is not a JSON object", key)
	}
	return values, nil
}

// loadFiles returns the bundle's resources. Missing or empty content is an error, so that it never prunes a release.
func loadFiles(ctx context.Context, contents *contentCache, hub Hub, bd *fleet.BundleDeployment, id string) (files []content.File, err error) {
	var manifest *content.Manifest
	if bd.Spec.OCIContents {
		manifest, err = pullManifest(ctx, hub, bd.Namespace, id)
	} else {
		manifest, err = contents.manifest(ctx, hub, id)
	}
	if err != nil {
		return nil, err
	}
	if files, err = manifest.Files(); err != nil {
		return nil, invalidf("content %s: %w", id, err)
	}
	if helm := bd.Spec.Options.Helm; len(files) == 0 && (helm == nil || helm.Repo == "" && !strings.Contains(helm.Chart, "://")) {
		return nil, invalidf("content %s has no resources: nothing is deployed or removed. Pause or delete the bundle instead", id)
	}
	return files, nil
}

// pullManifest downloads the content from an OCI registry, using the Secret that the hub copied for this cluster.
func pullManifest(ctx context.Context, hub Hub, namespace, id string) (*content.Manifest, error) {
	secret, err := hub.Secret(ctx, namespace, id)
	if err != nil {
		return nil, hubError{fmt.Errorf("spec.ociContents: reading Secret %s/%s: %w", namespace, id, err)}
	}
	registry, err := ocistorage.FromSecret(secret)
	if err != nil {
		return nil, err
	}
	return registry.ForAgent().Pull(ctx, id)
}

// chartAccess reads the credentials of a chart repository from the cluster namespace.
func chartAccess(ctx context.Context, hub Hub, bd *fleet.BundleDeployment) (helmdeployer.ChartAccess, error) {
	o := bd.Spec.HelmChartOptions
	access := helmdeployer.ChartAccess{CABundle: o.CABundle, InsecureSkipTLSVerify: o.InsecureSkipTLSverify}
	if o.SecretName == "" {
		return access, nil
	}
	secret, err := hub.Secret(ctx, bd.Namespace, o.SecretName)
	if err != nil {
		return access, hubError{fmt.Errorf("reading chart credentials from Secret %s/%s: %w", bd.Namespace, o.SecretName, err)}
	}
	// Values that were created from files usually end in a newline.
	access.Username = strings.TrimRight(string(secret.Data[corev1.BasicAuthUsernameKey]), "\r\n")
	access.Password = strings.TrimRight(string(secret.Data[corev1.BasicAuthPasswordKey]), "\r\n")
	if pullsecret.Is(secret.Data) { // an administrator has provided it, because the hub copies only one entry
		entries, err := pullsecret.Parse(secret.Data)
		if err != nil {
			return access, fmt.Errorf("reading chart credentials from Secret %s/%s: %w", bd.Namespace, o.SecretName, err)
		}
		entry := entries.For(chartref.Of(bd.Spec.Options.Helm).Address())
		access.Username, access.Password = entry.Username, entry.Password
	}
	if ca := secret.Data["cacerts"]; len(ca) > 0 {
		access.CABundle = ca
	}
	access.PlainHTTP = isEnabled(secret.Data["basicHTTP"])
	access.InsecureSkipTLSVerify = access.InsecureSkipTLSVerify || isEnabled(secret.Data["insecureSkipVerify"])
	return access, nil
}

// isEnabled reads a boolean key of a Secret. Anything else keeps the secure default.
func isEnabled(value []byte) bool {
	enabled, err := strconv.ParseBool(strings.TrimSpace(string(value)))
	return err == nil && enabled
}

// explainReplacedChart adds the fix to the error for a pinned chart that is gone. A forced sync does not change a rollback's chart.
func explainReplacedChart(bd *fleet.BundleDeployment, err error) error {
	if _, isReplaced := errors.AsType[*helmdeployer.ChartReplacedError](err); !isReplaced {
		return err
	}
	err = fmt.Errorf("%w: if the repository is a mirror, copy the chart there again without repackaging it; "+
		"if its server packs the chart for each download, copy the chart to a registry; otherwise publish the earlier build again", err)
	advice := redeployAdvice(bd)
	if source, _ := handoff.SourceOf(bd); source.Rejected != "" || advice == "" {
		return err
	}
	return fmt.Errorf("%w, or roll out the new one: %s", err, advice)
}
