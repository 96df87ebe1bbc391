package agent

import (
	"context"
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/e2e/bench"
	"github.com/rancher/fleet/e2e/stage"
	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

// MeasureKustomization installs one kustomization of 4 MB, and samples the private memory of the agent and its children.
func MeasureKustomization(ctx context.Context, hub bench.HubOptions) (*Load, error) {
	bundle, err := largeKustomization()
	if err != nil {
		return nil, err
	}
	return onJoinedBed(ctx, hub, func(ctx context.Context, b *bed) (*Load, error) {
		hub.Tell("installing a large kustomization")
		stop := bench.SamplePrivateMemory(b.agent.PID())
		load, err := b.measureDelivery(ctx, "install", []*fleet.Bundle{bundle}, b.createBundle)
		peak := stop()
		if err != nil {
			return nil, err
		}
		load.PrivatePeak = peak
		return load, nil
	})
}

// largeKustomization has ten CRDs of 1,500 fields, each with a description of 200 characters.
func largeKustomization() (*fleet.Bundle, error) {
	const crds, fields = 10, 1500
	bundle := &fleet.Bundle{ObjectMeta: metav1.ObjectMeta{Name: "kustomization", Namespace: stage.Workspace}}
	bundle.Spec.Targets = []fleet.BundleTarget{{ClusterName: clusterName}}
	kustomization := fleet.BundleResource{Name: "kustomization.yaml", Content: "resources:\n"}
	indent, description := strings.Repeat(" ", 14), strings.Repeat("some text ", 20)
	for n := range crds {
		text := fmt.Appendf(nil, crdHead, "kustomization.example.com", n, 1)
		for i := range fields {
			text = fmt.Appendf(text, "%sfield%d:\n%[1]s  description: %[3]s\n%[1]s  type: string\n", indent, i, description)
		}
		crd, err := compressed(fmt.Sprintf("crd-%d.yaml", n), text)
		if err != nil {
			return nil, err
		}
		bundle.Spec.Resources = append(bundle.Spec.Resources, crd)
		kustomization.Content += "- " + crd.Name + "\n"
	}
	bundle.Spec.Resources = append(bundle.Spec.Resources, kustomization)
	return bundle, nil
}
