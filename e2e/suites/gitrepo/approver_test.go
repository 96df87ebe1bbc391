package gitrepo_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/rancher/fleet/e2e/stage"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

// roleHolder has a ClusterRole in the fixture's workspace, as a user of the CLI and as a ServiceAccount.
type roleHolder struct {
	f          *fixture
	api        *stage.Cluster
	kubeconfig string
}

func (f *fixture) holderOf(role, user string) roleHolder {
	ctx, meta := f.t.Context(), metav1.ObjectMeta{Name: role}
	_, err := f.Hub.Kube.CoreV1().ServiceAccounts(f.namespace).Create(ctx, &corev1.ServiceAccount{ObjectMeta: meta}, metav1.CreateOptions{})
	require.NoError(f.t, err)
	_, err = f.Hub.Kube.RbacV1().RoleBindings(f.namespace).Create(ctx, &rbacv1.RoleBinding{
		ObjectMeta: meta, RoleRef: rbacv1.RoleRef{Kind: "ClusterRole", Name: role},
		Subjects: []rbacv1.Subject{{Kind: "ServiceAccount", Name: role}, {Kind: "User", Name: user}},
	}, metav1.CreateOptions{})
	require.NoError(f.t, err)
	holder := roleHolder{f: f, kubeconfig: filepath.Join(f.t.TempDir(), "kubeconfig")}
	holder.api, err = f.Hub.AsAccount(ctx, f.namespace, role)
	require.NoError(f.t, err)
	config, err := f.Hub.ClientCertKubeconfig(user, time.Hour)
	require.NoError(f.t, err)
	require.NoError(f.t, config.Write(holder.kubeconfig))
	return holder
}

func (h roleHolder) run(succeeds bool, command string) string {
	h.f.t.Helper()
	out, err := exec.CommandContext(h.f.t.Context(), h.f.Binary(), append(strings.Fields(command), "--kubeconfig", h.kubeconfig, "-n", h.f.namespace)...).CombinedOutput()
	h.f.t.Logf("fleet %s\n%s", command, out)
	require.Equal(h.f.t, succeeds, err == nil, "%v", err)
	return strings.Join(strings.Fields(string(out)), " ")
}

func (h roleHolder) patchBundle(name, patch string) error {
	_, err := h.api.Dynamic.Resource(stage.Bundles).Namespace(h.f.namespace).Patch(h.f.t.Context(), name, types.MergePatchType, []byte(patch), metav1.PatchOptions{})
	return err
}

