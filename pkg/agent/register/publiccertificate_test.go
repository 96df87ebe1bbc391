package register

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"k8s.io/client-go/util/cert"

	"github.com/rancher/fleet/pkg/agent/hubtest"
	"github.com/rancher/fleet/pkg/common/names"
)

// Go reads the system's roots only once, so the test runs in a process of its own.
func TestAgentJoinsThroughAPublicCertificateWithTheAdvisedMode(t *testing.T) {
	const inOwnProcess = "FLEET_TEST_OWN_ROOTS"
	if os.Getenv(inOwnProcess) == "" {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), inOwnProcess+"=true")
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return
	}
	h, w := newHub(t, hubtest.Options{}), newWorld(t)
	roots := filepath.Join(t.TempDir(), "roots.pem")
	require.NoError(t, os.WriteFile(roots, h.CA(), 0o600))
	t.Setenv("SSL_CERT_FILE", roots)
	t.Setenv("SSL_CERT_DIR", t.TempDir())
	privateCA, _, err := cert.GenerateSelfSignedCertKey("private", nil, nil)
	require.NoError(t, err)
	bootstrap := h.Bootstrap()
	bootstrap.APIServerCA = privateCA
	w.putBootstrap(bootstrap)

	a := w.start(brisk)
	w.eventually("the agent names the mode", func() bool {
		return strings.Contains(strings.Join(w.events.all(), "\n"), "set the agent's value agentTLSMode to system-store")
	})
	require.Empty(t, h.Requests())

	w.putConfig(map[string]string{names.ConfigKey: systemStoreConfig})
	w.registered(a)
}
