package render

import (
	"bytes"
	"fmt"
)

// Run takes what the chart rendered and returns what is to be applied.
//
// Deprecated: use Render. A Helm 3 post-renderer can neither change nor add hooks.
func (f *Finish) Run(rendered *bytes.Buffer) (*bytes.Buffer, error) {
	objects, err := Decode(rendered.Bytes())
	if err != nil {
		return nil, fmt.Errorf("rendered chart: %w", err)
	}
	objects, err = f.Objects(objects)
	if err != nil {
		return nil, err
	}
	if f.Accept != nil {
		if err := f.Accept(objects); err != nil {
			return nil, err
		}
	}
	manifest, err := Encode(objects)
	if err != nil {
		return nil, err
	}
	return bytes.NewBuffer(manifest), nil
}
