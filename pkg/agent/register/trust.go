package register

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rancher/fleet/pkg/agent/pace"
	"github.com/rancher/fleet/pkg/common/config"
	"github.com/rancher/fleet/pkg/common/names"
	"github.com/rancher/fleet/pkg/kube/clientconfig"
	"github.com/rancher/fleet/pkg/registration"
	"github.com/rancher/fleet/pkg/registration/agentoptions"
)

// An agent that has the TLS mode system-store only by default gives it up once it has connected with its CA alone. It records that on
// its credential, because a restricted agent may not write its ConfigMap. An agent without a mode follows the hub's system-store, and gives
// it up in the same way.

const topicTrust topic = "trust"

// hasSystemStoreByDefault is false if a flag, a Helm value or an edit has chosen that mode. The hub announces whether it has.
func (s *store) hasSystemStoreByDefault(ctx context.Context, cm *corev1.ConfigMap) (bool, error) {
	if read, _, _ := readSettings(cm); read.TLSMode != config.TLSSystemStore { // observeConfig reports an error
		return false, nil
	}
	if record := agentoptions.ParseRecord(cm.Data[agentoptions.RecordKey]); !record.IsEmpty() {
		return agentoptions.SourceOf(agentoptions.TLSMode, agentoptions.Digest(config.TLSSystemStore), record) == agentoptions.Hub, nil
	}
	isExplicit, releaseName := cm.Annotations[registration.ExplicitTLSModeAnnotation] != "", cm.Annotations[releaseNameAnnotation]
	if isExplicit || releaseName == "" {
		return !isExplicit, nil
	}
	revision, err := s.latestRevision(ctx, releaseName)
	return err == nil && !setsSystemStore(revision), err
}

// setsSystemStore looks at the values that Helm was given, at any depth, because the agent's chart may be a subchart. It assumes so
// for a revision that cannot be read.
func setsSystemStore(revision corev1.Secret) bool {
	if revision.Data == nil {
		return false
	}
	unzipped, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, bytes.NewReader(revision.Data["release"])))
	var release struct{ Config json.RawMessage }
	if err != nil || json.NewDecoder(unzipped).Decode(&release) != nil {
		return true
	}
	return bytes.Contains(release.Config, []byte(`"agentTLSMode":"system-store"`))
}

// isTightened reports whether the ConfigMap's mode no longer applies.
func (snap snapshot) isTightened() bool {
	return snap.hasSystemStoreByDefault && snap.credential != nil && snap.credential.Annotations[registration.CAVerifiedAnnotation] != ""
}

// tlsMode returns the mode for this credential, given that of the settings.
func (c storedCredential) tlsMode(configured string) string {
	if configured == "" && c.followsSystemStore {
		return config.TLSSystemStore
	}
	return configured
}

// forHubOf returns the settings for registering again with the hub of a credential.
func (s settings) forHubOf(c storedCredential) settings {
	s.followsSystemStore = s.TLSMode == "" && c.followsSystemStore
	s.TLSMode = c.tlsMode(s.TLSMode)
	return s
}

// tightenTrust tries the current credential once with its CA alone, if that is due.
func (s *Supervisor) tightenTrust(ctx context.Context, isDue bool) {
	if isDue && s.trust != nil && s.trust.key == s.current.key {
		return
	}
	s.trust.stop()
	s.trust = nil
	if !isDue {
		return
	}
	c := s.current.stored
	s.trust = launch(ctx, s.current.key, func(ctx context.Context) struct{} {
		backoff := pace.Backoff{First: s.Pace.RetryFirst, Max: s.Pace.RetryMax, Random: s.Random}
		for s.tryCA(ctx, c) != nil {
			if pace.Sleep(ctx, s.Clock, backoff.Next()) != nil {
				break
			}
		}
		return struct{}{}
	})
}

// trustSystemStore stores the credential without the record that its CA is enough, for a hub that asks for system-store.
func (s *Supervisor) trustSystemStore(ctx context.Context, c storedCredential) error {
	s.reporter.logged(topicTrust, config.TLSSystemStore, "Trusting the system's roots too, because the hub has agentTLSMode system-store")
	return s.store.write(ctx, names.AgentCredentialStore, func(secret *corev1.Secret) bool {
		isCurrent := bytes.Equal(secret.Data[registration.KeyKubeconfig], c.kubeconfig)
		delete(secret.Annotations, registration.CAVerifiedAnnotation)
		secret.Data = c.data()
		return isCurrent
	})
}

// tryCA returns an error if it has no answer yet.
func (s *Supervisor) tryCA(ctx context.Context, c storedCredential) error {
	c.followsSystemStore = false
	_, err := s.testCredentialOnce(ctx, c, "")
	if clientconfig.IsUntrusted(err) {
		s.reporter.logged(topicTrust, c.address().Digest(), fmt.Sprintf("Still trusting the system's roots, because apiServerCA does not verify %s", c.server))
		return nil
	}
	if err != nil {
		return err
	}
	return s.store.write(ctx, names.AgentCredentialStore, func(secret *corev1.Secret) bool {
		isTested := bytes.Equal(secret.Data[registration.KeyKubeconfig], c.kubeconfig)
		metav1.SetMetaDataAnnotation(&secret.ObjectMeta, registration.CAVerifiedAnnotation, "true")
		return isTested
	})
}
