package proxy

import (
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	"golang.org/x/net/netutil"

	"weensydb/internal/base/textio"
	"weensydb/internal/node/httpapi/metrics"
)

const (
	maxHTTPConns = 64
	httpTimeout  = 10 * time.Second
)

func (v *service) serveHTTP(addr string) (*http.Server, error) {
	socket, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	registry := metrics.NewProxyRegistry(v.proxy, v.current)
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{MaxRequestsInFlight: 4}))
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") })
	mux.HandleFunc("GET /readyz", v.answerReadiness)
	server := &http.Server{Handler: mux, ReadTimeout: httpTimeout, WriteTimeout: httpTimeout, MaxHeaderBytes: 16 << 10}
	v.logger.Info("serving metrics", "url", fmt.Sprintf("http://%s/metrics", socket.Addr()))
	go server.Serve(netutil.LimitListener(socket, maxHTTPConns))
	return server, nil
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
