package drift

import (
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
)

// Correction selects the objects and fields that drift correction may write. The zero value selects nothing.
type Correction struct {
	drifted map[Key]Observation
	patches []comparePatch
}

func (c *Correction) add(key Key, found Observation, patches []comparePatch) {
	if c.drifted == nil {
		c.drifted, c.patches = map[Key]Observation{}, patches
	}
	c.drifted[key] = found
}

// placedKey is the key of an object whose namespace is filled in.
func placedKey(object *unstructured.Unstructured) Key {
	kind := object.GroupVersionKind()
	return Key{Group: kind.Group, Kind: kind.Kind, Namespace: object.GetNamespace(), Name: object.GetName()}
}

// Drifted reports whether a declared object is missing or modified.
func (c Correction) Drifted(declared *unstructured.Unstructured) bool {
	_, drifted := c.drifted[placedKey(declared)]
	return drifted
}

// Desired returns a copy of a declared object in which ignored and autoscaled fields have their live values. Omitting them is
// not safe: server-side apply resets a field that its only owner omits.
func (c Correction) Desired(declared, live *unstructured.Unstructured) *unstructured.Unstructured {
	key, desired := placedKey(declared), declared.DeepCopy()
	ofKind(key, desired.Object, live)
	if hasReplicas(desired.Object) && !c.drifted[key].replicasDrifted {
		keepLive(desired.Object, live.Object, []string{"spec", "replicas"})
	}
	for _, patch := range c.patches {
		if patch.matches(key) {
			for _, path := range patch.paths {
				keepLive(desired.Object, live.Object, path)
			}
		}
	}
	desired.SetManagedFields(nil) // copied if all of metadata is ignored
	return desired
}

// keepLive gives the field at a path its live value, or removes it if it has none, and returns the updated node.
func keepLive(desired, live any, path []string) any {
	if len(path) == 0 {
		return runtime.DeepCopyJSONValue(live)
	}
	switch node := desired.(type) {
	case map[string]any:
		fields, _ := live.(map[string]any)
		if kept := keepLive(node[path[0]], fields[path[0]], path[1:]); kept != nil {
			node[path[0]] = kept
		} else {
			delete(node, path[0])
		}
	case []any:
		items, _ := live.([]any)
		return keepLiveItem(node, items, path)
	}
	return desired
}

func keepLiveItem(desired, live []any, path []string) []any {
	i, err := strconv.Atoi(path[0])
	if err != nil || i < 0 {
		return desired
	}
	whole := len(path) == 1
	if i >= len(desired) {
		if whole && i < len(live) && indexByName(desired, live[i], -1) < 0 {
			return append(desired, runtime.DeepCopyJSONValue(live[i]))
		}
		return desired
	}
	// An injected sidecar shifts the live list, so named items are matched by name.
	switch at := indexByName(live, desired[i], i); {
	case at >= 0 && at < len(live):
		desired[i] = keepLive(desired[i], live[at], path[1:])
	case whole:
		return slices.Delete(desired, i, i+1)
	}
	return desired
}

// indexByName finds the item that has the same name as another, preferring the given position. For an item without a name it
// returns that position.
func indexByName(items []any, like any, position int) int {
	name := nameOf(like)
	if name == "" || position >= 0 && position < len(items) && nameOf(items[position]) == name {
		return position
	}
	return slices.IndexFunc(items, func(item any) bool { return nameOf(item) == name })
}

func nameOf(item any) string {
	fields, _ := item.(map[string]any)
	name, _ := fields["name"].(string)
	return name
}

var pointerEscapes = strings.NewReplacer("~1", "/", "~0", "~")

// splitPointer returns the elements of a JSON pointer.
func splitPointer(pointer string) []string {
	path := strings.Split(pointer, "/")[1:]
	for i := range path {
		path[i] = pointerEscapes.Replace(path[i])
	}
	return path
}
