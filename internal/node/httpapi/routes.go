package httpapi

import (
	"encoding/json"
	"net/http"
	"net/url"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"weensydb/internal/node/httpapi/console"
	"weensydb/internal/node/httpapi/metrics"
	"weensydb/internal/node/httpapi/rpc"
)

// maxScrapes limits concurrent scrapes. Each locks every stripe and opens files in /proc.
const maxScrapes = 4

// ConfigPath is the path at which Options.ConfigReport is served.
const ConfigPath = "/admin/config"

// A route is a pattern of http.ServeMux with its handler and its access rule.
type route struct {
	pattern string
	rule    rule
	handle  http.HandlerFunc
}

func (s *Server) routes() []route {
	routes := []route{
		{"GET /healthz", anyone, healthz},
		{"GET /readyz", anyone, s.readyz},
		{"GET /metrics", readers, s.scrapes()},
		{"GET " + ConfigPath, admins, s.serveConfig},
		{console.PagePattern, visitors, console.ServePage},
		{console.AssetPattern, visitors, console.ServeAsset},
	}
	routes = append(routes, s.callRoutes()...)
	for pattern, handle := range s.options.Profiler {
		routes = append(routes, route{pattern, admins, handle})
	}
	return routes
}

// Patterns returns the patterns of all routes but those of the profiler.
func Patterns() (patterns []string) {
	for _, r := range new(Server).routes() {
		patterns = append(patterns, r.pattern)
	}
	return patterns
}

// handler serves the routes, and answers 404 or 405 otherwise.
func (s *Server) handler() http.Handler {
	mux := http.NewServeMux()
	for _, r := range s.routes() {
		mux.Handle(r.pattern, s.guarded(r))
	}
	procedures := map[string]http.Handler{} // a shortcut: mux takes as long to match as a get takes to execute
	for _, path := range rpc.Procedures() {
		procedures[path], _ = mux.Handler(&http.Request{Method: http.MethodPost, URL: &url.URL{Path: path}})
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost { // a call
			growStack(0)
		}
		s.gate().Dispatched.Add(1)
		c := connOf(r.Context())
		c.used.Store(true)
		r.TLS = c.tls
		if h := procedures[r.URL.Path]; h != nil && r.URL.RawPath == "" {
			h.ServeHTTP(w, r)
		} else {
			mux.ServeHTTP(w, r)
		}
	})
}

// serveConfig answers for this process, also before its database is open.
func (s *Server) serveConfig(w http.ResponseWriter, r *http.Request) {
	if s.options.ConfigReport == nil {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(s.options.ConfigReport()) // it fails only if the client has gone
}

// growStack gives a goroutine the stack that a call needs, in one step and while there are few
// frames to copy. HTTP/2 calls often begin on a new goroutine.
//
//go:noinline
func growStack(i int) byte {
	if i > 0 { // never, so that the frame is not zeroed
		var frame [10 << 10]byte
		return frame[i]
	}
	return 0
}

// scrapes returns the handler of /metrics. It sends a scrape from a buffer, so that clients that do
// not read cannot keep the others waiting.
func (s *Server) scrapes() http.HandlerFunc {
	scrape, slots := promhttp.HandlerFor(metrics.NewRegistry(s.state), promhttp.HandlerOpts{}), make(chan struct{}, maxScrapes)
	return func(w http.ResponseWriter, r *http.Request) {
		select {
		case slots <- struct{}{}:
		case <-r.Context().Done():
			return
		}
		buffered := &bufferedResponse{ResponseWriter: w}
		scrape.ServeHTTP(buffered, r)
		<-slots
		w.Write(buffered.body)
	}
}

type bufferedResponse struct {
	http.ResponseWriter
	body []byte
}

func (w *bufferedResponse) Write(p []byte) (int, error) {
	w.body = append(w.body, p...)
	return len(p), nil
}