func TestApproverNeedsNoPermissionToEdit(t *testing.T) {
	t.Parallel()
	const bundle, editorName = "app-ap-web", `R&D\editor`
	f := mappedFixture(t, "approver")
	_, err := f.Hub.Kube.RbacV1().ClusterRoles().Create(t.Context(), &rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Name: "bundle-editor"}, Rules: []rbacv1.PolicyRule{
		{APIGroups: []string{"fleet.cattle.io"}, Resources: []string{"*"}, Verbs: []string{"get", "list"}},
		{APIGroups: []string{"fleet.cattle.io"}, Resources: []string{"bundles"}, Verbs: []string{"patch"}},
	}}, metav1.CreateOptions{})
	require.NoError(t, err)
	approver, author, editor := f.holderOf("fleet-approver", "approver"), f.holderOf("fleet-author", "author"), f.holderOf("bundle-editor", editorName)
	awaitMessage := func(text string) {
		f.eventually(text, func() bool { return strings.Contains(f.bundleMessage(bundle), text) })
	}
	awaitValues := func(want string) {
		f.eventually("the values "+want, func() bool { return f.deployed("ap-web")+","+f.deployed("ap-old") == want })
	}

	files := folders("v1", "ap-web", "ap-old")
	files["ap-web/fleet.yaml"] += "rolloutStrategy: {partitions: [{name: prod, clusterSelector: {}, requireApproval: true}]}\n"
	commit := f.push(files)
	f.create(fleet.GitRepoSpec{Paths: []string{"*"}, Targets: []fleet.GitTarget{{ClusterName: "local"}}})
	awaitMessage("needs approval")
	assert.Contains(t, author.run(false, "bundle approve "+bundle), "ask for the ClusterRole fleet-approver")
	assert.ErrorContains(t, approver.patchBundle(bundle, `{"spec":{"resources":[]}}`), "cannot patch")
	editor.run(true, "bundle approve "+bundle)
	f.awaitReady(commit)
	require.NoError(t, editor.patchBundle(bundle, `{"metadata":{"annotations":{"fleet.cattle.io/approval.prod":null}}}`))
	f.eventually("the withdrawal", func() bool {
		return strings.Contains(author.run(true, "bundle history "+bundle), editorName+` approved for "prod", withdrawn`)
	})

	t.Log("A commit removes the approval and a folder.")
	f.git("rm", "-r", "ap-old")
	commit = f.push(folders("v2", "ap-web"))
	awaitMessage("needed once more")
	awaitValues("v1,")
	approver.run(true, "gitrepo approve "+name+" --yes")
	f.awaitReady(commit)
	f.eventually("the pruned Bundle to be deleted", func() bool { return f.bundleMessage("app-ap-old") == "" })
	editor.run(true, "bundle rollback --yes "+bundle)
	awaitValues("v1,")
	editor.run(true, "bundle rollback --yes --undo "+bundle)
	awaitValues("v2,")

	t.Log("A Policy requires requests and approvals.")
	require.NoError(t, stage.Create(t.Context(), f.Hub, fleet.SchemeGroupVersion.WithResource("policies"), "Policy", f.namespace, &fleet.Policy{
		ObjectMeta: metav1.ObjectMeta{Name: "prod"}, Rollout: &fleet.RolloutPolicySpec{RequireRequests: true, RequireApprovalFor: &metav1.LabelSelector{}},
	}))
	approver.run(true, "gitrepo rollback "+name+" --yes")
	awaitValues("v1,v1")
	assert.Contains(t, editor.run(false, "bundle rollback --yes --undo "+bundle), "Policy prod sets rollout.requireRequests")
	approver.run(true, "gitrepo rollback "+name+" --yes --undo")
	f.eventually("the recreated Bundle to be uninstalled", func() bool { return f.deployed("ap-old") == "" })
	commit = f.push(folders("v3", "ap-web"))
	f.eventually("the new version", func() bool { return strings.Contains(author.run(true, "bundle history "+bundle), commit[:8]) })
	awaitMessage("Policy prod requires an approval")
	assert.Contains(t, author.run(true, "bundle explain "+bundle), "Policy prod requires an approval")
	approver.run(true, "bundle approve "+bundle)
	f.awaitReady(commit)
	history := author.run(true, "gitrepo history "+name)
	for _, action := range []string{
		"2 " + editorName + " rolled back to revision 1", "2 " + editorName + " rollback undone", `3 approver approved for "policy/prod"`,
		"app-ap-old 1 approver rolled back", "app-ap-old 1 approver rollback undone",
	} {
		assert.Contains(t, history, action)
	}
	f.eventually("an Event", func() bool {
		events, err := author.api.Kube.CoreV1().Events(f.namespace).List(t.Context(), metav1.ListOptions{FieldSelector: "reason=RolloutApproved"})
		return err == nil && len(events.Items) > 0
	})
	f.checkUsersAreVerified(approver, editor, bundle)
}

func (f *fixture) checkUsersAreVerified(approver, editor roleHolder, bundle string) {
	t, requests := f.t, fleet.SchemeGroupVersion.WithResource(fleet.RolloutRequestResourceName)
	forged := fmt.Sprintf(`{"metadata":{"annotations":{"fleet.cattle.io/rollback":%q}}}`, `{"to":1,"rejected":"x","by":"approver"}`)
	assert.ErrorContains(t, editor.patchBundle(bundle, forged), "must name the requesting user")
	request := &fleet.RolloutRequest{ObjectMeta: metav1.ObjectMeta{Name: "restored"}, Spec: fleet.RolloutRequestSpec{
		Action: fleet.RolloutRollback, Bundle: bundle, Revision: 1, User: "author", RequestedAt: metav1.NewTime(time.Now().Add(-time.Hour)),
	}}
	assert.ErrorContains(t, stage.Create(t.Context(), approver.api, requests, "RolloutRequest", f.namespace, request), "must name the requesting user")
	require.NoError(t, stage.Create(t.Context(), f.Hub, requests, "RolloutRequest", f.namespace, request), "a restore may write it")
	f.eventually("the request to expire", func() bool {
		stored, _ := stage.Get[fleet.RolloutRequest](t.Context(), f.Hub, requests, f.namespace, request.Name)
		return stored != nil && stored.Status.Result == fleet.RolloutRequestExpired
	})
	_, err := f.Hub.Dynamic.Resource(requests).Namespace(f.namespace).Patch(t.Context(), request.Name, types.MergePatchType, []byte(`{"spec":{"revision":2}}`), metav1.PatchOptions{})
	assert.ErrorContains(t, err, "spec is immutable")
}
