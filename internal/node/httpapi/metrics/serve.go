package metrics

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"golang.org/x/net/netutil"
)

// Serve adds /metrics to the routes of an archiver or a proxy, and serves them without TLS or a login.
func Serve(listener net.Listener, registry prometheus.Gatherer, routes *http.ServeMux, log *slog.Logger) *http.Server {
	const maxConns = 64 // so that clients cannot use up the descriptors of the process
	const timeout = 10 * time.Second
	routes.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{MaxRequestsInFlight: 4}))
	server := &http.Server{Handler: routes, ReadTimeout: timeout, WriteTimeout: timeout, MaxHeaderBytes: 16 << 10}
	if addr := listener.Addr(); addr.Network() == "unix" {
		log.Info("serving metrics", "socket", addr.String())
	} else {
		log.Info("serving metrics", "url", fmt.Sprintf("http://%s/metrics", addr))
	}
	go server.Serve(netutil.LimitListener(listener, maxConns))
	return server
}
