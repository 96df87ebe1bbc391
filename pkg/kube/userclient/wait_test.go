package userclient

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

func TestWaitLogsAnErrorOnceWhileTheKubeletRetries(t *testing.T) {
	const denied = `failed to pull and unpack image "r/fleet:v1": 401 Unauthorized`
	for cause, states := range map[string][]*corev1.ContainerStateWaiting{
		denied: {
			{Reason: "ErrImagePull", Message: denied},
			{Reason: "ImagePullBackOff", Message: `Back-off pulling image "r/fleet:v1": ErrImagePull: ` + denied},
			{Reason: "ImagePullBackOff", Message: `Failed to pull image "r/fleet:v1": ` + denied},
			nil,
		},
		"CrashLoopBackOff": {
			{Reason: "CrashLoopBackOff", Message: "back-off 10s restarting failed container"},
			nil,
			{Reason: "CrashLoopBackOff", Message: "back-off 20s restarting failed container"},
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			var lines []string
			logf := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
			polls := 0
			err := Wait(t.Context(), time.Minute, logf, func(context.Context) (string, error) {
				state := corev1.ContainerState{Waiting: states[min(polls, 3*len(states))%len(states)]}
				polls++
				pod := corev1.Pod{Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{State: state}}}}
				return "Waiting" + diagnose(&appsv1.Deployment{}, []corev1.Pod{pod}, nil), nil
			})
			require.Len(t, lines, 2)
			assert.Contains(t, lines[0], cause)
			assert.Equal(t, "Waiting", lines[1])
			assert.ErrorContains(t, err, cause, "a timeout has the current status, and not the last logged one")
		})
	}
}
