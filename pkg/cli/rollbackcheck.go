package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/content"
	"github.com/rancher/fleet/pkg/internal/revision"
	"github.com/rancher/fleet/pkg/kube"
)

// maxNamedFiles limits the files that the preview of a rollback names.
const maxNamedFiles = 10

// rollbackRun checks and applies the steps of a rollback in one workspace. The hub repeats the checks, except for admission.
type rollbackRun struct {
	ctx          context.Context
	hub          *hub
	namespace    string
	repo         *fleet.GitRepo
	policies     []*fleet.Policy
	restrictions []*fleet.GitRepoRestriction
}

type rollbackChange struct {
	revision.Step
	// bundle is the Bundle that exists or will be created, and deployed is what the hub will deploy for it.
	bundle, deployed *fleet.Bundle
}

// unlessUnreadable ignores the errors of a read that only the preview needs.
func unlessUnreadable(err error) error {
	if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) || errors.Is(err, errNoHub) {
		return nil
	}
	return err
}

func (r *rollbackRun) readRules() error {
	var policyErr, restrictionErr error
	r.policies, policyErr = readAll[fleet.Policy](r.ctx, r.hub.raw(), kindPolicy, r.namespace, metav1.ListOptions{})
	r.restrictions, restrictionErr = readAll[fleet.GitRepoRestriction](r.ctx, r.hub.raw(), kindRestriction, r.namespace, metav1.ListOptions{})
	return cmp.Or(unlessUnreadable(policyErr), unlessUnreadable(restrictionErr))
}

// check returns an error if the hub would refuse a step, and adds its notes.
func (r *rollbackRun) check(step *revision.Step) (rollbackChange, error) {
	bundle := step.History.Bundle
	if step.Action == revision.Delete {
		step.Notes = append(step.Notes, "it is not in the repository, so it will be uninstalled")
	}
	if step.Action == revision.Resume {
		if err := (revision.Guard{Bundle: bundle, Repo: r.repo, Policies: r.policies}).CheckResume(); err != nil {
			return rollbackChange{}, fmt.Errorf("%w: push a signed commit", err)
		}
	}
	if step.Action == revision.Delete || step.Action == revision.Resume {
		return rollbackChange{*step, bundle, bundle}, nil
	}
	rev := revision.Find(step.History.Revisions, step.To.Revision)
	if rev == nil {
		return rollbackChange{}, errors.New("its BundleRevision does not exist")
	}
	recorded, err := revision.Template(rev)
	if err != nil {
		return rollbackChange{}, err
	}
	if bundle == nil {
		deletion, _ := revision.DeletionOf(step.History.Revisions[0])
		bundle = revision.Placeholder(rev, recorded, r.repo, deletion)
		bundle.Annotations[revision.RollbackAnnotation] = step.Annotation(bundle).String()
	}
	guard := revision.Guard{Bundle: bundle, Revision: rev, Recorded: recorded, Repo: r.repo, Policies: r.policies, Restrictions: r.restrictions}
	if err := guard.Check(); err != nil {
		return rollbackChange{}, err
	}
	if _, err := completeRevision(r.ctx, r.hub, rev, recorded); unlessUnreadable(err) != nil {
		return rollbackChange{}, err
	}
	deployed, earlier := revision.Restore(bundle, step.To.RevisionInfo, *recorded)
	step.Notes = append(step.Notes, rollbackNotes(*step, deployed)...)
	return rollbackChange{*step, bundle, deployed}, r.admit(step.Action, bundle, earlier)
}

// completeRevision adds the resources and inline values to a revision's template, and returns the other values. It adds what
// it can if a permission is missing.
func completeRevision(ctx context.Context, h *hub, rev *fleet.BundleRevision, template *fleet.BundleSpec) (values map[string][]byte, err error) {
	var valuesErr error
	if rev.Spec.ValuesHash != "" {
		secret, err := kube.Optional(h.clients.CoreV1().Secrets(rev.Namespace).Get(ctx, rev.Name, metav1.GetOptions{}))
		if valuesErr = err; err == nil {
			values, valuesErr = revision.AddValues(template, rev, secret)
		}
	}
	if rev.Spec.Content == "" {
		return values, valuesErr
	}
	stored, err := readOne[fleet.Content](ctx, h.raw(), kindContent, object{name: rev.Spec.Content})
	if apierrors.IsNotFound(err) {
		return nil, fmt.Errorf("its Content %s does not exist", rev.Spec.Content)
	} else if err != nil {
		template.ContentsID = rev.Spec.Content // the deployment IDs can still be computed
		return values, cmp.Or(valuesErr, err)
	}
	manifest, err := content.Decode(stored)
	if err != nil {
		return nil, err
	}
	template.Resources = manifest.Resources()
	return values, valuesErr
}

