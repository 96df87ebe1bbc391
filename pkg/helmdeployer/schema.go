package helmdeployer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
	helmchart "helm.sh/helm/v3/pkg/chart"
	"helm.sh/helm/v3/pkg/chartutil"

	"github.com/rancher/fleet/pkg/helmdeployer/cluster"
	"github.com/rancher/fleet/pkg/helmdeployer/fetch"
	"github.com/rancher/fleet/pkg/helmdeployer/render"
)

const (
	// ownSchema is the address that the references in a chart's schema are relative to, as in Helm.
	ownSchema = "file:///values.schema.json"
	// maxReferences and maxReferenced bound the documents that the schemas of one chart have fetched: in number, and in bytes.
	maxReferences, maxReferenced = 128, 16 << 20
)

var errInvalidValues = errors.New("the values do not meet it (correct them, or set helm.skipSchemaValidation)")

// checkValues holds values to the schemas of a chart and of the charts in it that are switched on. Helm is never left to do
// that: for a reference it reads any file of the machine, such as the agent's own token, and dials any address, such as that of a
// cloud's metadata.
func checkValues(ctx context.Context, c *helmchart.Chart, values map[string]any) error {
	if !hasSchema(c) {
		return nil
	}
	effective, err := chartutil.CoalesceValues(c, values)
	if err != nil {
		return fmt.Errorf("values of chart %.120q: %w", c.Name(), err)
	}
	// Helm 3 validates with null defaults and Helm 4 without. Charts written for either must install.
	r := &references{ctx: ctx, fetched: map[string]any{}}
	if err := r.checkTree(c, effective); !errors.Is(err, errInvalidValues) {
		return err
	}
	render.DropNullDefaults(c, effective, values)
	return r.checkTree(c, effective)
}

func hasSchema(c *helmchart.Chart) bool {
	return c.Schema != nil || slices.ContainsFunc(c.Dependencies(), hasSchema)
}

// references loads what the schemas of one chart refer to, each document once.
type references struct {
	ctx     context.Context
	fetched map[string]any
	size    int
}

func (r *references) checkTree(c *helmchart.Chart, values map[string]any) error {
	if c.Schema != nil {
		if err := r.check(c.Schema, values); err != nil {
			return fmt.Errorf("values.schema.json of chart %.120q: %w", c.Name(), err)
		}
	}
	for _, inner := range c.Dependencies() {
		if its, ok := values[inner.Name()].(map[string]any); ok {
			if err := r.checkTree(inner, its); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *references) check(raw []byte, values map[string]any) (err error) {
	defer func() {
		if why := recover(); why != nil { // the library panics at some schemas that are none
			err = fmt.Errorf("invalid schema: %v", why)
		}
	}()
	document, err := jsonschema.UnmarshalJSON(bytes.NewReader(raw))
	if err != nil {
		return fmt.Errorf("invalid JSON: %w", err)
	}
	compiler := jsonschema.NewCompiler()
	compiler.UseLoader(r)
	if err := compiler.AddResource(ownSchema, document); err != nil {
		return err
	}
	schema, err := compiler.Compile(ownSchema)
	if err != nil {
		return err
	}
	if err := schema.Validate(values); err != nil {
		_, findings, _ := strings.Cut(err.Error(), "\n") // the first line names ownSchema
		return fmt.Errorf("%w:\n%s", errInvalidValues, findings)
	}
	return nil
}

// Load is called for each document but the schema itself and the standards' own.
func (r *references) Load(address string) (any, error) {
	at, err := url.Parse(address)
	if err != nil {
		return nil, errors.New("invalid URL")
	}
	switch at.Scheme {
	case "urn": // to Helm they say nothing
		return true, nil
	case "http", "https":
		return r.fetch(address)
	default:
		return nil, errors.New("references to files outside of the schema are not supported: inline them in the schema")
	}
}

func (r *references) fetch(address string) (any, error) {
	if document, ok := r.fetched[address]; ok {
		return document, nil
	}
	if len(r.fetched) >= maxReferences || r.size >= maxReferenced {
		return nil, fmt.Errorf("the chart refers to more than %d documents or %d MiB: set helm.skipSchemaValidation", maxReferences, maxReferenced>>20)
	}
	ended := cluster.Waiting(r.ctx)
	data, err := fetch.Document(r.ctx, address)
	ended()
	if err != nil {
		return nil, err
	}
	document, err := jsonschema.UnmarshalJSON(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	r.fetched[address], r.size = document, r.size+len(data)
	return document, nil
}
