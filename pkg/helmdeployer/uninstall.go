package helmdeployer

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"helm.sh/helm/v3/pkg/kube"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/cli-runtime/pkg/resource"

	"github.com/rancher/fleet/pkg/helmdeployer/cluster"
	"github.com/rancher/fleet/pkg/helmdeployer/helmaction"
	"github.com/rancher/fleet/pkg/helmdeployer/history"
)

// Uninstall removes the releases of a deleted bundle and their objects. A release that contains the agent or has keepResources
// loses only its Secrets. ErrUnproven means that only releases remain which the agent cannot verify as its own.
func (d *Deployer) Uninstall(ctx context.Context, safeguards Safeguards, bundleID string) error {
	return d.uninstallAll(ctx, safeguards, bundleID, func(*Deployed) bool { return true })
}

// Forget deletes the release Secrets of a bundle and leaves its objects.
func (d *Deployer) Forget(ctx context.Context, safeguards Safeguards, bundleID string) error {
	return d.uninstallAll(ctx, safeguards, bundleID, func(listed *Deployed) bool {
		listed.KeepResources = true
		return true
	})
}

// uninstallAll uninstalls the releases of a bundle that selected accepts. selected may override their options.
func (d *Deployer) uninstallAll(ctx context.Context, safeguards Safeguards, bundleID string, selected func(*Deployed) bool) error {
	releases, err := d.releasesOf(ctx, bundleID)
	if err != nil {
		return err
	}
	var failed, unproven error
	for _, release := range releases {
		if !selected(&release) {
			continue
		}
		if err := d.uninstallListed(ctx, safeguards, release); errors.Is(err, ErrUnproven) {
			unproven = errors.Join(unproven, err)
		} else {
			failed = errors.Join(failed, err)
		}
	}
	if failed != nil {
		return failed
	}
	return unproven
}

func (d *Deployer) uninstallListed(ctx context.Context, safeguards Safeguards, release Deployed) error {
	unlock, err := d.locks.lock(ctx, release.Namespace, release.Name)
	if err != nil {
		return err
	}
	defer unlock()
	proven, err := d.Proven(ctx, release)
	if err != nil {
		return err
	}
	return d.uninstall(ctx, safeguards, uninstallRequest{Deployed: release, proven: proven})
}

// Removal describes a release as the agent recorded it when it deployed the release.
type Removal struct {
	Owner Owner
	// Objects are deleted too, if their annotations still name the release.
	Objects                        []ObjectRef
	KeepResources, DeleteNamespace bool
	// ManualRevision is a revision of a Helm user, whose removal a user has confirmed. It does not count as another owner.
	ManualRevision int
}

// Remove uninstalls one release, even if its Secrets are gone. It returns ErrOtherOwner if the release has another owner by now.
// Unlike Uninstall, it does not list the cluster's releases.
func (d *Deployer) Remove(ctx context.Context, safeguards Safeguards, removal Removal) error {
	owner := removal.Owner
	unlock, err := d.locks.lock(ctx, owner.Namespace, owner.Name)
	if err != nil {
		return err
	}
	defer unlock()
	r := uninstallRequest{proven: true, confirmed: true, recorded: true, manualRevision: removal.ManualRevision, Deployed: Deployed{
		BundleID: owner.BundleID, Namespace: owner.Namespace, Name: owner.Name, ServiceAccount: owner.ServiceAccount,
		KeepResources: removal.KeepResources, DeleteNamespace: removal.DeleteNamespace, Agent: owner.Agent,
	}}
	for _, ref := range slices.Backward(removal.Objects) {
		object := ref.object()
		r.objects, r.Agent = append(r.objects, object), r.Agent || isAgentDeployment(object, owner.Namespace, d.cfg.Namespace)
	}
	return d.uninstall(ctx, safeguards, r)
}

// HasObjects reports whether a release still owns one of its recorded objects, apart from those that Helm keeps.
func (d *Deployer) HasObjects(ctx context.Context, owner Owner, refs []ObjectRef) (bool, error) {
	client := d.newClient(ctx, Safeguards{}, d.self, owner)
	infos, err := infosOf(client, refs)
	if err != nil {
		return false, err
	}
	return client.OwnsAny(infos)
}

// Terminating returns those objects of an uninstalled release that still exist, because they have finalizers.
func (d *Deployer) Terminating(ctx context.Context, refs []ObjectRef) (terminating []ObjectRef, err error) {
	client := d.newClient(ctx, Safeguards{}, d.self, Owner{})
	infos, err := infosOf(client, refs)
	if err == nil {
		infos, err = client.Terminating(infos)
	}
	for _, info := range infos {
		terminating = append(terminating, refOf(info))
	}
	return terminating, err
}

