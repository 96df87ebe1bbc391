package quarantine

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"time"

	"github.com/sirupsen/logrus"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/utils/clock"
)

const (
	// crashFile receives the Go runtime's report of an unrecovered panic or a fatal error.
	crashFile  = "crash.log"
	podTimeout = 10 * time.Second
)

// Start opens the Tracker of this process in the temporary directory. id separates agents that share that directory, and pod
// is empty outside a Pod. If the directory is not writable, Start logs a warning and returns nil.
func Start(ctx context.Context, id string, pods corev1client.PodInterface, pod string, clock clock.PassiveClock) *Tracker {
	dir := filepath.Join(os.TempDir(), fmt.Sprintf("fleet-agent-bundles-%.8x", sha256.Sum256([]byte(id))))
	report := filepath.Join(dir, crashFile)
	t, err := Open(dir, clock, func() bool {
		info, err := os.Stat(report)
		return err == nil && info.Size() > 0 || wasOOMKilled(ctx, pods, pod)
	})
	if err != nil {
		logrus.Warnf("Bundles that crash the agent cannot be quarantined: %v", err)
		return nil
	}
	t.warnOnce(recordCrashes(report))
	return t
}

// Stop removes the directory, unless it still holds a marker.
func (t *Tracker) Stop() {
	if t != nil {
		_ = os.Remove(filepath.Join(t.dir, crashFile))
		_ = os.Remove(t.dir)
	}
}

func recordCrashes(path string) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(debug.SetCrashOutput(file, debug.CrashOptions{}), file.Close())
}

func wasOOMKilled(ctx context.Context, pods corev1client.PodInterface, name string) bool {
	if name == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, podTimeout)
	defer cancel()
	pod, err := pods.Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		logrus.Debugf("Cannot read why the previous agent process exited: %v", err)
		return false
	}
	return slices.ContainsFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool {
		// The kubelet may not have reported the restart yet.
		last := cmp.Or(c.State.Terminated, c.LastTerminationState.Terminated)
		return last != nil && last.Reason == "OOMKilled"
	})
}
