package cases

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/rancher/fleet/e2e/stage"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/names"
	"github.com/rancher/fleet/pkg/registration"
)

// shortest is the shortest time that the hub keeps a request which leads to nothing.
const shortest = time.Minute

// Requests that lead to nothing are collected with all that they were given; a cluster that is in use is left alone.
func TestRequestsThatLeadToNothingGoAndLeaveNothing(t *testing.T) {
	t.Parallel()
	f, p := secondFixture(t), stage.NewTenant()
	f.manage(t, p, "stays")
	f.agent(t, p, "agent-0")
	f.connected(t, p, "stays")
	before := f.requests(t, p.Workspace)
	require.Len(t, before, 1)

	asking, err := f.NewToken(stage.Context(t), p.Workspace, "asking", fleet.ClusterRegistrationTokenSpec{
		TTL: &metav1.Duration{Duration: time.Hour}, RequireApproval: true,
	})
	require.NoError(t, err)
	short, err := f.NewToken(stage.Context(t), p.Workspace, "short", ttl(15*time.Second))
	require.NoError(t, err)
	started := time.Now()
	lost := []string{
		f.asks(t, p, "pending", "asking", asking), f.asks(t, p, "denied", "asking", asking), f.asks(t, p, "never-taken", "short", short),
	}
	f.says(t, p, lost[0], fleet.RegistrationConditionGranted, "WaitingForApproval")
	f.says(t, p, lost[1], fleet.RegistrationConditionGranted, "WaitingForApproval")
	_, err = f.Hub.Dynamic.Resource(stage.Registrations).Namespace(p.Workspace).Patch(t.Context(), lost[1], types.MergePatchType,
		[]byte(`{"status":{"approval":{"decision":"deny","by":"ann","reason":"not ours"}}}`), metav1.PatchOptions{}, "status")
	require.NoError(t, err)
	f.says(t, p, lost[1], fleet.RegistrationConditionGranted, "Denied")
	f.says(t, p, lost[2], fleet.RegistrationConditionGranted, "Granted")
	require.NotEmpty(t, f.givenTo(t, lost[2]), "what is to be gone later was there")
	f.says(t, p, lost[2], fleet.RegistrationConditionCredentialReady, "ImportAccountGone")

	ctx, cancel := context.WithTimeout(t.Context(), shortest+waitTimeout)
	defer cancel()
	require.NoError(t, stage.AwaitEvery(ctx, 250*time.Millisecond, "requests that lead to nothing to be gone", func(ctx context.Context) (bool, string, error) {
		list, err := stage.List[fleet.ClusterRegistration](ctx, f.Hub, stage.Registrations, p.Workspace)
		return len(list) == 1, describe(list), err
	}))
	require.GreaterOrEqual(t, time.Since(started), shortest, "they went before their time")
	for _, name := range lost {
		stage.Eventually(t, "everything of "+name+" to be gone", func(context.Context) (bool, string, error) {
			left := f.givenTo(t, name)
			return len(left) == 0, fmt.Sprint(left), nil
		})
	}
	after := f.requests(t, p.Workspace)
	require.Equal(t, before[0].UID, after[0].UID)
	require.True(t, after[0].Status.Granted)
	require.NotEmpty(t, f.givenTo(t, after[0].Name))
	f.connected(t, p, "stays")
}

// asks sends a request with the values of a token, as an agent that then goes away, and returns its name.
func (f *fixture) asks(t *testing.T, p stage.Tenant, clientID, tokenName string, values map[string]any) string {
	t.Helper()
	hub, err := f.Hub.AsToken("applicant", values["token"].(string))
	require.NoError(t, err)
	name, err := registration.RequestName(rand.Reader)
	require.NoError(t, err)
	random, err := registration.Random(rand.Reader)
	require.NoError(t, err)
	// The authorizer learns of a new account's rights by a watch.
	stage.Eventually(t, "leave to ask for a registration", func(ctx context.Context) (bool, string, error) {
		err := stage.Create(ctx, hub, stage.Registrations, "ClusterRegistration", p.Workspace, &fleet.ClusterRegistration{
			ObjectMeta: metav1.ObjectMeta{Namespace: p.Workspace, Name: name, Labels: map[string]string{names.RegistrationTokenLabel: tokenName}},
			Spec:       fleet.ClusterRegistrationSpec{ClientID: clientID, ClientRandom: random},
		})
		return err == nil, "", err
	})
	return name
}

// says waits until a condition of a request has a reason.
func (f *fixture) says(t *testing.T, p stage.Tenant, request, kind, reason string) {
	t.Helper()
	stage.AwaitObject(t, f.Hub, stage.Registrations, p.Workspace, request, reason, func(r *fleet.ClusterRegistration) bool {
		c := stage.Condition(r.Status.Conditions, kind)
		return c != nil && c.Reason == reason
	})
}

// givenTo are the objects on the hub that were made for a request, wherever they are.
func (f *fixture) givenTo(t *testing.T, request string) []string {
	t.Helper()
	var found []string
	note := func(kind string, meta metav1.ObjectMeta) {
		if meta.Annotations[names.ClusterRegistrationAnnotation] == request {
			found = append(found, kind+" "+meta.Namespace+"/"+meta.Name)
		}
	}
	kube, all := f.Hub.Kube, metav1.ListOptions{}
	accounts, err := kube.CoreV1().ServiceAccounts("").List(t.Context(), all)
	require.NoError(t, err)
	for _, obj := range accounts.Items {
		note("ServiceAccount", obj.ObjectMeta)
	}
	secrets, err := kube.CoreV1().Secrets("").List(t.Context(), all)
	require.NoError(t, err)
	for _, obj := range secrets.Items {
		note("Secret", obj.ObjectMeta)
	}
	roles, err := kube.RbacV1().Roles("").List(t.Context(), all)
	require.NoError(t, err)
	for _, obj := range roles.Items {
		note("Role", obj.ObjectMeta)
	}
	bindings, err := kube.RbacV1().RoleBindings("").List(t.Context(), all)
	require.NoError(t, err)
	for _, obj := range bindings.Items {
		note("RoleBinding", obj.ObjectMeta)
	}
	slices.Sort(found)
	return found
}
