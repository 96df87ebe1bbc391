package agentoptions

import (
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
)

func TestAnOptionalProxyKeyIsNotNeeded(t *testing.T) {
	from := func(key string, optional *bool) corev1.EnvVar {
		ref := &corev1.SecretKeySelector{LocalObjectReference: corev1.LocalObjectReference{Name: ProxySecret}, Key: key, Optional: optional}
		return corev1.EnvVar{Name: key, ValueFrom: &corev1.EnvVarSource{SecretKeyRef: ref}}
	}
	assert.Equal(t, []string{"HTTP_PROXY"}, ProxyKeys([]corev1.EnvVar{from("HTTP_PROXY", nil), from("HTTPS_PROXY", new(true))}))
}
