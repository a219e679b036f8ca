package server_test

import (
	"bufio"
	"crypto/tls"
	"testing"
)

// dial connects to addr, with TLS if s has a configuration for it.
func (s *secured) dial(t *testing.T, addr string) *conn {
	t.Helper()
	c := dial(t, addr)
	if s.tls == nil {
		return c
	}
	return withTLS(c, s.tls)
}

func withTLS(c *conn, config *tls.Config) *conn {
	tc := tls.Client(c.Conn, config)
	return &conn{tc, bufio.NewReader(tc)}
}