func rollbackNotes(step revision.Step, deployed *fleet.Bundle) (notes []string) {
	if current := step.History.Bundle; current != nil && len(current.Spec.Resources) > 0 && len(deployed.Spec.Resources) > 0 {
		files := sets.New[string]()
		for file := range sets.New(current.Spec.Resources...).SymmetricDifference(sets.New(deployed.Spec.Resources...)) {
			files.Insert(file.Name)
		}
		if changed := sets.List(files); len(changed) > maxNamedFiles {
			notes = append(notes, fmt.Sprintf("%d files differ from the current version, such as %s", len(changed), strings.Join(changed[:maxNamedFiles], ", ")))
		} else if len(changed) > 0 {
			notes = append(notes, "files that differ from the current version: "+strings.Join(changed, ", "))
		}
	}
	if b := step.History.Bundle; b != nil && step.Action == revision.RollBack && revision.Active(b).To > step.To.Revision {
		notes = append(notes, fmt.Sprintf("it is already rolled back to revision %d, and this goes further back", revision.Active(b).To))
	}
	if step.To.Outcome != fleet.RevisionReady {
		notes = append(notes, "this revision is not known to be good, so soak times and approvals apply to it")
	}
	if deployed.Spec.Paused {
		notes = append(notes, "it is paused: clusters get the revision once you resume it")
	}
	if deployed.Spec.HelmOpOptions != nil {
		notes = append(notes, "the hub does not store a HelmOp's chart: an agent must download it, unless it still has that version in its Helm history or in memory")
	}
	if deployed.Spec.HelmOpOptions == nil && deployed.Spec.ContentsID != "" && revision.Find(step.History.Revisions, step.To.Revision).Spec.Content == "" {
		notes = append(notes, "agents must be able to reach the OCI registry that stores the content")
	}
	return notes
}

// admit asks the API server whether the user could write the revision's spec.
func (r *rollbackRun) admit(action revision.Action, bundle *fleet.Bundle, spec *fleet.BundleSpec) error {
	dryRun := []string{metav1.DryRunAll}
	if action == revision.Recreate {
		return r.create(&fleet.Bundle{TypeMeta: bundle.TypeMeta, ObjectMeta: bundle.ObjectMeta, Spec: *spec}, dryRun)
	}
	patch, err := json.Marshal([]map[string]any{{"op": "replace", "path": "/spec", "value": spec}})
	if err == nil {
		_, err = r.hub.resource(kindBundle).Namespace(r.namespace).Patch(r.ctx, bundle.Name, types.JSONPatchType, patch, metav1.PatchOptions{DryRun: dryRun})
	}
	return err
}

func (r *rollbackRun) create(bundle *fleet.Bundle, dryRun []string) error {
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(bundle)
	if err == nil {
		delete(fields, "status")
		_, err = r.hub.resource(kindBundle).Namespace(r.namespace).Create(r.ctx, &unstructured.Unstructured{Object: fields}, metav1.CreateOptions{DryRun: dryRun})
	}
	if apierrors.IsAlreadyExists(err) {
		return fmt.Errorf("%w: if it is still being uninstalled, run the command again", err)
	}
	return err
}

func (r *rollbackRun) apply(change rollbackChange) error {
	bundle := change.bundle
	if change.Action == revision.Recreate {
		return r.create(bundle, nil)
	}
	now, err := readOne[fleet.Bundle](r.ctx, r.hub.raw(), kindBundle, object{r.namespace, bundle.Name})
	if err != nil {
		return err
	}
	if now.UID != bundle.UID || now.Generation != bundle.Generation {
		return errors.New("it changed after the preview: run the command again")
	}
	if change.Action == revision.Delete {
		unchanged := &metav1.Preconditions{UID: &now.UID, ResourceVersion: &now.ResourceVersion}
		return r.hub.resource(kindBundle).Namespace(r.namespace).Delete(r.ctx, bundle.Name, metav1.DeleteOptions{Preconditions: unchanged})
	}
	annotations := map[string]string{revision.RollbackAnnotation: change.Annotation(bundle).String()}
	return r.hub.patch(r.ctx, kindBundle, bundle, map[string]any{"metadata": map[string]any{"annotations": annotations}})
}

// readRollback replaces a Bundle that is rolled back with the revision that the hub deploys.
func (r *bundleReader) readRollback() error {
	bundle := r.facts.Bundle
	to := revision.Entry(bundle.Status.History, revision.Active(bundle).To)
	if to == nil {
		return nil
	}
	rev, err := readOne[fleet.BundleRevision](r.ctx, r.hub.raw(), kindRevision, object{bundle.Namespace, revision.Name(bundle.Name, to.Revision)})
	var recorded *fleet.BundleSpec
	if err == nil {
		recorded, err = revision.Template(rev)
	}
	if err == nil {
		r.facts.Values, err = completeRevision(r.ctx, r.hub, rev, recorded)
		r.facts.Bundle, r.facts.Earlier = revision.Restore(bundle, to.RevisionInfo, *recorded)
	}
	if err != nil {
		r.facts.Unknown = append(r.facts.Unknown, fmt.Sprintf("revision %d, which the bundle is rolled back to: %v", to.Revision, err))
	}
	return nil
}
