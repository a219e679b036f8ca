package setup

import (
	"crypto/tls"
	"crypto/x509"
	"testing"

	"weensydb/internal/backend/auth"
)

// guard returns that of a server with the current bundle of db1.
func (s *site) guard() *auth.Guard {
	s.t.Helper()
	s.installUsers()
	server := s.path("secrets/nodes/db1.pem")
	g, err := auth.Load(auth.Files{
		TLSCert: server, TLSKey: server, TLSClientCA: s.path("secrets/ca.crt"), AuthFile: s.path("users"),
	})
	must(s.t, err)
	return g
}

func (s *site) installUsers() { s.write("users", s.bundle("db1").text(usersPath)) }

// shopConnection returns the state of a connection with the certificate in the current bundle of app.
func (s *site) shopConnection() *tls.ConnectionState {
	chain, _ := auth.ParseCertificates(s.bundle("app").text(appCertDir + "/shop.pem"))
	return &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{chain}}
}

func TestReplacedCertificateStaysRevoked(t *testing.T) {
	for name, between := range map[string]string{"password": single + withPassword, "removal": single} {
		t.Run(name, func(t *testing.T) {
			s := generated(t, single+shop)
			var revoked []*tls.ConnectionState
			wantRevoked := func() {
				for _, c := range revoked {
					wantEqual(t, "the user of an old certificate", certificateName(s.guard(), c), "")
				}
			}
			for range 2 {
				beforeRenewal := s.shopConnection()
				s.renew()
				running := s.guard()
				wantEqual(t, "the user before a renewal", certificateName(running, beforeRenewal), "shop")
				wantEqual(t, "the user after it", certificateName(running, s.shopConnection()), "shop")
				loggedIn := running.CertificateUser(beforeRenewal)
				revoked = append(revoked, beforeRenewal, s.shopConnection())

				s.generate(between)
				wantRevoked()
				s.generate(single + shop)
				wantRevoked()
				wantEqual(t, "the next run", s.generate(single+shop), "no bundle has changed")

				s.installUsers() // the node has missed the bundle in between
				must(t, running.Reload())
				wantEqual(t, "an open connection has rights", loggedIn.Grant() != nil, false)
			}
		})
	}
}

func certificateName(g *auth.Guard, c *tls.ConnectionState) string {
	if u := g.CertificateUser(c); u != nil {
		return u.Name
	}
	return ""
}
