package proxy

import (
	"fmt"
	"net/http"
	"strings"

	"weensydb/internal/base/textio"
	"weensydb/internal/node/httpapi/metrics"
)

func (v *service) serveHTTP(addr string) (*http.Server, error) {
	listener, err := listenAt(addr, 0)
	if err != nil {
		return nil, err
	}
	routes := http.NewServeMux()
	routes.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") })
	routes.HandleFunc("GET /readyz", v.answerReadiness)
	return metrics.Serve(listener, metrics.NewProxyRegistry(v.proxy, v.current), routes, v.logger), nil
}

// answerReadiness succeeds if every listener has a server.
func (v *service) answerReadiness(w http.ResponseWriter, _ *http.Request) {
	var problems []string
	for _, l := range v.current() {
		if err := l.Ready(); err != nil {
			problems = append(problems, textio.Line(fmt.Sprintf("%s: %v", l.Addr(), err)))
		}
	}
	if len(problems) > 0 {
		http.Error(w, strings.Join(problems, "\n"), http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintln(w, "ok")
}
