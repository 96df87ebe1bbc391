package target

import (
	"slices"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
)

func (c *compiled) compileEarlier(facts Facts) {
	bundle := *facts.Bundle
	bundle.Spec = *facts.Earlier
	facts.Bundle, facts.Earlier = &bundle, nil
	c.earlier = compile(facts)
	c.problem = c.earlier.problem
	// This entry matches nothing, and stands for a target without options.
	c.earlier.entries = append(c.earlier.entries, entry{customizes: true})
}

// mayReturn reports whether a rollback gives a cluster exactly what it has had. An earlier release may have deployed that with
// mistakes which are refused now, and it cannot be corrected.
func (c *compiled) mayReturn(t *Target) bool {
	return c.earlier != nil && c.hasHad != nil && c.hasHad(t.Cluster, t.DeploymentID)
}

// versionFor returns the options of a targeted cluster. During a rollback, they are what the earlier spec gave it. If that
// did not target the cluster, they come from its target of the same name, or from its only target.
func (c *compiled) versionFor(cluster *fleet.Cluster, d decision, manifestID string) *version {
	earlier := c.earlier
	if earlier == nil {
		return c.version(cluster, d, manifestID)
	}
	groups, _ := c.groupsOf(cluster)
	then := earlier.decideIn(cluster, groups)
	if then.target == none && (len(then.uses) == 0 || earlier.bundle.Spec.TargetCustomizationMode == fleet.TargetCustomizationModeAllMatches) {
		var selecting []int
		for i, e := range earlier.entries {
			if !e.customizes && !e.doNotDeploy {
				selecting = append(selecting, i)
			}
		}
		use := len(earlier.entries) - 1
		for _, i := range selecting {
			if len(selecting) == 1 || earlier.entries[i].name == c.entries[d.target].name {
				use = i
				break
			}
		}
		then.uses = slices.Insert(then.uses, 0, use)
	}
	return earlier.version(cluster, then, manifestID)
}
