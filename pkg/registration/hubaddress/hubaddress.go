// Package hubaddress is what the hub announces to a token-joined agent about how to reach it. The announcement is an
// annotation on the heartbeat Lease, so the agent gets it with every heartbeat, without another request or permission.
package hubaddress

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"

	fleet "github.com/rancher/fleet/pkg/apis/fleet.cattle.io/v1alpha1"
	"github.com/rancher/fleet/pkg/common/config"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/registration"
)

// Values of names.HubAddressAnnotation.
const (
	// Keep leaves the agent's URL and CA as they are.
	Keep = "keep"
	// KeepURL gives the agent only the hub's CA, for a site with its own route to the same API server.
	KeepURL = "keep-url"
	// Follow gives the agent the configured address even if that has not changed since the agent joined.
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
	return shortHash(strings.TrimRight(a.URL, "/")) + a.caDigest()
}

// SharesCA reports whether the address with that digest has the same CA.
func (a Address) SharesCA(digest string) bool { return strings.HasSuffix(digest, a.caDigest()) }

func (a Address) caDigest() string { return shortHash(strings.Join(strings.Fields(a.CA), "")) }

func shortHash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:8])
}

// ChoiceOf returns a Cluster's names.HubAddressAnnotation, which is empty if it is not set.
func ChoiceOf(c *fleet.Cluster) (string, error) {
	switch choice := c.Annotations[names.HubAddressAnnotation]; choice {
	case "", Keep, KeepURL, Follow:
		return choice, nil
	default:
		return "", fmt.Errorf("annotation %s is %.40q: use %s, %s or %s", names.HubAddressAnnotation, choice, Keep, KeepURL, Follow)
	}
}

// Announcement is the value of names.AnnouncementAnnotation.
type Announcement struct {
	// Digest is that of the configured address.
	Digest string `json:"digest,omitempty"`
	// Changed is set once the configured address has changed. Until then an agent keeps the one it was installed with.
	Changed bool `json:"changed,omitempty"`
	// MoveTo is set only until the agent has switched, to keep the CA out of every heartbeat. Without a URL, the agent
	// keeps its own.
	MoveTo *Address `json:"moveTo,omitempty"`
	// CAOnly means that the hub does not ask for the TLS mode system-store, so an agent that has it only by default may give it up.
	CAOnly bool `json:"caOnly,omitempty"`
	// SystemStore means that the hub has changed to that mode, so an agent without a mode follows. A hub that has had it since an
	// earlier version may have it only by default, and sets neither field.
	SystemStore bool `json:"systemStore,omitempty"`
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

// Announce returns the annotation that follows previous on a Cluster's Lease. It is usually empty for an imported Cluster, which
// gets its settings by another import.
func Announce(previous string, c *fleet.Cluster, cfg config.Config, hubKey ed25519.PublicKey) string {
	last, _ := Parse(previous)
	hasSystemStore := cfg.AgentTLSMode == config.TLSSystemStore
	changedToSystemStore := hasSystemStore && (last.CAOnly || last.SystemStore)
	switch isImported := c.Spec.KubeConfigSecret != ""; {
	case isImported && registration.HadSystemStore(c, cfg):
		return Announcement{CAOnly: true}.encode()
	case isImported && changedToSystemStore && c.Status.AgentTLSMode == config.TLSSystemStore: // with this status, no import may be due
		return Announcement{SystemStore: true}.encode()
	case isImported:
		return ""
	}
	next := Announcement{Digest: last.Digest, Changed: last.Changed, CAOnly: !hasSystemStore, SystemStore: changedToSystemStore}
	if address := Configured(cfg); address.URL != "" {
		next.Digest = address.Digest()
		next.Changed = last.Changed || last.Digest != "" && last.Digest != next.Digest
		next.MoveTo = moveTo(c, address, next.Changed)
	}
	if cfg.RecoveryURL != "" {
		next.RecoveryURL, next.HubKey = cfg.RecoveryURL, hubKey
		if hubKey == nil { // a damaged identity Secret must not unpin the key in the backup
			next.HubKey = last.HubKey
		}
	}
	return next.encode()
}

func (a Announcement) encode() string {
	annotation, _ := json.Marshal(a) // strings and bytes always encode
	return string(annotation)
}

func moveTo(c *fleet.Cluster, address Address, changed bool) *Address {
	used := c.Status.Agent.HubAddress
	switch choice, err := ChoiceOf(c); {
	case err != nil: // `fleet cluster addresses` reports it
		return nil
	case choice == KeepURL && !address.SharesCA(used):
		return &Address{CA: address.CA}
	case (choice == Follow || choice == "" && changed) && used != address.Digest():
		return &address
	}
	return nil
}
