package clientconfig

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/rancher/fleet/pkg/kube/kubetest"
)

func TestACallWithoutAnAnswerEndsAndAWatchDoesNot(t *testing.T) {
	server := kubetest.New(t)
	cfg := server.Config()
	const limit = 200 * time.Millisecond
	WithCallTimeout(cfg, limit)
	clients, err := kubernetes.NewForConfig(cfg)
	require.NoError(t, err)
	ctx := kubetest.Context(t)

	watch, err := clients.CoreV1().Secrets("ns").Watch(ctx, metav1.ListOptions{})
	require.NoError(t, err)
	defer watch.Stop()

	server.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		if kubetest.IsWatch(r) {
			return false
		}
		server.Hang(r)
		return true
	})
	begin := time.Now()
	_, err = clients.CoreV1().Secrets("ns").Get(ctx, "s", metav1.GetOptions{})
	assert.ErrorIs(t, err, context.DeadlineExceeded)
	assert.GreaterOrEqual(t, time.Since(begin), limit)

	// By now the watch is older than a call may be.
	server.Put(&corev1.Secret{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"}, ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "s"}})
	event := kubetest.Receive(t, watch.ResultChan(), "an event on the old watch")
	assert.Equal(t, "s", event.Object.(*corev1.Secret).Name)
}

func TestTheBodyIsReadWithinTheDeadlineToo(t *testing.T) {
	server := kubetest.New(t)
	server.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		w.WriteHeader(http.StatusOK)
		w.(http.Flusher).Flush()
		server.Hang(r)
		return true
	})
	cfg := server.Config()
	WithCallTimeout(cfg, 200*time.Millisecond)
	clients, err := kubernetes.NewForConfig(cfg)
	require.NoError(t, err)

	_, err = clients.CoreV1().Secrets("ns").Get(kubetest.Context(t), "s", metav1.GetOptions{})

	assert.ErrorIs(t, err, context.DeadlineExceeded)
}

func TestAnAnswerOfTheLargestSizeIsReadWhole(t *testing.T) {
	const max = 100
	for name, reader := range map[string]func(io.Reader) io.Reader{
		"at once":      func(r io.Reader) io.Reader { return r },
		"by the byte":  iotest.OneByteReader,
		"EOF with it":  iotest.DataErrReader,
		"half of each": iotest.HalfReader,
	} {
		t.Run(name, func(t *testing.T) {
			for size, whole := range map[int]bool{0: true, 1: true, max - 1: true, max: true, max + 1: false, 3 * max: false} {
				refusal := &tooLarge{max: max}
				body := &boundedBody{ReadCloser: io.NopCloser(reader(strings.NewReader(strings.Repeat("x", size)))), left: max, refusal: refusal}

				read, err := io.ReadAll(body)

				if whole {
					assert.NoError(t, err, size)
					assert.Len(t, read, size)
					continue
				}
				assert.ErrorIs(t, err, refusal, size)
				assert.Len(t, read, max, size)
				_, err = body.Read(make([]byte, 1))
				assert.ErrorIs(t, err, refusal, "it stays refused")
			}
		})
	}
}

func TestAWatchMayBringMoreThanAnAnswer(t *testing.T) {
	server := kubetest.New(t)
	cfg := server.Config()
	withBoundedAnswers(cfg, 2000)
	clients, err := kubernetes.NewForConfig(cfg)
	require.NoError(t, err)
	watch, err := clients.CoreV1().ConfigMaps("ns").Watch(kubetest.Context(t), metav1.ListOptions{})
	require.NoError(t, err)
	defer watch.Stop()

	for i := range 10 {
		object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: fmt.Sprint("c-", i)}, Data: map[string]string{"k": strings.Repeat("x", 1000)}}
		object.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "ConfigMap"}
		server.Put(object)
	}
	for i := range 10 {
		event := kubetest.Receive(t, watch.ResultChan(), "an event")
		assert.Equal(t, fmt.Sprint("c-", i), event.Object.(*corev1.ConfigMap).Name)
	}
	_, err = clients.CoreV1().ConfigMaps("ns").List(kubetest.Context(t), metav1.ListOptions{})
	assert.ErrorContains(t, err, "larger than 2000 bytes", "the bound was in force")
}

// The agent does what its hub says, however much that is.
func TestAnAgentReadsAllThatItsHubSays(t *testing.T) {
	ca, err := newAuthority("private")
	require.NoError(t, err)
	server := ca.serveTLS(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = w.Write(bytes.Repeat([]byte(" "), MaxResponseBytes+1))
		answerVersion(w, r)
	})
	data, err := BuildKubeconfig(server.URL, ca.pem, "token", "")
	require.NoError(t, err)
	cfg, err := ForAgent(data, TLSStrict, time.Minute)
	require.NoError(t, err)

	assert.NoError(t, call(t, cfg))
}

// A server of a kubeconfig could send the hub to what only the hub can reach, such as the metadata of its machine.
func TestARedirectIsNotFollowed(t *testing.T) {
	private := mustAuthority(t, "private")
	var reached atomic.Int32
	inside := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { reached.Add(1) }))
	t.Cleanup(inside.Close)
	for _, code := range []int{301, 302, 303, 307, 308} {
		server := private.serveTLS(t, func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, inside.URL+"/secret", code) })
		kubeconfig, err := BuildKubeconfig(server.URL, private.pem, marker, "ns")
		require.NoError(t, err)
		elsewhere := func([]byte, string, time.Duration) (*rest.Config, error) {
			direct := ProxyEnv{Proxy: func(*http.Request) (*url.URL, error) { return nil, nil }}
			return ForPreflight(server.URL, private.pem, marker, TLSStrict, direct, time.Minute)
		}
		for _, connect := range []func([]byte, string, time.Duration) (*rest.Config, error){ForDownstream, ForAgent, elsewhere} {
			cfg, err := connect(kubeconfig, TLSStrict, time.Minute)
			require.NoError(t, err)
			err = call(t, cfg)
			require.ErrorContains(t, err, "redirects")
			assert.NotContains(t, err.Error(), "secret", "where it leads is the server's word")
			var redirect *RedirectError
			require.ErrorAs(t, err, &redirect)
			assert.Equal(t, RedirectError{Status: code, Location: inside.URL + "/secret"}, *redirect)
		}
	}
	assert.Zero(t, reached.Load())
}
