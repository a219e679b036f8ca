// Package httpserver gives an embedded database the HTTP listener of "weensydb serve": /metrics for Prometheus,
// /healthz and /readyz, and optionally the web console and the RPC API.
//
// The listener follows the Config of the database, as its other listeners do: Security adds TLS and users, Allow
// limits the networks, and its connections count toward the same limits. For that reason it is a server, and not
// an http.Handler. Requests from other web pages are refused.
//
// The package links the libraries for Prometheus, protobuf and Raft, which package weensydb does not. The first
// imports expvar, which adds /debug/vars to http.DefaultServeMux.
package httpserver

import (
	"context"
	"net"
	"sync"

	"weensydb"
	"weensydb/internal/node/assembly"
	"weensydb/internal/node/httpapi"
)

// Config configures a Server. Only Addr is required.
type Config struct {
	// Addr is the "host:port" to listen on. An address other than loopback is refused, unless the database
	// requires a login or a client certificate, or has Config.Insecure set.
	Addr string

	// Console serves the web console at /, and the RPC API that it uses. Unless the database has users,
	// everyone who can connect can then read and change all data.
	Console bool

	// MetricsNames exports metrics by user, by quota and by mailbox, and so reveals their names.
	MetricsNames bool
}

// A Server is a running HTTP listener. It is safe for concurrent use.
type Server struct {
	addr  string
	close func() error
}

// Start serves db in the background, until the Server or db is closed. It returns a [*weensydb.ListenError] if it
// cannot listen on c.Addr.
func Start(db *weensydb.DB, c Config) (*Server, error) {
	node := (*assembly.DB)(db)
	settings, life := node.ServerConfig().Settings, node.Local().Calls.Life
	if life.Err() != nil {
		return nil, weensydb.ErrClosed
	}
	if err := settings.CheckAddress(c.Addr); err != nil {
		return nil, err
	}
	l, err := net.Listen("tcp", c.Addr)
	if err != nil {
		return nil, &weensydb.ListenError{Listener: "http", Address: c.Addr, Err: err}
	}
	server := httpapi.Serve(l, httpapi.Options{Settings: settings, NoRPC: !c.Console, MetricsNames: c.MetricsNames})
	server.SetHost(node.Host(), nil)
	closeServer := sync.OnceValue(server.Close)
	stop := context.AfterFunc(life, func() { closeServer() })
	return &Server{l.Addr().String(), func() error {
		stop()
		return closeServer()
	}}, nil
}

// Addr returns the bound address, as "host:port".
func (s *Server) Addr() string { return s.addr }

// Close closes the listener and its connections, and leaves the database open. Requests in progress get a second
// to finish. Later calls return the same result. Closing the database only begins this, so call Close to wait
// until the address is free.
func (s *Server) Close() error { return s.close() }
