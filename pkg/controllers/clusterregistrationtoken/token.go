package clusterregistrationtoken

import (
	"errors"
	"fmt"
	"time"

	"github.com/sirupsen/logrus"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/conditions"
	"github.com/rancher/fleet/pkg/desired"
	"github.com/rancher/fleet/pkg/kube"
	"github.com/rancher/fleet/pkg/names"
	"github.com/rancher/fleet/pkg/registration"
	"github.com/rancher/fleet/pkg/safetext"
)

func (h *handler) onChange(key string, token *fleet.ClusterRegistrationToken) (*fleet.ClusterRegistrationToken, error) {
	_, err := desired.Generator[*fleet.ClusterRegistrationToken, *input, fleet.ClusterRegistrationTokenStatus]{
		Owners: h.Tokens, Status: kube.ClusterRegistrationTokenStatus, Set: h.set, PruneOnDelete: true,
		Observe: h.observe, Generate: generate, Apply: h.apply, Failed: reportFailure,
	}.Handler(h.ctx)(key, token)
	if err != nil {
		return token, fmt.Errorf("registration token %s: %w", key, err)
	}
	return token, nil
}

// generate returns the import account of a token with its Role and RoleBinding, and the token's status. The objects of an
// expired or deleted token are pruned first, so that a finalizer on it does not prolong access.
func generate(in *input, status fleet.ClusterRegistrationTokenStatus) ([]runtime.Object, fleet.ClusterRegistrationTokenStatus, error) {
	d := decide(*in)
	setStatus(&status, in, d)
	if d.deleteReason != alive {
		return nil, status, desired.ErrPrune
	}
	return d.objects, status, nil
}

func setStatus(status *fleet.ClusterRegistrationTokenStatus, in *input, d decision) {
	value := metav1.ConditionFalse
	if d.ready.yes {
		value = metav1.ConditionTrue
	}
	conditions.SetCondition(&status.Conditions, fleet.TokenConditionReady, value, d.ready.reason, d.ready.message, in.now)
	status.SecretName = d.secretName
	if d.deleteReason == alive {
		status.Expires = d.expires
		reportProvenance(status, in.provenance, in.now)
	}
}

// reportProvenance says the same of every token, in the write that each needs anyway. Until something is known, what was
// said before stands.
func reportProvenance(s *fleet.ClusterRegistrationTokenStatus, p registration.Provenance, now time.Time) {
	if !p.Known() {
		return
	}
	status := metav1.ConditionFalse
	if p.Enforced() {
		status = metav1.ConditionTrue
	}
	conditions.SetCondition(&s.Conditions, fleet.TokenConditionProvenanceEnforced, status, p.Reason, p.Message, now)
}

// stepError is a failed step of apply, with the reason that condition Ready gets for it.
type stepError struct {
	reason string
	error
}

func (e stepError) Unwrap() error { return e.error }

// maxErrorText limits how much of an error is shown, in characters.
const maxErrorText = 512

// reportFailure shows a failed step in the status. Conflicts are not shown, because the retry follows immediately.
func reportFailure(in *input, status *fleet.ClusterRegistrationTokenStatus, err error) {
	var step stepError
	if !errors.As(err, &step) || apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) {
		return
	}
	d := decide(*in)
	d.ready = ready{reason: step.reason, message: fmt.Sprintf("Registration token %s/%s: %s. Retrying",
		in.token.Namespace, in.token.Name, safetext.StableError(err.Error(), maxErrorText))}
	if in.values == nil {
		d.secretName = ""
	}
	setStatus(status, in, d)
}

func (h *handler) observe(token *fleet.ClusterRegistrationToken) (*input, error) {
	cfg := h.Config.Get()
	in := &input{
		token:       token,
		now:         h.Clock.Now(),
		names:       h.Names,
		ttlRequired: h.TTLRequired,
		serverURL:   cfg.APIServerURL,
		serverCA:    cfg.APIServerCA,
		config:      cfg,
		provenance:  h.Provenance.Current(),
	}
	account := accountName(token)
	var err error
	if in.account, err = kube.Optional(h.Accounts.Cache().Get(h.Names.Registration, account)); err != nil {
		return in, fmt.Errorf("reading ServiceAccount %s/%s: %w", h.Names.Registration, account, err)
	}
	if in.values, err = kube.Optional(h.Secrets.Cache().Get(token.Namespace, token.Name)); err != nil {
		return in, fmt.Errorf("reading Secret %s/%s: %w", token.Namespace, token.Name, err)
	}
	if in.upstreamAccountUID, err = h.upstreamAccountUID(token); err != nil {
		return in, fmt.Errorf("reading ServiceAccount %s/%s: %w", token.Namespace, account, err)
	}
	endless := names.AccountToken(account)
	if in.endless, err = kube.Optional(h.Secrets.Cache().Get(h.Names.Registration, endless)); err != nil {
		return in, fmt.Errorf("reading Secret %s/%s: %w", h.Names.Registration, endless, err)
	}
	return in, nil
}

