// Package profiler has the handlers of Go's profiler. It is separate from httpapi because importing net/http/pprof
// also adds them to http.DefaultServeMux, which must not happen in a program that embeds the database.
package profiler

import (
	"net/http"
	"net/http/pprof"
)

// Handlers returns the handlers by their patterns.
func Handlers() map[string]http.HandlerFunc {
	return map[string]http.HandlerFunc{
		"GET /debug/pprof/":        pprof.Index,
		"GET /debug/pprof/cmdline": pprof.Cmdline,
		"GET /debug/pprof/profile": pprof.Profile,
		"GET /debug/pprof/trace":   pprof.Trace,
	}
}