func refOf(info *resource.Info) ObjectRef {
	apiVersion, kind := info.Mapping.GroupVersionKind.ToAPIVersionAndKind()
	return ObjectRef{APIVersion: apiVersion, Kind: kind, Namespace: info.Namespace, Name: info.Name}
}

func infosOf(client *cluster.Client, refs []ObjectRef) (kube.ResourceList, error) {
	var objects []*unstructured.Unstructured
	for _, ref := range refs {
		objects = append(objects, ref.object())
	}
	return client.Infos(objects, true)
}

func (ref ObjectRef) object() *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": ref.APIVersion, "kind": ref.Kind, "metadata": map[string]any{"namespace": ref.Namespace, "name": ref.Name},
	}}
}

// uninstallRequest is a release to uninstall, with the evidence that it is the bundle's.
type uninstallRequest struct {
	Deployed
	proven bool
	// confirmed is set if a user or the agent's record vouches for it, so that an unsigned release is uninstalled too.
	confirmed bool
	// recorded is set if it comes from the agent's record instead of its Secret. objects are those of the record.
	recorded bool
	objects  []*unstructured.Unstructured
	// manualRevision is that of a Removal.
	manualRevision int
}

func (r uninstallRequest) unproven() error {
	return fmt.Errorf("keeping release %s/%s, which claims to belong to bundle %.120q: %w: if it is no longer needed, remove it with helm uninstall",
		r.Namespace, r.Name, r.BundleID, ErrUnproven)
}

// uninstallation is an uninstallRequest whose history was read.
type uninstallation struct {
	uninstallRequest
	owner    Owner
	identity *cluster.Identity
	records  *history.Records
	state    releaseState
}

// uninstall requires the lock of the release.
func (d *Deployer) uninstall(ctx context.Context, safeguards Safeguards, r uninstallRequest) (err error) {
	u := uninstallation{uninstallRequest: r}
	facts := uninstallFacts{agent: r.Agent, keepResources: r.KeepResources, proven: r.proven}
	if !r.recorded { // another bundle may have taken it over since it was listed
		owner, revision := d.trusted.newest(r.Namespace, r.Name)
		facts.takenOver = revision > r.Revision && owner.BundleID != r.BundleID
	}
	// The Secrets of an unproven release may be many and large, so they are read only if they can change the decision.
	if deletes := decideUninstall(facts).action == actionUninstall; deletes || r.recorded {
		if u, err = d.observeUninstall(ctx, r, deletes); err != nil {
			return err
		}
	}
	if last := u.state.last; last != nil && r.recorded {
		annotations := chartAnnotations(last)
		isResponsible, err := d.isResponsibleFor(ctx, annotations)
		if err != nil {
			return err
		}
		isOurs := annotations[bundleIDAnnotation] == r.BundleID && isResponsible
		isConfirmed := r.manualRevision > 0 && last.Version == r.manualRevision && isUnowned(last)
		facts.takenOver = !isOurs && !isConfirmed
		facts.agent = facts.agent || containsAgent(last.Manifest, r.Namespace, d.cfg.Namespace)
	}
	defer d.uninstallRedactor(ctx, r.owner(), u.state.last).Protect()(&err)
	chosen := decideUninstall(facts)
	releaseLog(r.owner()).Debugf("%s: %s", chosen.action, chosen.reason)
	switch chosen.action {
	case actionNone:
		if r.recorded {
			return fmt.Errorf("release %s/%s: %w", r.Namespace, r.Name, ErrOtherOwner)
		}
		return nil
	case actionRefuse:
		return r.unproven()
	case actionForget:
		err = history.Forget(ctx, d.self.Metadata, r.Namespace, r.Name)
	default:
		err = d.deleteRelease(ctx, safeguards, u)
	}
	d.cache.drop(r.Namespace, r.Name) // its revision numbers will be reused
	if err == nil {
		d.trusted.prune(r.Namespace, r.Name, nil)
	}
	return err
}

