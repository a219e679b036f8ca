package auth

import (
	"cmp"
	"crypto/tls"
)

// A TLSMode says what a listener of a server with TLS demands of its clients.
type TLSMode uint8

// In every mode, only a verified certificate identifies a client.
const (
	DefaultTLS   TLSMode = iota // that of the TLSPolicy
	NoTLS                       // plain text
	NoCert                      // no client certificate is requested
	OptionalCert                // a certificate that is presented must be valid
	RequiredCert
)

// A TLSPolicy holds the TLS settings that do not come from files.
type TLSPolicy struct {
	MinVersion uint16  // 0: TLS 1.2
	Mode       TLSMode // not NoTLS; by default RequiredCert with a client CA, otherwise NoCert
}

func (p TLSPolicy) withDefaults(f Files) TLSPolicy {
	if f.TLSClientCA != "" {
		p.Mode = cmp.Or(p.Mode, RequiredCert)
	}
	return TLSPolicy{cmp.Or(p.MinVersion, tls.VersionTLS12), cmp.Or(p.Mode, NoCert)}
}

// configs derives a configuration for each mode but NoTLS from an unused one. Each generates its own
// session ticket keys, so a session cannot be resumed in another mode.
func (p TLSPolicy) configs(base *tls.Config) map[TLSMode]*tls.Config {
	with := func(clients tls.ClientAuthType) *tls.Config {
		c := base.Clone()
		c.MinVersion, c.ClientAuth = p.MinVersion, clients
		return c
	}
	all := map[TLSMode]*tls.Config{
		NoCert:       with(tls.NoClientCert),
		OptionalCert: with(tls.VerifyClientCertIfGiven),
		RequiredCert: with(tls.RequireAndVerifyClientCert),
	}
	all[DefaultTLS] = all[p.Mode]
	return all
}
