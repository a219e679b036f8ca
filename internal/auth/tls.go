package auth

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"
)

// loadTLS returns the server's configuration, or nil if f asks for no TLS. Each load has its
// own session ticket keys, so no session is resumed under a client CA that has been removed.
func loadTLS(f Files) (*tls.Config, error) {
	switch {
	case f.TLSCert == "" && f.TLSKey == "" && f.TLSClientCA == "":
		return nil, nil
	case f.TLSCert == "" || f.TLSKey == "":
		return nil, errors.New("TLS needs both a server certificate and its private key")
	}
	cert, _, err := readCertificates(f.TLSCert)
	if err != nil {
		return nil, fmt.Errorf("TLS certificate: %w", err)
	}
	key, err := ReadFile(f.TLSKey)
	if err != nil {
		return nil, fmt.Errorf("TLS key: %w", err)
	}
	pair, err := tls.X509KeyPair([]byte(cert), []byte(key))
	if err == nil { // GODEBUG can leave it unset
		pair.Leaf, err = x509.ParseCertificate(pair.Certificate[0])
	}
	if err != nil {
		return nil, fmt.Errorf("TLS certificate %s and key %s: %w", f.TLSCert, f.TLSKey, err)
	}
	config := &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS12, DynamicRecordSizingDisabled: true}
	if f.TLSClientCA != "" {
		config.ClientAuth = tls.RequireAndVerifyClientCert
		if _, config.ClientCAs, err = readCertificates(f.TLSClientCA); err != nil {
			return nil, fmt.Errorf("TLS client CA: %w", err)
		}
	}
	return config, nil
}

// readCertificates reads a PEM file. Unlike the standard library, it does not skip a truncated
// or malformed certificate, which would silently drop part of a chain or a CA.
func readCertificates(name string) (text string, pool *x509.CertPool, err error) {
	if text, err = ReadFile(name); err != nil {
		return "", nil, err
	}
	pool = x509.NewCertPool()
	n := 0
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if n++; err != nil {
			return "", nil, fmt.Errorf("%s: certificate %d: %w", name, n, err)
		}
		pool.AddCert(cert)
	}
	switch {
	case n != strings.Count(text, "-----BEGIN CERTIFICATE-----"):
		return "", nil, fmt.Errorf("%s has a truncated or malformed certificate", name)
	case n == 0:
		return "", nil, fmt.Errorf("%s has no certificate in PEM format", name)
	}
	return text, pool, nil
}

func leaf(c *tls.Config) *x509.Certificate { return c.Certificates[0].Leaf }

func (g *Guard) checkValidity(c *tls.Config) error {
	if expiry := leaf(c).NotAfter; time.Now().After(expiry) {
		return fmt.Errorf("TLS certificate %s expired at %s", g.files.TLSCert, expiry.Format(time.RFC3339))
	}
	return nil
}

// HasTLS reports whether TCP connections use TLS.
func (g *Guard) HasTLS() bool { return g != nil && g.files.TLSCert != "" }

// HasClientCA reports whether TLS clients must present a certificate.
func (g *Guard) HasClientCA() bool { return g != nil && g.files.TLSClientCA != "" }

// CertificateExpiry returns when the server's certificate expires, or the zero time without TLS.
func (g *Guard) CertificateExpiry() time.Time {
	if !g.HasTLS() {
		return time.Time{}
	}
	return leaf(g.state.Load().tls).NotAfter
}

// CertificateUser returns the user that is named by the common name of a verified client
// certificate, or nil.
func (g *Guard) CertificateUser(c *tls.ConnectionState) *User {
	return g.NamedUser(g.CertificateName(c))
}

// CertificateName returns the common name of a verified client certificate, or "".
func (g *Guard) CertificateName(c *tls.ConnectionState) string {
	if !g.HasClientCA() || c == nil || len(c.VerifiedChains) == 0 {
		return ""
	}
	return c.VerifiedChains[0][0].Subject.CommonName
}

// NamedUser returns the user with a name from CertificateName, or nil.
func (g *Guard) NamedUser(name string) *User {
	if !g.HasUsers() || name == "" {
		return nil
	}
	return g.state.Load().directory.users[name]
}

// Secures reports whether connections to an address use TLS: all do but Unix sockets.
func (g *Guard) Secures(local net.Addr) bool { return g.HasTLS() && local.Network() != "unix" }

// Server returns the server side of a TLS connection over c, with the current certificates.
func (g *Guard) Server(c net.Conn) *tls.Conn { return tls.Server(c, g.state.Load().tls) }

// Listener returns l with TLS, if Secures says so. It offers HTTP/2 and HTTP/1.1.
func (g *Guard) Listener(l net.Listener) net.Listener {
	if !g.Secures(l.Addr()) {
		return l
	}
	return &listener{Listener: l, guard: g}
}

type listener struct {
	net.Listener
	guard *Guard

	mu           sync.Mutex
	base, config *tls.Config // the Guard's, and its copy with the protocols
}

func (l *listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if base := l.guard.state.Load().tls; base != l.base {
		l.base, l.config = base, base.Clone()
		l.config.NextProtos = []string{"h2", "http/1.1"}
	}
	return tls.Server(c, l.config), nil
}
