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

	"weensydb/internal/backend/admission"
)

// certificates are the result of one load of the TLS files.
type certificates struct {
	identity
	authorities
	configs map[TLSMode]*tls.Config
	loaded  time.Time
	dropped []*x509.Certificate // client CAs of earlier loads that this one lacks
}

// An identity is the server's certificate and key.
type identity struct {
	pair         tls.Certificate
	pairWarnings []string
}

// authorities are the CAs of the clients.
type authorities struct {
	clientCAs  []*x509.Certificate
	caWarnings []string
}

// loadCertificates returns nil without TLS. Each load has its own session ticket keys, so no session is resumed under
// a client CA that has been removed.
func (g *Guard) loadCertificates() (*certificates, error) {
	switch f := g.files; {
	case f.TLSCert == "" && f.TLSKey == "" && f.TLSClientCA == "":
		return nil, nil
	case f.TLSCert == "" || f.TLSKey == "":
		return nil, errors.New("TLS needs both a server certificate and its private key")
	}
	own, ownErr := loadIdentity(g.files)
	clients, clientsErr := loadAuthorities(g.files.TLSClientCA)
	return g.newCertificates(own, clients), errors.Join(ownErr, clientsErr)
}

// reloadCertificates returns the successor of old, also with an error. The identity and the authorities each stay as
// in old if their own files are invalid. An expired certificate replaces no other.
func (g *Guard) reloadCertificates(old *certificates) (*certificates, error) {
	own, ownErr := loadIdentity(g.files)
	if ownErr == nil && !own.pair.Leaf.Equal(old.pair.Leaf) {
		ownErr = g.checkValidity(own.pair.Leaf)
	}
	if ownErr != nil {
		own = old.identity
	}
	clients, clientsErr := loadAuthorities(g.files.TLSClientCA)
	if clientsErr != nil {
		clients = old.authorities
	}
	err := errors.Join(ownErr, clientsErr)
	sameCAs := slices.EqualFunc(clients.clientCAs, old.clientCAs, (*x509.Certificate).Equal)
	if err != nil && sameCAs && own.pair.Leaf.Equal(old.pair.Leaf) { // a retry must not void the session tickets
		return old, err
	}
	c := g.newCertificates(own, clients)
	isKept := func(ca *x509.Certificate) bool { return slices.ContainsFunc(c.clientCAs, ca.Equal) }
	c.dropped = slices.DeleteFunc(slices.Concat(old.dropped, old.clientCAs), isKept)
	return c, err
}

func (g *Guard) newCertificates(own identity, clients authorities) *certificates {
	base := &tls.Config{Certificates: []tls.Certificate{own.pair}, DynamicRecordSizingDisabled: true}
	base.GetConfigForClient = admission.AwaitTurn
	base.ClientCAs = Pool(clients.clientCAs) // nil would trust the system's CAs
	return &certificates{identity: own, authorities: clients, configs: g.policy.configs(base), loaded: time.Now()}
}

func loadIdentity(f Files) (identity, error) {
	var warnings []string
	pair, err := KeyPair(f.TLSCert, f.TLSKey, func(name string) (string, error) {
		text, err := ReadFile(name)
		if name == f.TLSCert && slices.ContainsFunc(parsePEM(text), block.hasTrustSettings) {
			warnings = append(warnings, fmt.Sprintf("TLS certificate: %s %v; it is skipped", name, errTrusted))
		}
		return text, err
	})
	if warning := keyWarning(pair.PrivateKey); warning != "" {
		warnings = append(warnings, f.TLSKey+" "+warning)
	}
	return identity{pair, warnings}, err
}

// loadAuthorities returns none if file is "".
func loadAuthorities(file string) (authorities, error) {
	if file == "" {
		return authorities{}, nil
	}
	text, err := ReadFile(file)
	if err != nil {
		return authorities{}, fmt.Errorf("TLS client CA: %w", err)
	}
	var warnings []string
	certs, skipped := ParseCertificates(text)
	for _, err := range skipped {
		if len(certs) == 0 || errors.Is(err, ErrCorrupt) { // the file may be half written
			return authorities{}, fmt.Errorf("TLS client CA: %s %w", file, err)
		}
		warnings = append(warnings, fmt.Sprintf("TLS client CA: %s %v; it is skipped", file, err))
	}
	return authorities{certs, warnings}, nil
}

// Pool returns a pool of the certificates.
func Pool(certs []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, cert := range certs {
		pool.AddCert(cert)
	}
	return pool
}

func (g *Guard) checkValidity(leaf *x509.Certificate) error {
	if expiry := leaf.NotAfter; time.Now().After(expiry) {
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
	return g.state.Load().tls.pair.Leaf.NotAfter
}

// CertificateUser returns the user that is named by the common name of a verified client
// certificate, or nil. The user must accept that certificate.
func (g *Guard) CertificateUser(c *tls.ConnectionState) *User {
	if g == nil || g.files.TLSClientCA == "" || c == nil || len(c.VerifiedChains) == 0 {
		return nil
	}
	subject := &c.VerifiedChains[0][0].Subject
	u := g.NamedUser(subject.CommonName)
	if u == nil || u.certificate == NoCertificate || u.certificate != "" && u.certificate != subject.SerialNumber {
		return nil
	}
	return u
}

// NamedUser returns the user with a name, or nil.
func (g *Guard) NamedUser(name string) *User {
	if !g.HasUsers() || name == "" {
		return nil
	}
	return g.state.Load().directory.users[name]
}

// Secures reports whether connections to an address use TLS: all do but Unix sockets.
func (g *Guard) Secures(local net.Addr) bool { return g.HasTLS() && local.Network() != "unix" }

// ServerWith returns the server side of a TLS connection over c, with the current certificates. mode is not NoTLS.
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
