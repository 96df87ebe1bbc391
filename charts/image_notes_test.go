package charts

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestNotesWarnAboutUpstreamImageNames(t *testing.T) {
	const (
		warning    = "upstream Fleet's image name"
		image      = "image: {repository: registry.example.com/fleet}\n"
		agentImage = "agentImage: {repository: registry.example.com/fleet-agent}\n"
	)
	for _, chart := range []install{hub(""), hub(image), hub(agentImage), agent("")} {
		assert.Contains(t, chart.mustRender(t).notes, warning)
	}
	for _, chart := range []install{hub(image + agentImage), agent(image)} {
		assert.NotContains(t, chart.mustRender(t).notes, warning)
	}
}
