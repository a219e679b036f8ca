package serve

import (
	"errors"
	"net"
	"strconv"
	"strings"

	"weensydb"
	"weensydb/internal/httpapi"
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

// serveHTTP starts the HTTP listener and returns its address, or nil if there is none.
func (p *process) serveHTTP() (*httpapi.Server, string, error) {
	if p.HTTP == "" {
		return nil, "", nil
	}
	l, err := net.Listen("tcp", p.HTTP)
	if err != nil {
		err = &weensydb.ListenError{Listener: "http", Address: p.HTTP, Err: err}
		if p.httpOptional {
			p.Warnings = append(p.Warnings, "the HTTP listener is off: "+explainOpen(err, p.Config).Error())
			err = nil
		}
		return nil, "", err
	}
	options := httpapi.Options{Guard: p.guard(), Pprof: p.Pprof, Allow: p.Config.Allow, Logger: p.log.Logger}
	if p.member != nil {
		options.KeyReloadFailed = p.member.reloadFailed.Load
	}
	return httpapi.Serve(l, options), l.Addr().String(), nil
}
