// Package dashboard serves a read-only web view of a hub on loopback. Pages are rendered on the server from an
// overview.Snapshot, and a small script refreshes them in place.
package dashboard

import (
	"bytes"
	"embed"
	"html/template"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/rancher/fleet/pkg/overview"
)

const contentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

//go:embed assets templates
var files embed.FS

// Server renders the dashboard.
type Server struct {
	// Hub is the address of the API server. Workspace is empty for all workspaces.
	Hub, Workspace string
	Snapshot       func() overview.Snapshot
}

// page is the input of the templates. Grid is set on the overview, Cluster on the page of a cluster that exists.
type page struct {
	Title, Hub, Workspace string
	Snapshot              overview.Snapshot
	Report                overview.Report
	Grid                  *grid
	Cluster               *overview.ClusterDetail
}

// Listen opens a port on loopback. The dashboard has no login, so the address is not configurable.
func Listen(port int) (net.Listener, error) {
	return net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
}

// Handler serves the pages and their assets.
func (s Server) Handler() http.Handler {
	templates := template.Must(template.New("").Funcs(templateFuncs).ParseFS(files, "templates/*.html"))
	mux := http.NewServeMux()
	mux.Handle("GET /assets/{file}", http.FileServerFS(files))
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		p := s.page("Overview")
		p.Grid = newGrid(p.Snapshot, r.URL.Query())
		render(w, templates, p)
	})
	mux.HandleFunc("GET /clusters/{workspace}/{name}", func(w http.ResponseWriter, r *http.Request) {
		p := s.page(r.PathValue("name"))
		p.Cluster = p.Snapshot.Cluster(r.PathValue("workspace"), r.PathValue("name"))
		render(w, templates, p)
	})
	return localOnly(mux)
}

func (s Server) page(title string) page {
	p := page{Title: title, Workspace: s.Workspace, Snapshot: s.Snapshot()}
	if address, err := url.Parse(s.Hub); err == nil {
		p.Hub = address.Host // without credentials
	}
	p.Report = p.Snapshot.Report()
	return p
}

func render(w http.ResponseWriter, templates *template.Template, p page) {
	var body bytes.Buffer
	if err := templates.ExecuteTemplate(&body, "layout.html", p); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	if p.Grid == nil && p.Cluster == nil {
		w.WriteHeader(http.StatusNotFound)
	}
	_, _ = body.WriteTo(w)
}

// localOnly keeps other websites from reading the dashboard, including by DNS rebinding. Any port is allowed, for SSH tunnels.
func localOnly(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := strings.ToLower((&url.URL{Host: r.Host}).Hostname())
		if !slices.Contains([]string{"127.0.0.1", "localhost", "::1"}, host) {
			http.Error(w, "Unexpected Host header: open the dashboard at 127.0.0.1 or localhost.", http.StatusForbidden)
			return
		}
		w.Header().Set("Content-Security-Policy", contentSecurityPolicy)
		w.Header().Set("Cross-Origin-Resource-Policy", "same-origin")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set("Cache-Control", "no-store")
		next.ServeHTTP(w, r)
	})
}
