package safetext

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestReplaceURLCredentials(t *testing.T) {
	for _, credentials := range []string{"token", "user:pass", "user:p@ss", "user:ab/cd", "user:/Ab3", "user:12/ab", ":pass"} {
		assert.Equal(t, "see https://***@host/repo now", ReplaceURLCredentials("see https://"+credentials+"@host/repo now", "***@"), credentials)
	}
	for _, text := range []string{"https://host/repo@main", "https://host:8443/repo", "oci://host:5000/chart@sha256:0", "git@host:repo"} {
		assert.Equal(t, text, ReplaceURLCredentials(text, "***@"))
	}
	assert.NotContains(t, ReplaceURLCredentials("oci://user:12/secret@host:5000/chart@sha256:0", ""), "secret")
}
