package lab

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// setAssets points KUBEBUILDER_ASSETS at programs that print the given versions.
func setAssets(t *testing.T, versions map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, version := range versions {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\necho "+version+"\n"), 0o755))
	}
	t.Setenv(assetsVariable, dir)
	return dir
}

func TestPrebuiltBinariesAreNotBuilt(t *testing.T) {
	const kube, newEtcd = "Kubernetes v1.34.2", "etcd Version: 3.6.4"
	for name, test := range map[string]struct {
		assets          map[string]string
		built           []string
		version, notice string
	}{
		"complete": {map[string]string{apiServer: kube, controllerManager: kube, etcd: newEtcd}, nil, "1.34", "^$"},
		"no etcd":  {map[string]string{apiServer: kube, controllerManager: kube}, []string{etcd}, "1.34", "^$"},
		"old etcd": {map[string]string{apiServer: kube, controllerManager: kube, etcd: "etcd Version: 3.3.9"}, []string{etcd}, "1.34", "3.5 or newer"},
		"envtest":  {map[string]string{apiServer: kube, etcd: newEtcd}, []string{DefaultVersion}, DefaultVersion, "no kube-controller-manager"},
	} {
		t.Run(name, func(t *testing.T) {
			setAssets(t, test.assets)
			var out strings.Builder
			binaries, modules, err := plan(t.Context(), t.TempDir(), DefaultVersion, &out)
			require.NoError(t, err)
			var built []string
			for _, m := range modules {
				built = append(built, filepath.Base(m.dir))
			}
			require.Equal(t, test.built, built)
			require.Equal(t, test.version, binaries.Version)
			require.Regexp(t, test.notice, out.String())
		})
	}
}

func TestPrebuiltBinariesReplaceOnlyTheDefaultVersion(t *testing.T) {
	dir := setAssets(t, map[string]string{apiServer: "Kubernetes v1.30.0", controllerManager: ""})
	binaries, _, err := plan(t.Context(), t.TempDir(), DefaultVersion, io.Discard)
	require.NoError(t, err)
	command := binaries.Command(controllerManager, []string{"-v=2"})
	require.Equal(t, filepath.Join(dir, controllerManager), command.Path)
	require.Equal(t, []string{"-v=2"}, command.Args)
	require.ErrorContains(t, binaries.checkNodeComponents(), "nodes need kube-scheduler")

	binaries, _, err = plan(t.Context(), t.TempDir(), "1.36", io.Discard)
	require.NoError(t, err)
	require.Equal(t, []string{controllerManager, "-v=2"}, binaries.Command(controllerManager, []string{"-v=2"}).Args)
}

func TestUnusablePrebuiltBinariesAreRejected(t *testing.T) {
	for message, assets := range map[string]map[string]string{
		"no such file":       nil,
		"1.30 or newer":      {apiServer: "Kubernetes v1.29.9"},
		"printed no version": {apiServer: "hello"},
	} {
		dir := setAssets(t, assets)
		_, _, err := plan(t.Context(), t.TempDir(), DefaultVersion, io.Discard)
		require.ErrorContains(t, err, message)
		require.ErrorContains(t, err, "KUBEBUILDER_ASSETS="+dir)
	}
}
