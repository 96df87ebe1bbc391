package join

import (
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/rancher/fleet/pkg/internal/registration/agentoptions"
	"github.com/rancher/fleet/pkg/kube/userclient"
	"github.com/rancher/fleet/pkg/registration"
	"github.com/rancher/fleet/pkg/safetext"
)

// keepSiteValues keeps what the site has changed with Helm before its agent could register, unless a flag sets it, or the new
// values change it too. It reports whether it kept anything.
func (i *installer) keepSiteValues(flags map[string]any) bool {
	previous, next := recordIn(i.installed), recordIn(i.values)
	key := textValue(i.values, registration.KeyClusterNamespace) + "/" + textValue(i.values, clusterNameValue)
	isRegistered := i.agent.cluster != "" || i.agent.managed
	if previous.IsEmpty() || isRegistered || !valuesAreFor(i.installed, key) {
		return false
	}
	deployment, _ := releasedObjects(i.release)
	if deployment == nil {
		return false
	}
	installed := chartDigests(deployment, i.installed)
	var kept []string
	for _, name := range namesIn(append(slices.Collect(maps.Values(previous.Digests)), installed)...) {
		_, previousDigest := previous.Entry(name)
		source, digest := next.Entry(name)
		hasNewerValue := (source == agentoptions.Cluster || source == agentoptions.Flag) && digest != previousDigest
		isSites := agentoptions.SourceOf(name, installed[name], previous) == agentoptions.Site
		if isSites && !hasNewerValue && !isSetBy(flags, name) {
			i.values = withSettingOf(i.installed, i.values, name)
			kept = append(kept, name)
		}
	}
	logKept(i.logf, kept)
	return len(kept) > 0
}

// warnAboutOverruledSiteValues names the Cluster's fields that replace a kept value once the agent has registered.
func (op *operation) warnAboutOverruledSiteValues(plan joinPlan, withSiteValues map[string]any) {
	planned, plannedErr := renderAgent(plan.settings)
	withSite, siteErr := renderAgent(agentSettings{site: withSiteValues})
	if plannedErr != nil || siteErr != nil { // the preflight checks and Helm explain invalid values
		return
	}
	overruledFlags := planned.conflicts(op.cluster)
	for _, field := range withSite.conflicts(op.cluster) {
		if !slices.Contains(overruledFlags, field) {
			op.warnAboutOverruledSiteValue(field)
		}
	}
}

func (op *operation) warnAboutOverruledSiteValue(field string) {
	op.Logf("Warning: Cluster %s sets %s, which overrides the value that the site gave its agent.", op.key(), field)
}

func logKept(logf userclient.Logf, settings []string) {
	if len(settings) > 0 {
		logf("The agent keeps these settings unless a flag changes them: %s.", safetext.Printable(strings.Join(settings, ", "), maxSettingsText))
	}
}

// valuePaths returns the values from which the chart derives a setting, except extraEnv.
func valuePaths(setting string) (paths [][]string) {
	kind, key, _ := strings.Cut(setting, ".")
	switch {
	case slices.Contains(siteOnlyValues, setting):
		return [][]string{strings.Split(setting, ".")}
	case setting == agentoptions.PodLabel(key), setting == agentoptions.PodAnnotation(key):
		return [][]string{{"fleetAgent", kind, key}}
	}
	for path, variables := range variablesOfValue {
		if slices.Contains(variables, key) {
			paths = append(paths, strings.Split(path, "."))
		}
	}
	for _, path := range valuesOfOption[setting] {
		paths = append(paths, strings.Split(path, "."))
	}
	return paths
}

// isSetBy reports whether the flags give a setting a value, or remove it with null or false.
func isSetBy(flags map[string]any, setting string) bool {
	return extraEnvIndex(flags, setting) >= 0 || slices.ContainsFunc(valuePaths(setting), func(path []string) bool {
		given, found, _ := unstructured.NestedFieldNoCopy(flags, path...)
		return found && (given == nil || given == false || !isEmpty(given))
	})
}

func extraEnvIndex(values map[string]any, setting string) int {
	return slices.IndexFunc(itemNames(values, "extraEnv"), func(variable string) bool { return agentoptions.EnvVar(variable) == setting })
}

// withSettingOf returns the values with one setting as it is in source, whether it is set there or not.
func withSettingOf(source, values map[string]any, setting string) map[string]any {
	paths := valuePaths(setting)
	if setting == agentoptions.ImageRepository {
		paths = append(paths, []string{"prefixRegistry"})
	}
	for _, path := range paths {
		given, _, _ := unstructured.NestedFieldNoCopy(source, path...)
		values = withValue(values, path, given)
	}
	from, to := extraEnvIndex(source, setting), extraEnvIndex(values, setting)
	sourceEnv, _ := source["extraEnv"].([]any)
	extraEnv, _ := values["extraEnv"].([]any)
	extraEnv = slices.Clone(extraEnv)
	switch {
	case from >= 0 && to >= 0:
		extraEnv[to] = sourceEnv[from]
	case from >= 0:
		// It must precede the variables that can refer to it.
		later := itemNames(source, "extraEnv")[from+1:]
		if to = slices.IndexFunc(itemNames(values, "extraEnv"), func(name string) bool { return slices.Contains(later, name) }); to < 0 {
			to = len(extraEnv)
		}
		extraEnv = slices.Insert(extraEnv, to, sourceEnv[from])
	case to >= 0:
		extraEnv = slices.Delete(extraEnv, to, to+1)
	default:
		return values
	}
	return withValue(values, []string{"extraEnv"}, extraEnv)
}

// withValue returns a copy of the values in which one is replaced as a whole, or removed if it is nil.
func withValue(values map[string]any, path []string, setting any) map[string]any {
	updated := map[string]any{}
	maps.Copy(updated, values)
	inner, isMap := values[path[0]].(map[string]any)
	switch {
	case len(path) == 1 && setting == nil:
		delete(updated, path[0])
	case len(path) == 1:
		updated[path[0]] = setting
	case isMap || setting != nil:
		updated[path[0]] = withValue(inner, path[1:], setting)
	}
	return updated
}
