package helmdeployer

import (
	"helm.sh/helm/v3/pkg/chartutil"
	"helm.sh/helm/v3/pkg/engine"
	"helm.sh/helm/v3/pkg/release"
	"helm.sh/helm/v3/pkg/storage/driver"

	"github.com/rancher/fleet/pkg/helmdeployer/render"
)

// render renders the bundle for the next revision, and has Helm's storage complete the release that an action creates from it.
func (op *operation) render(finish *render.Finish) (*render.Result, error) {
	cfg, err := op.config.RESTClientGetter.ToRESTConfig()
	if err != nil {
		return nil, err
	}
	in := render.Context{Engine: engine.New(cfg), Release: op.releaseOptions(), Capabilities: op.config.Capabilities, Values: op.values}
	in.Engine.EnableDNS = !op.job.helm().DisableDNS
	if !op.isInstall() {
		in.Previous = op.base()
	}
	rendered, err := finish.Render(in)
	if err != nil {
		return nil, err
	}
	op.config.Releases.Driver = completingDriver{op.config.Releases.Driver, rendered}
	return rendered, nil
}

// releaseOptions returns .Release as Helm's install and upgrade set it.
func (op *operation) releaseOptions() chartutil.ReleaseOptions {
	options := chartutil.ReleaseOptions{Name: op.name, Namespace: op.namespace, Revision: 1, IsInstall: op.isInstall()}
	if !options.IsInstall {
		options.Revision, options.IsUpgrade = op.last.Version+1, true
	}
	return options
}

// completingDriver completes a release when Helm first stores it, which is before Helm runs any hook.
type completingDriver struct {
	driver.Driver
	rendered *render.Result
}

// Create implements driver.Driver.
func (d completingDriver) Create(key string, created *release.Release) error {
	d.rendered.Complete(created)
	return d.Driver.Create(key, created)
}
