// Package hubaddress is what the hub announces to a token-joined agent about how to reach it. The announcement is an
// annotation on the heartbeat Lease, so the agent gets it with every heartbeat, without another request or permission.
package hubaddress

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"strings"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/config"
	"github.com/rancher/fleet/pkg/names"
)

// Values of names.HubAddressAnnotation.
const (
	Keep   = "keep"
	Follow = "follow"
)

// Address is the URL and CA of the hub's API server.
type Address struct {
	URL string `json:"url"`
	CA  string `json:"ca,omitempty"`
}

// Configured is the address in the hub's configuration.
func Configured(cfg config.Config) Address {
	return Address{URL: strings.TrimSpace(cfg.APIServerURL), CA: string(cfg.APIServerCA)}
}

// Digest identifies an address, ignoring the differences that copying it into Helm values causes.
func (a Address) Digest() string {
	sum := sha256.Sum256([]byte(strings.TrimRight(a.URL, "/") + "\n" + strings.Join(strings.Fields(a.CA), "")))
	return hex.EncodeToString(sum[:8])
}

// Announcement is the value of names.AnnouncementAnnotation.
type Announcement struct {
	// Digest is that of the configured address.
	Digest string `json:"digest,omitempty"`
	// Changed is set once the configured address has changed. Until then an agent keeps the one it was installed with.
	Changed bool `json:"changed,omitempty"`
	// MoveTo is set only until the agent has switched, to keep the CA out of every heartbeat.
	MoveTo *Address `json:"moveTo,omitempty"`
	// RecoveryURL and HubKey are empty if recovery is disabled.
	RecoveryURL string            `json:"recoveryURL,omitempty"`
	HubKey      ed25519.PublicKey `json:"hubKey,omitempty"`
}

// Parse reads an announcement, and reports whether there is a valid one.
func Parse(annotation string) (Announcement, bool) {
	var a Announcement
	if json.Unmarshal([]byte(annotation), &a) != nil {
		return Announcement{}, false
	}
	return a, true
}

// Announce returns the annotation that follows previous on a Cluster's Lease. It is empty for an imported Cluster, which
// gets a new address by another import.
func Announce(previous string, c *fleet.Cluster, cfg config.Config, hubKey ed25519.PublicKey) string {
	if c.Spec.KubeConfigSecret != "" {
		return ""
	}
	last, _ := Parse(previous)
	next := Announcement{Digest: last.Digest, Changed: last.Changed}
	if address := Configured(cfg); address.URL != "" {
		next.Digest = address.Digest()
		next.Changed = last.Changed || last.Digest != "" && last.Digest != next.Digest
		choice := c.Annotations[names.HubAddressAnnotation]
		if (next.Changed && choice != Keep || choice == Follow) && c.Status.Agent.HubAddress != next.Digest {
			next.MoveTo = &address
		}
	}
	if cfg.RecoveryURL != "" {
		next.RecoveryURL, next.HubKey = cfg.RecoveryURL, hubKey
		if hubKey == nil { // a damaged identity Secret must not unpin the key in the backup
			next.HubKey = last.HubKey
		}
	}
	annotation, _ := json.Marshal(next) // strings and bytes always encode
	return string(annotation)
}