// observeUninstall reads the history: as the ServiceAccount that deployed the release if objects will be deleted, else as the agent.
func (d *Deployer) observeUninstall(ctx context.Context, r uninstallRequest, deletes bool) (u uninstallation, err error) {
	u = uninstallation{uninstallRequest: r, owner: r.owner(), identity: d.self}
	if trusted, revision := d.trusted.newest(r.Namespace, r.Name); revision > 0 && (!r.recorded || trusted.BundleID == r.BundleID) {
		u.owner.ServiceAccount, u.owner.Agent = trusted.ServiceAccount, trusted.Agent
	}
	if deletes {
		if u.identity, err = d.identityOf(ctx, u.owner); err != nil {
			return u, err
		}
	}
	u.records, err = d.openHistory(ctx, u.identity, u.owner)
	if apierrors.IsForbidden(err) { // the ServiceAccount's RoleBinding may have been deleted with the namespace
		if _, lookupErr := d.self.Kube.CoreV1().Namespaces().Get(ctx, r.Namespace, metav1.GetOptions{}); apierrors.IsNotFound(lookupErr) {
			u.objects = slices.DeleteFunc(u.objects, func(object *unstructured.Unstructured) bool { return namespaceOf(object) == r.Namespace })
			u.DeleteNamespace = false
			return u, nil
		}
	}
	if err == nil {
		u.state = stateOf(revisionsOf(u.records))
	}
	return u, err
}

// deleteRelease deletes the objects and Secrets of a release. It acts on the hooks and options in the newest revision only if
// this agent wrote it.
func (d *Deployer) deleteRelease(ctx context.Context, safeguards Safeguards, u uninstallation) (err error) {
	client := d.newClient(ctx, safeguards, u.identity, u.owner)
	client.AllowUnknownFields = true
	defer func() {
		if err != nil && !errors.Is(err, ErrUnproven) {
			err = fmt.Errorf("uninstalling release %s/%s: %w", u.Namespace, u.Name, withCancellation(ctx, err))
			err = &attemptError{error: err, external: true, disruptive: client.RanHooks()}
		}
	}()
	if client.Leftovers, err = client.Infos(u.objects, true); err != nil {
		return err
	}
	var verified bool
	if last := u.state.last; last != nil {
		_, newest := d.trusted.newest(u.Namespace, u.Name)
		_, intact := d.trusted.lookup(u.Namespace, u.Name, last)
		verified = last.Version == newest && intact || last.Version > newest && d.isSignedFor(ctx, u.Deployed, last)
		if !verified && !u.confirmed && d.signer.enabled() && !d.trusted.isNamed(u.Deployed) {
			return u.unproven()
		}
		if !verified {
			releaseLog(u.owner).Warn("Skipping the release's hooks: the agent cannot verify that it owns the release")
		}
		err := runHelmUninstall(ctx, client, u, verified && !safeguards.SkipHooks)
		if isGone := u.records.Newest() == nil; isGone && verified { // also after a failed post-delete hook
			deleteReusableHooks(client, u.owner, last)
		}
		if err != nil {
			return err
		}
	}
	if len(client.Leftovers) > 0 { // Helm did not run, or had nothing to delete
		if _, errs := client.DeleteWithPropagationPolicy(nil, metav1.DeletePropagationBackground); len(errs) > 0 {
			return errors.Join(errs...)
		}
	}
	defer d.reportKept(ctx, client, u.owner)
	switch {
	case !u.DeleteNamespace:
	case u.recorded || verified && chartAnnotations(u.state.last)[deleteNamespaceAnnotation] == "true":
		return deleteNamespace(client, u.owner)
	default:
		releaseLog(u.owner).Warn("Keeping the release's namespace: the agent cannot verify that it owns the release")
	}
	return nil
}

func runHelmUninstall(ctx context.Context, client *cluster.Client, u uninstallation, hooks bool) error {
	if err := reserve(ctx, len(u.state.last.Manifest)); err != nil {
		return err
	}
	for _, hook := range u.state.last.Hooks {
		if hook.Kind == "PersistentVolumeClaim" {
			client.HookClaims = append(client.HookClaims, hook.Name)
		}
	}
	// Helm uninstalls only the newest revision.
	for _, revision := range append(slices.Clone(u.state.failed), u.state.deployed) {
		if revision != nil && revision != u.state.last {
			infos, err := servedObjects(client, revision.Manifest)
			if err != nil {
				return err
			}
			client.Leftovers = append(client.Leftovers, infos...)
		}
	}
	if hooks {
		if err := u.resumeDeleteHooks(client); err != nil {
			return err
		}
	}
	if err := newHelm(client, u.records, u.owner).Uninstall(helmaction.Hooks{Skip: !hooks, Timeout: cluster.HookTimeout}); err != nil {
		if hooks && ctx.Err() == nil {
			u.repeatDeleteHooks()
		}
		return errors.Join(err, client.Trouble())
	}
	return nil
}
