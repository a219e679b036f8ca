package serve

import (
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"

	"weensydb"
	"weensydb/internal/node/httpapi"
	"weensydb/internal/node/httpapi/profiler"
)

// CheckHTTP validates the address of the HTTP listener. mayExpose permits one that other
// machines can reach.
func CheckHTTP(addr string, mayExpose bool) error {
	_, port, err := net.SplitHostPort(addr)
	if err == nil {
		_, err = strconv.ParseUint(port, 10, 16)
	}
	switch {
	case err != nil || strings.HasPrefix(addr, "unix:"):
		return errors.New("must be host:port, with a port from 0 to 65535")
	case IsExposed(addr) && !mayExpose:
		return errors.New("reachable from other machines without authentication: listen on 127.0.0.1, configure users or a client CA, or pass --insecure")
	}
	return nil
}

// RPCWithheld is the warning of a server that has turned the RPC API off by itself.
const RPCWithheld = "the RPC API and the console are off, because the HTTP listener could open the data to more clients than the other listeners do: " +
	"configure users, or pass --rpc"

// widensAccess reports whether some clients can reach the address of the HTTP listener, but none of others.
func widensAccess(http string, others []string) bool {
	return !slices.ContainsFunc(others, func(addr string) bool {
		return IsExposed(addr) || !IsExposed(http) && !strings.HasPrefix(addr, "unix:")
	})
}

// serveHTTP starts the HTTP server, and returns the address of its listener, or "" if it has none.
func (p *process) serveHTTP() (*httpapi.Server, string, error) {
	options := httpapi.Options{
		Settings: p.Config, NoRPC: p.NoRPC, MetricsNames: p.Names, ReloadFailed: p.reloadFailed,
	}
	if p.Pprof {
		options.Profiler = profiler.Handlers()
	}
	// A listener that is open to anyone, but only for monitoring, must not reveal the prefixes of quotas.
	if !p.NoRPC || p.guard().HasUsers() || p.guard().HasClientCA() {
		options.ConfigReport = func() any { return p.configReport() }
	}
	if p.member != nil {
		options.Waiting = p.member.waitingFor
	}
	if p.HTTP == "" {
		return httpapi.Serve(nil, options), "", nil
	}
	l, err := net.Listen("tcp", p.HTTP)
	if err == nil {
		return httpapi.Serve(l, options), l.Addr().String(), nil
	}
	err = &weensydb.ListenError{Listener: "http", Address: p.HTTP, Err: err}
	if !p.httpOptional {
		return nil, "", err
	}
	p.Warnings = append(p.Warnings, "the HTTP listener is off: "+explainOpen(err, p.Config).Error())
	return httpapi.Serve(nil, options), "", nil
}
