//go:build linux

package main

import (
	"context"
	"crypto/tls"
)

// clientTLS selects a key exchange that all servers have. The clients verify no chain, to save CPU time.
var clientTLS = &tls.Config{InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{tls.X25519}}

// dialText is dialPlain, with TLS if g has a certificate.
func (g *group) dialText(ctx context.Context, addr string, s *syntax) (connection, error) {
	if g.certificate == "" {
		return dialPlain(ctx, addr, s)
	}
	conn, err := (&tls.Dialer{Config: clientTLS}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	return newPlainConnection(conn, s), nil
}
