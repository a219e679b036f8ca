package auth

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"weensydb/internal/admission"
)

// certificates are the result of one load of the TLS files.
type certificates struct {
	configs  map[TLSMode]*tls.Config
	leaf     *x509.Certificate
	loaded   time.Time
	warnings []string

	clientCAs []*x509.Certificate
	dropped   []*x509.Certificate // client CAs of earlier loads that this one lacks
}

// loadCertificates returns nil without TLS. It rejects an expired certificate that would replace another.
func (g *Guard) loadCertificates() (*certificates, error) {
	base, clientCAs, warnings, err := loadTLS(g.files)
	if base == nil {
		return nil, err
	}
	c := &certificates{
		configs: g.policy.configs(base), leaf: base.Certificates[0].Leaf, loaded: time.Now(), warnings: warnings,
		clientCAs: clientCAs,
	}
	old := g.state.Load()
	if old == nil {
		return c, nil
	}
	earlier := slices.Concat(old.tls.dropped, old.tls.clientCAs)
	c.dropped = slices.DeleteFunc(earlier, func(ca *x509.Certificate) bool { return slices.ContainsFunc(clientCAs, ca.Equal) })
	if !c.leaf.Equal(old.tls.leaf) {
		err = g.checkValidity(c)
	}
	return c, err
}

// loadTLS returns the server's configuration, or nil if f asks for no TLS. Each load has its
// own session ticket keys, so no session is resumed under a client CA that has been removed.
func loadTLS(f Files) (config *tls.Config, clientCAs []*x509.Certificate, warnings []string, err error) {
	switch {
	case f.TLSCert == "" && f.TLSKey == "" && f.TLSClientCA == "":
		return nil, nil, nil, nil
	case f.TLSCert == "" || f.TLSKey == "":
		return nil, nil, nil, errors.New("TLS needs both a server certificate and its private key")
	}
	pair, err := KeyPair(f.TLSCert, f.TLSKey, func(name string) (string, error) {
		text, err := ReadFile(name)
		if name == f.TLSCert && slices.ContainsFunc(parsePEM(text), block.hasTrustSettings) {
			warnings = append(warnings, fmt.Sprintf("TLS certificate: %s %v; it is skipped", name, errTrusted))
		}
		return text, err
	})
	if err != nil {
		return nil, nil, nil, err
	}
	if warning := keyWarning(pair.PrivateKey); warning != "" {
		warnings = append(warnings, f.TLSKey+" "+warning)
	}
	config = &tls.Config{Certificates: []tls.Certificate{pair}, DynamicRecordSizingDisabled: true}
	config.GetConfigForClient = admission.AwaitTurn
	if f.TLSClientCA == "" {
		config.ClientCAs = Pool(nil) // nil would trust the system's CAs
		return config, nil, warnings, nil
	}
	text, err := ReadFile(f.TLSClientCA)
	if err != nil {
		return nil, nil, nil, fmt.Errorf("TLS client CA: %w", err)
	}
	certs, skipped := ParseCertificates(text)
	for _, err := range skipped {
		if len(certs) == 0 || errors.Is(err, ErrCorrupt) { // the file may be half written
			return nil, nil, nil, fmt.Errorf("TLS client CA: %s %w", f.TLSClientCA, err)
		}
		warnings = append(warnings, fmt.Sprintf("TLS client CA: %s %v; it is skipped", f.TLSClientCA, err))
	}
	config.ClientCAs = Pool(certs)
	return config, certs, warnings, nil
}

// Pool returns a pool of the certificates.
func Pool(certs []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, cert := range certs {
		pool.AddCert(cert)
	}
	return pool
}

func (g *Guard) checkValidity(c *certificates) error {
	if expiry := c.leaf.NotAfter; time.Now().After(expiry) {
		return fmt.Errorf("TLS certificate %s expired at %s", g.files.TLSCert, expiry.Format(time.RFC3339))
	}
	return nil
}

// HasTLS reports whether TCP connections use TLS.
func (g *Guard) HasTLS() bool { return g != nil && g.files.TLSCert != "" }

// RequiresCertificate reports whether TLS clients must present a certificate, on a listener with DefaultTLS.
func (g *Guard) RequiresCertificate() bool { return g != nil && g.policy.Mode == RequiredCert }

// HasClientCA reports whether such clients must present a certificate or, where that is optional, log in instead.
// The nodes of a cluster treat both as the same protection, so that a rolling restart can change it.
func (g *Guard) HasClientCA() bool {
	return g.RequiresCertificate() || g.HasUsers() && g.policy.Mode == OptionalCert
}

// ClientCAs returns the DigestOfCertificates of the current client CAs. It also reports whether a reload has
// dropped an earlier one, whose connections may still be open.
func (g *Guard) ClientCAs() (digest string, dropped bool) {
	if !g.HasTLS() {
		return "", false
	}
	c := g.state.Load().tls
	return DigestOfCertificates(c.clientCAs), len(c.dropped) > 0
}

// CertificatesLoaded returns when the certificates were last loaded. g must have TLS.
func (g *Guard) CertificatesLoaded() time.Time { return g.state.Load().tls.loaded }

// CertificateExpiry returns when the server's certificate expires, or the zero time without TLS.
func (g *Guard) CertificateExpiry() time.Time {
	if !g.HasTLS() {
		return time.Time{}
	}
	return g.state.Load().tls.leaf.NotAfter
}

// CertificateUser returns the user that is named by the common name of a verified client
// certificate, or nil.
func (g *Guard) CertificateUser(c *tls.ConnectionState) *User {
	return g.NamedUser(g.CertificateName(c))
}

// CertificateName returns the common name of a verified client certificate, or "".
func (g *Guard) CertificateName(c *tls.ConnectionState) string {
	if g == nil || g.files.TLSClientCA == "" || c == nil || len(c.VerifiedChains) == 0 {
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
func (g *Guard) Server(c net.Conn) *tls.Conn { return g.ServerWith(c, DefaultTLS) }

// ServerWith is Server for a listener with its own mode, which must not be NoTLS.
func (g *Guard) ServerWith(c net.Conn, mode TLSMode) *tls.Conn {
	return tls.Server(c, g.state.Load().tls.configs[mode])
}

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
	if base := l.guard.state.Load().tls.configs[DefaultTLS]; base != l.base {
		l.base, l.config = base, base.Clone()
		l.config.NextProtos = []string{"h2", "http/1.1"}
	}
	return tls.Server(c, l.config), nil
}
