package httpapi

import (
	"io"
	"net/http"
	"net/http/pprof"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"weensydb/internal/console"
	"weensydb/internal/metrics"
)

// maxScrapes limits concurrent scrapes. Each locks every stripe and opens files in /proc.
const maxScrapes = 4

// A route is a pattern of http.ServeMux with its handler and its access rule.
type route struct {
	pattern string
	rule    rule
	handle  http.HandlerFunc
}

func (s *Server) routes() []route {
	scrape := promhttp.HandlerFor(metrics.NewRegistry(s.state), promhttp.HandlerOpts{MaxRequestsInFlight: maxScrapes})
	routes := []route{
		{"GET /healthz", anyone, healthz},
		{"GET /readyz", anyone, s.readyz},
		{"GET /metrics", readers, scrape.ServeHTTP},
		{console.PagePattern, visitors, console.ServePage},
		{console.AssetPattern, visitors, console.ServeAsset},
	}
	routes = append(routes, s.callRoutes()...)
	if !s.options.Pprof {
		return routes
	}
	return append(routes,
		route{"GET /debug/pprof/", admins, pprof.Index},
		route{"GET /debug/pprof/cmdline", admins, pprof.Cmdline},
		route{"GET /debug/pprof/profile", admins, pprof.Profile},
		route{"GET /debug/pprof/trace", admins, pprof.Trace},
	)
}

// handler serves the routes, and answers 404 or 405 otherwise.
func (s *Server) handler() http.Handler {
	mux := http.NewServeMux()
	for _, r := range s.routes() {
		mux.Handle(r.pattern, s.guarded(r))
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		growStack(0)
		mux.ServeHTTP(w, r)
	})
}

// growStack gives a goroutine the stack that a call needs, in one step and while there are few
// frames to copy. HTTP/2 starts a goroutine for each call.
//
//go:noinline
func growStack(i int) byte {
	var frame [10 << 10]byte
	return frame[i]
}

func healthz(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "ok\n") }

func (s *Server) readyz(w http.ResponseWriter, _ *http.Request) {
	if reason := s.notReady(); reason != "" {
		http.Error(w, reason, http.StatusServiceUnavailable)
		return
	}
	io.WriteString(w, "ok\n")
}
