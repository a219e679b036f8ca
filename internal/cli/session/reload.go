package session

import (
	"io"
	"os"

	"weensydb/internal/cli/remote"
)

// Reload returns the result of Security with the current content of its files, for a command that reconnects for
// months. It reads neither a pipe nor the terminal again. What it cannot read stays as it is, and causes an error.
func (s *Session) Reload(security remote.Security) (_ remote.Security, failure error) {
	a := s.Access
	if !hasPipe(a.TLSCA, a.TLSCert, a.TLSKey) {
		if config, err := a.loadTLS("--", io.Discard); err == nil {
			security.TLS = config
		} else {
			failure = err
		}
	}
	if a.PasswordFile != "" && !hasPipe(a.PasswordFile) {
		if password, err := s.password(a, ""); err == nil {
			security.Password = password
		} else {
			failure = err
		}
	}
	return security, failure
}

// hasPipe reports whether any of the names exists, and is not a regular file.
func hasPipe(names ...string) bool {
	for _, name := range names {
		if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
			return true
		}
	}
	return false
}
