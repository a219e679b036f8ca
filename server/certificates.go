package server

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"log/slog"

	"weensydb/internal/auth"
	"weensydb/wire"
)

const (
	errRefresh = "SERVER_ERROR certificates not reloaded; see the server log"

	// maxRefreshes limits the goroutines that wait for a slow file system. They can outlive their clients.
	maxRefreshes = 64
)

// refreshCerts answers refresh_certs. Another goroutine reads the files, so that no event loop waits.
func (s *Session) refreshCerts() {
	e, ticket := s.env, s.ticket
	if !e.Guard.HasTLS() {
		s.line(wire.ErrUnknown)
		return
	}
	var err error
	ticket.Reset()
	s.asking = true
	s.list = listFunc(func() bool {
		if s.asking = false; err != nil {
			e.logins.refreshLog.log(e, "refresh_certs failed; the previous certificates stay in effect", s.client, slog.Any("err", err))
			s.line(errRefresh)
		} else {
			s.line("OK")
		}
		return true
	})
	go func() {
		if e.refreshes.Add(1) > maxRefreshes {
			err = fmt.Errorf("%d reloads are already waiting", maxRefreshes)
		} else {
			err = e.Guard.ReloadTLS()
		}
		e.refreshes.Add(-1)
		ticket.Complete()
	}()
}

// verifyModes are the values of OpenSSL that memcached reports as ssl_verify_mode.
var verifyModes = [...]int{auth.NoCert: 0, auth.OptionalCert: 1, auth.RequiredCert: 3}

// tlsStats reports the TLS settings under memcached's names.
func (s *Session) tlsStats() {
	g := s.env.Guard
	if s.stat("ssl_enabled", yesNo(g.HasTLS())); !g.HasTLS() {
		return
	}
	files, policy := g.Settings()
	s.stat("ssl_chain_cert", escapeIfUnsafe(files.TLSCert))
	s.stat("ssl_key", escapeIfUnsafe(files.TLSKey))
	s.stat("ssl_verify_mode", verifyModes[policy.Mode])
	s.stat("ssl_keyformat", 1)
	s.stat("ssl_ciphers", "NULL")
	s.stat("ssl_ca_cert", cmp.Or(escapeIfUnsafe(files.TLSClientCA), "NULL"))
	s.stat("ssl_session_cache", "no")
	s.stat("ssl_kernel_tls", "no")
	s.stat("ssl_min_version", fmt.Sprint("tlsv1.", policy.MinVersion-tls.VersionTLS10))
}
