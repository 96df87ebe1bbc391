package main

import (
	"errors"
	"fmt"
	"math"
)

// noDefaults is the kind whose spec must not have defaults: programs that write it compare what they read back with
// what they wrote, and write again where the server has filled something in. It shares fields with kinds that have them.
const noDefaults = "HelmOp"

// adapt changes a CustomResourceDefinition where controller-gen cannot be told to, and returns its plural name.
func adapt(crd map[string]any) (string, error) {
	// The generator's version would change every file with every upgrade of it.
	if metadata, ok := crd["metadata"].(map[string]any); ok {
		delete(metadata, "annotations")
	}
	spec, _ := crd["spec"].(map[string]any)
	names, _ := spec["names"].(map[string]any)
	plural, _ := names["plural"].(string)
	if plural == "" {
		return "", errors.New("spec.names.plural is missing: this is not a CustomResourceDefinition")
	}
	versions, _ := spec["versions"].([]any)
	for i, version := range versions {
		whole, err := schemaOf(version)
		if err == nil {
			each(whole, bound)
			if names["kind"] == noDefaults {
				err = dropDefaults(whole)
			}
		}
		if err != nil {
			return "", fmt.Errorf("spec.versions[%d]: %w", i, err)
		}
	}
	return plural, nil
}

// schemaOf returns the schema of the objects of a version.
func schemaOf(version any) (map[string]any, error) {
	current := version
	for _, key := range []string{"schema", "openAPIV3Schema"} {
		object, _ := current.(map[string]any)
		current = object[key]
	}
	schema, ok := current.(map[string]any)
	if !ok {
		return nil, errors.New("there is no schema.openAPIV3Schema")
	}
	return schema, nil
}

// API servers take more than Go reads, and whoever may write one object of a kind that no typed client reads keeps all clients
// from listing the kind. So the schema takes no more than that.
const (
	// timePattern is how Kubernetes' own programs write times.
	timePattern = `^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}([.][0-9]{1,9})?Z$`
	// quantityPattern is the generator's, whose exponents could have a fraction and any size.
	quantityPattern = `^[+-]?([0-9]+([.][0-9]*)?|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]{1,2})?$`
	// maxQuantity is how long a quantity may be: long ones take time to read.
	maxQuantity = 64
)

// bound narrows one schema to what Go reads.
func bound(schema map[string]any) {
	_, quantity := schema["pattern"]
	switch {
	case schema["format"] == "date-time":
		schema["pattern"] = timePattern
		noList(schema)
	case schema["format"] == "byte":
		noList(schema)
	case schema["format"] == "int32": // API servers before 1.36 take the format for a remark
		within32Bits(schema)
	case schema["x-kubernetes-int-or-string"] != true:
	case quantity:
		schema["pattern"], schema["maxLength"] = quantityPattern, maxQuantity
	default:
		within32Bits(schema)
	}
}

// noList gives a string bounds that no list meets: an API server takes any list for a string that has a format.
func noList(schema map[string]any) {
	schema["minItems"], schema["maxItems"] = 1, 0
}

// within32Bits bounds a number on each side on which it has no bound of its own.
func within32Bits(schema map[string]any) {
	for side, limit := range map[string]int{"minimum": math.MinInt32, "maximum": math.MaxInt32} {
		if _, has := schema[side]; !has {
			schema[side] = limit
		}
	}
}

// dropDefaults removes all defaults of the spec.
func dropDefaults(whole map[string]any) error {
	properties, _ := whole["properties"].(map[string]any)
	spec, ok := properties["spec"].(map[string]any)
	if !ok {
		return errors.New("no properties.spec in the schema")
	}
	each(spec, func(schema map[string]any) { delete(schema, "default") })
	return nil
}

// each changes a schema and all that it contains.
func each(schema map[string]any, change func(map[string]any)) {
	change(schema)
	if properties, ok := schema["properties"].(map[string]any); ok {
		for _, property := range properties {
			if property, ok := property.(map[string]any); ok {
				each(property, change)
			}
		}
	}
	for _, key := range []string{"items", "additionalProperties"} {
		if nested, ok := schema[key].(map[string]any); ok {
			each(nested, change)
		}
	}
}
