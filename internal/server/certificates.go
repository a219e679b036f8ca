package server

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"log/slog"

	"weensydb/internal/backend/auth"
	"weensydb/internal/wire"
)

const (
	errRefresh = "SERVER_ERROR certificates not reloaded; see the server log"

	// maxRefreshes limits the goroutines that wait for a slow file system. They can outlive their clients.
	maxRefreshes = 64
)

// A certReload answers refresh_certs. Another goroutine reads the files, so that no event loop waits.
type certReload struct {
	basicActivity
	err error // the goroutine's, until it completes the session's ticket
}

func (s *Session) refreshCerts() {
	e, ticket := s.env, s.ticket
	if !e.Guard.HasTLS() {
		s.line(wire.ErrUnknown)
		return
	}
	r := new(certReload)
	ticket.Reset()
	s.start(r)
	s.blocked = forTicket
	go func() {
		r.err = e.reloadCerts()
		ticket.Complete()
	}()
}

func (e *env) reloadCerts() error {
	running := e.refreshes.Add(1)
	defer e.refreshes.Add(-1)
	if running > maxRefreshes {
		return fmt.Errorf("%d reloads are already waiting", maxRefreshes)
	}
	return e.Guard.ReloadTLS()
}

func (r *certReload) step(s *Session) {
	if r.err != nil {
		s.env.logins.refreshLog.warn(s.env, "refresh_certs failed; the previous certificates stay in effect", s.client, slog.Any("err", r.err))
		s.line(errRefresh)
	} else {
		s.line("OK")
	}
	s.endActivity()
}

// verifyModes are the values of OpenSSL that memcached reports as ssl_verify_mode.
var verifyModes = [...]int{auth.NoCert: 0, auth.OptionalCert: 1, auth.RequiredCert: 3}

// tlsStats reports the TLS settings under memcached's names.
func (e *env) tlsStats(w rows) {
	g := e.Guard
	w.stat("ssl_enabled", yesNo(g.HasTLS()))
	if !g.HasTLS() {
		return
	}
	files, policy := g.Settings()
	w.stat("ssl_chain_cert", escapeIfUnsafe(files.TLSCert))
	w.stat("ssl_key", escapeIfUnsafe(files.TLSKey))
	w.stat("ssl_verify_mode", verifyModes[policy.Mode])
	w.stat("ssl_keyformat", 1)
	w.stat("ssl_ciphers", "NULL")
	w.stat("ssl_ca_cert", cmp.Or(escapeIfUnsafe(files.TLSClientCA), "NULL"))
	w.stat("ssl_session_cache", "no")
	w.stat("ssl_kernel_tls", "no")
	w.stat("ssl_min_version", fmt.Sprint("tlsv1.", policy.MinVersion-tls.VersionTLS10))
}