// apply applies the objects and then writes the token's Secrets directly, which keeps credentials out of annotations.
func (h *handler) apply(in *input, objs []runtime.Object) error {
	d := decide(*in)
	if d.deleteReason != alive {
		return h.deleteExpired(in.token, d.deleteReason)
	}
	if err := h.deleteStaleSecrets(in, d); err != nil {
		return stepError{reasonWrite, err}
	}
	if len(objs) > 0 {
		set := h.set
		if in.upstreamAccountUID != "" {
			set = h.inheritedSet
		}
		if err := set.Apply(h.ctx, in.token, objs...); err != nil {
			return stepError{reasonAccount, err}
		}
	}
	if d.needsAccount { // it was just created, so the cache may not have it
		account, err := kube.Optional(h.Accounts.Get(h.Names.Registration, accountName(in.token), metav1.GetOptions{}))
		if err != nil {
			return stepError{reasonAccount, fmt.Errorf("reading ServiceAccount %s/%s: %w", h.Names.Registration, accountName(in.token), err)}
		}
		in.account = account
	}
	if d.mint > 0 {
		if err := h.renew(in); err != nil {
			return stepError{reasonRequest, err}
		}
	}
	d = decide(*in)
	if err := h.write(d); err != nil {
		return stepError{reasonWrite, err}
	}
	if d.recheck > 0 {
		h.Tokens.EnqueueAfter(in.token.Namespace, in.token.Name, d.recheck)
	}
	return nil
}

// renew mints a token unless the live Secret has a good one: a needless token would stay valid until it expires.
func (h *handler) renew(in *input) error {
	if err := h.readLiveValues(in); err != nil {
		return err
	}
	lifetime := decide(*in).mint
	if lifetime == 0 {
		return nil
	}
	minted, err := h.mint(h.ctx, h.Names.Registration, accountName(in.token), lifetime)
	in.minted = minted.Token
	return err
}

func (h *handler) readLiveValues(in *input) error {
	values, err := kube.Optional(h.Secrets.Get(in.token.Namespace, in.token.Name, metav1.GetOptions{}))
	if err != nil {
		return fmt.Errorf("reading Secret %s/%s: %w", in.token.Namespace, in.token.Name, err)
	}
	in.values = values
	return nil
}

// errRecreated means that the cached token was deleted and another one has its name.
var errRecreated = errors.New("it was recreated meanwhile")

// deleteStaleSecrets deletes unusable Secrets. That of an earlier token is deleted only if this token still has the name.
func (h *handler) deleteStaleSecrets(in *input, d decision) error {
	if d.dropEndless != nil {
		if err := h.deleteSecret(d.dropEndless); err != nil {
			return err
		}
	}
	if d.dropValues == nil {
		return nil
	}
	live, err := h.Tokens.Get(in.token.Namespace, in.token.Name, metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("checking that it still exists: %w", err)
	}
	if live.UID != in.token.UID {
		return errRecreated
	}
	if err := h.deleteSecret(d.dropValues); err != nil {
		return err
	}
	return h.readLiveValues(in)
}

// deleteExpired deletes a token whose objects were pruned. The garbage collector then deletes its Secret.
func (h *handler) deleteExpired(token *fleet.ClusterRegistrationToken, why deleteReason) error {
	if why == terminating {
		return nil
	}
	err := h.Tokens.Delete(token.Namespace, token.Name, kube.ByUID(token.UID))
	if kube.Deleted(err) != nil {
		return fmt.Errorf("deleting the token because %s: %w", why, err)
	}
	if err == nil {
		logrus.WithField("token", token.Namespace+"/"+token.Name).Infof("Deleted a registration token: %s", why)
		if why == withoutTTL {
			h.Events.Eventf(reference(token), corev1.EventTypeWarning, "TTLRequired", "Deleted: %s. Recreate it with a spec.ttl, for example 24h", why)
		}
	}
	return desired.Keep
}

func (h *handler) deleteSecret(s *corev1.Secret) error {
	if err := kube.Deleted(h.Secrets.Delete(s.Namespace, s.Name, kube.ByUID(s.UID))); err != nil {
		return fmt.Errorf("deleting Secret %s/%s: %w", s.Namespace, s.Name, err)
	}
	return nil
}

func (h *handler) write(d decision) error {
	if d.createEndless != nil {
		// One that exists is waited for as well: its event comes once the cache has caught up.
		if err := h.create(d.createEndless); err != nil && !apierrors.IsAlreadyExists(err) {
			return err
		}
	}
	if d.values == nil {
		return nil
	}
	if d.values.ResourceVersion == "" {
		return h.create(d.values)
	}
	if _, err := h.Secrets.Update(d.values); err != nil {
		return fmt.Errorf("updating Secret %s/%s: %w", d.values.Namespace, d.values.Name, err)
	}
	return nil
}

// create makes a Secret. One that exists already was made since the cache was read: the next pass judges it.
func (h *handler) create(secret *corev1.Secret) error {
	if _, err := h.Secrets.Create(secret); err != nil {
		return fmt.Errorf("creating Secret %s/%s: %w", secret.Namespace, secret.Name, err)
	}
	return nil
}

// reference names a token for an event; objects from the cache do not say their kind.
func reference(token *fleet.ClusterRegistrationToken) *corev1.ObjectReference {
	return &corev1.ObjectReference{
		APIVersion: fleet.SchemeGroupVersion.String(), Kind: kind, Namespace: token.Namespace, Name: token.Name, UID: token.UID,
	}
}
