package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestSetupAndSupportCommandsRejectBadFlags(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "kubeconfig")
	for line, want := range map[string]string{
		"install --set debug":                                      "--set",
		"install --api-server-url hub":                             "--api-server-url",
		"install --api-server-ca-file missing.pem":                 "no such file",
		"install --api-server-ca-file app.go":                      "PEM certificates",
		"install -f app.go":                                        "--values app.go",
		"install --registry oci://registry":                        "--registry",
		"cluster add":                                              "CONTEXT",
		"cluster add ___":                                          "--name",
		"cluster add edge --label env":                             "KEY=VALUE",
		"cluster add edge --set debug=true":                        "need --agent-initiated",
		"cluster add edge --server edge:6443":                      "--server must",
		"cluster add edge --downstream-kubeconfig app.go":          "--downstream-kubeconfig",
		"cluster remove edge --hub-only --downstream-context edge": "cannot be combined",
		"dump -A --bundle a":                                       "pass -n",
		"dump -n ws --bundle a --helmop b":                         "only one of",
		"bundlediff --fleet-yaml":                                  "needs --bundle-deployment",
		"cleanup clusterregistration --min 5s":                     "--min",
		"cleanup gitjob --batch-size 0":                            "--batch-size",
	} {
		code, _, message := typed(append(strings.Fields(line), "--kubeconfig", missing)...)
		assert.NotZero(t, code, line)
		assert.Contains(t, message, want, line)
	}
}
