package install

import (
	"context"
	"fmt"
	"net/url"

	"helm.sh/helm/v3/pkg/chartutil"
	"helm.sh/helm/v3/pkg/release"
	"k8s.io/client-go/rest"

	"github.com/rancher/fleet/pkg/common/config"
	"github.com/rancher/fleet/pkg/kube/clientconfig"
	"github.com/rancher/fleet/pkg/kube/userclient"
	"github.com/rancher/fleet/pkg/registration"
)

const tlsModeValue = "agentTLSMode"

// verifiedCA returns the kubeconfig's CA if it verifies an address, because agents would trust nothing else. If the address does not
// answer on this machine, it is enough that the API server's certificate is valid for it.
func verifiedCA(ctx context.Context, kubeconfig *rest.Config, ca []byte, address string) []byte {
	parsed, err := url.Parse(address)
	if len(ca) == 0 || err != nil || address == kubeconfig.Host { // the chart reports an invalid address
		return ca
	}
	err = clientconfig.Probe{Address: address}.Run(ctx, config.TLSStrict, ca)
	if err != nil && !clientconfig.IsUntrusted(err) {
		err = clientconfig.Probe{Address: kubeconfig.Host, ServerName: parsed.Hostname(), Proxy: kubeconfig.Proxy}.Run(ctx, config.TLSStrict, ca)
	}
	if err != nil {
		return nil
	}
	return ca
}

// checkTrust refuses an address that only the system's roots verify. For a hub that had system-store by default, it sets that mode in values instead.
func checkTrust(ctx context.Context, current *release.Release, values chartutil.Values, logf userclient.Logf) error {
	if !needsSystemStore(ctx, current, values) {
		return nil
	}
	address := text(values, registration.KeyAPIServerURL)
	if !hadSystemStore(current) { // what this machine sees must not weaken the agents' trust
		return fmt.Errorf("only the system's roots verify %s, and apiServerCA does not: if its certificate is a public one, add --set apiServerCA= "+
			"and do not pass --api-server-ca-file; if a proxy inspects this machine's connections, add --set agentTLSMode=%s", address, config.TLSStrict)
	}
	values[tlsModeValue] = config.TLSSystemStore
	logf("Warning: only the system's roots verify %s, and apiServerCA does not, so the hub uses agentTLSMode %s. If its certificate is a public one, "+
		"run this command again with --set apiServerCA=,agentTLSMode=. Do not pass --api-server-ca-file then.", address, config.TLSSystemStore)
	return nil
}

// needsSystemStore reports whether agents could not connect with the CA that an existing hub keeps. Removing that instead would
// import every cluster again, also those with their own route.
func needsSystemStore(ctx context.Context, current *release.Release, values chartutil.Values) bool {
	if !needsProbe(current, values) {
		return false
	}
	probe, ca := clientconfig.Probe{Address: text(values, registration.KeyAPIServerURL)}, []byte(text(values, registration.KeyAPIServerCA))
	return clientconfig.IsUntrusted(probe.Run(ctx, "", ca)) && probe.Run(ctx, config.TLSSystemStore, ca) == nil
}

// needsProbe reports whether a hub without a mode loses the former default, or keeps its CA for a new address.
func needsProbe(current *release.Release, values chartutil.Values) bool {
	if text(values, tlsModeValue) != "" || current == nil || current.Chart == nil {
		return false
	}
	if hadSystemStore(current) {
		_, asksForNewDefault := values[tlsModeValue]
		return !asksForNewDefault
	}
	keeps := func(key string) bool { return text(current.Config, key) == text(values, key) }
	return keeps(registration.KeyAPIServerCA) && !keeps(registration.KeyAPIServerURL)
}

// hadSystemStore reports whether the release's chart has the former default.
func hadSystemStore(current *release.Release) bool {
	return text(current.Chart.Values, tlsModeValue) == config.TLSSystemStore
}
