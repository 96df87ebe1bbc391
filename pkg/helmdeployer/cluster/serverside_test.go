package cluster

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
	"sigs.k8s.io/yaml"
)

func TestApplyRequestSurvivesYAMLParsing(t *testing.T) {
	const text = "a\x7f\u0085\u009f\u2028\ufeff\uffff\U0001F600\\\tz"
	data, err := json.Marshal(text)
	require.NoError(t, err)
	var parsed string
	require.NoError(t, yaml.Unmarshal(escapeForYAML(data), &parsed))
	require.Equal(t, text, parsed)
}
