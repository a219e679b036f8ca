package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"weensydb/internal/proxy"
)

// NewProxyRegistry returns a registry with the metrics of the process, of a proxy and of its present listeners.
func NewProxyRegistry(p *proxy.Proxy, listeners func() []*proxy.Listener) *prometheus.Registry {
	return newRegistry(func(o output) { o.proxy(p.Usage(), listeners()) })
}

func (o output) proxy(u proxy.Usage, listeners []*proxy.Listener) {
	o.gauge("proxy_connections", "Open client connections.", u.Conns)
	o.gauge("proxy_connections_limit", "Maximum number of client connections (--max-conns).", u.MaxConns)
	o.gauge("proxy_pinned_connections", "Clients with a connection of their own, which has no failover.", u.Pinned)
	o.counter("proxy_rejected_connections_total", "Clients that were refused at the connection limit.", u.Rejected)
	o.gauge("proxy_buffer_bytes", "Memory in large requests and replies.", u.Buffered)
	o.gauge("proxy_buffer_limit_bytes", "The value of --memory.", u.Memory)
	for _, l := range listeners {
		o.proxyListener(l)
	}
}

func (o output) proxyListener(l *proxy.Listener) {
	c, label := l.Counters(), nameLabel("listener", l.Addr().String())
	connections, waiters := l.Pools()
	o.flag("proxy_ready", "1 while a server, or a node with a leader, answers the proxy's checks.", l.Ready() == nil, label...)
	o.gauge("proxy_pooled_connections", "Connections to the server that clients share.", int64(connections), label...)
	o.gauge("proxy_waiting_clients", "Clients whose requests wait for such a connection.", int64(waiters), label...)
	o.counter("proxy_server_connections_total", "Connections that were opened to a server.", c.Dials.Load(), label...)
	o.counter("proxy_accepted_connections_total", "Clients that were accepted.", c.Accepted.Load(), label...)
	o.counter("proxy_requests_total", "Finished requests, other than those of pinned clients.", c.Requests.Load(), label...)
	o.counter("proxy_retries_total", "Times that requests were sent again.", c.Retries.Load(), label...)
	o.counter("proxy_departures_total", "Clients that gave up waiting for a reply.", c.Departures.Load(), label...)
	o.counter("proxy_dropped_writes_total", "Writes without a reply that may be lost.", c.LostWrites.Load(), label...)
	closed := func(reason string, n uint64) {
		const help = "Clients that were closed with unanswered requests, by reason: unknown_outcome (of a write), " +
			"unavailable, memory or slow."
		o.counter("proxy_closed_clients_total", help, n, label[0], label[1], "reason", reason)
	}
	closed("unknown_outcome", c.Unknown.Load())
	closed("unavailable", c.Failed.Load())
	closed("memory", c.Shed.Load())
	closed("slow", c.Slow.Load())
}
