package sources_test

import (
	"cmp"
	"encoding/binary"
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	ociserver "github.com/google/go-containerregistry/pkg/registry"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"helm.sh/helm/v3/pkg/chart"
	"helm.sh/helm/v3/pkg/chartutil"
	"helm.sh/helm/v3/pkg/registry"
	"helm.sh/helm/v3/pkg/repo"
)

const (
	username, password = "user", "s3cret"
	template           = `{apiVersion: v1, kind: ConfigMap, metadata: {name: "{{ .Release.Name }}"}, data: {value: "{{ .Chart.Version }} {{ .Values.color }}"}}` +
		`{{ if hasSuffix "broken" .Chart.Version }}{{ fail "this version is broken" }}{{ end }}`
)

// chartServer is a Helm repository and an OCI registry with a password and a private CA.
type chartServer struct {
	*httptest.Server
	dir, host, ca string
	down          atomic.Bool
	// isPublic lets anonymous requests in, and gotPassword is set by any other.
	isPublic, gotPassword atomic.Bool
	// newPassword replaces the usual one, if it is set.
	newPassword atomic.Pointer[string]
	// repacks gives each download of an archive from the Helm repository other bytes.
	repacks   atomic.Bool
	downloads atomic.Uint32
}

func (s *chartServer) password() string { return *cmp.Or(s.newPassword.Load(), new(password)) }

func newChartServer(t *testing.T, versions ...string) *chartServer {
	t.Helper()
	s, routes := &chartServer{dir: t.TempDir()}, http.NewServeMux()
	routes.Handle("/", http.FileServer(http.Dir(s.dir)))
	routes.Handle("/v2/", ociserver.New(ociserver.Logger(log.New(io.Discard, "", 0))))
	s.Server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, sent, hasAuth := r.BasicAuth()
		if hasAuth {
			s.gotPassword.Store(true)
		}
		switch {
		case s.down.Load():
			w.WriteHeader(http.StatusServiceUnavailable)
		case !s.isPublic.Load() && (user != username || sent != s.password()):
			w.Header().Set("WWW-Authenticate", `Basic realm="charts"`)
			w.WriteHeader(http.StatusUnauthorized)
		case s.repacks.Load() && strings.HasSuffix(r.URL.Path, ".tgz"):
			assert.NoError(t, s.repack(w, path.Base(r.URL.Path)))
		default:
			routes.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(s.Close)
	s.host, s.ca = s.Listener.Addr().String(), string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
	for _, version := range versions {
		s.publish(t, version)
	}
	return s
}

// repack changes the modification time in an archive's gzip header.
func (s *chartServer) repack(w io.Writer, name string) error {
	archive, err := os.ReadFile(filepath.Join(s.dir, name))
	if err != nil {
		return err
	}
	binary.LittleEndian.PutUint32(archive[4:], s.downloads.Add(1))
	_, err = w.Write(archive)
	return err
}

func (s *chartServer) publish(t *testing.T, version string) {
	t.Helper()
	s.publishBuild(t, version, "plain")
}

// publishBuild packages, indexes and pushes a version of the chart "app" with Helm's own code. color is the default of that value.
func (s *chartServer) publishBuild(t *testing.T, version, color string) {
	t.Helper()
	file, err := chartutil.Save(&chart.Chart{
		Metadata:  &chart.Metadata{APIVersion: chart.APIVersionV2, Name: "app", Version: version},
		Raw:       []*chart.File{{Name: "values.yaml", Data: []byte("color: " + color)}},
		Templates: []*chart.File{{Name: "templates/cm.yaml", Data: []byte(template)}},
	}, s.dir)
	require.NoError(t, err)
	index, err := repo.IndexDirectory(s.dir, "")
	require.NoError(t, err)
	require.NoError(t, index.WriteFile(s.dir+"/index.yaml", 0o600))

	archive, err := os.ReadFile(file)
	require.NoError(t, err)
	client, err := registry.NewClient(registry.ClientOptHTTPClient(s.Client()), registry.ClientOptBasicAuthAllHosts(username, s.password()))
	require.NoError(t, err)
	_, err = client.Push(archive, s.host+"/charts/app:"+version)
	require.NoError(t, err)
}
