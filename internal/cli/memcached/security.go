package memcached

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"weensydb"
	"weensydb/internal/backend/auth"
)

// chooseUsers finds the file of users. memcached's --auth-file and WeensyDB's share a name,
// so the content decides the format: a hash must never be taken for a password.
func (s *settings) chooseUsers(getenv func(string) string) {
	if s.sasl {
		if s.users = cmp.Or(s.users, getenv("MEMCACHED_SASL_PWDB")); s.users == "" {
			s.wrong("-S", errors.New("needs users from -Y, --auth-file or MEMCACHED_SASL_PWDB; Cyrus SASL databases are not supported"))
		}
	}
	if s.users == "" {
		return
	}
	text, err := auth.ReadFile(s.users) // LoadSecurity reports an error
	if err == nil {
		_, err = auth.ParseUsers(text)
	}
	if err == nil || strings.Contains(text, " $argon2id$") {
		s.files.AuthFile = s.users
	} else {
		s.files.PasswordFile = s.users
	}
}

// checkEnvironment refuses a variable that would secure serve, if no flag does the same here. A
// container that is switched to this command would otherwise lose its protection silently.
func (s *settings) checkEnvironment(getenv func(string) string) {
	for _, v := range []struct {
		name, instead string
		covered       bool
	}{
		{"WEENSYDB_AUTH_FILE", "pass -Y", s.users != ""},
		{"WEENSYDB_TLS_CERT", "pass -Z", s.tls},
		{"WEENSYDB_TLS_CLIENT_CA", "pass -o ssl_verify_mode=2", s.verifyMode > 1},
		{"WEENSYDB_ALLOW", "use weensydb serve", false},
		{"WEENSYDB_CONFIG", "use weensydb serve", false},
	} {
		if getenv(v.name) != "" && !v.covered {
			s.wrong(v.name, fmt.Errorf("this command does not read the variable: %s, or unset it", v.instead))
		}
	}
}

// defaultMinTLS is TLS 1.2, as a value of ssl_min_version.
const defaultMinTLS = 2

func (s *settings) tlsPolicy() auth.TLSPolicy {
	modes := [...]auth.TLSMode{auth.NoCert, auth.OptionalCert, auth.RequiredCert, auth.RequiredCert}
	return auth.TLSPolicy{MinVersion: tls.VersionTLS10 + uint16(s.minTLS), Mode: modes[s.verifyMode]}
}

// checkTLS reports whether -Z and the ssl options agree, and completes the files.
func (s *settings) checkTLS() bool {
	before, f := len(s.mistakes), &s.files
	verifies := s.verifyMode > 0 || s.listensWith(auth.RequiredCert)
	switch {
	case !s.tls && (f.TLSCert+f.TLSKey+f.TLSClientCA != "" || s.verifyMode != 0 || s.minTLS != defaultMinTLS):
		s.wrong("-o", errors.New("the ssl options need -Z; without it, connections would not be encrypted"))
	case !s.tls && s.listensWith(auth.NoTLS, auth.NoCert, auth.RequiredCert):
		s.wrong("-l", errors.New("notls:, btls: and mtls: need -Z"))
	case !s.tls:
	case s.socket != "":
		s.wrong("-Z", errors.New("not supported with -s: TLS is only for TCP"))
	case f.TLSCert == "":
		s.wrong("-Z", errors.New("needs -o ssl_chain_cert=FILE"))
	case s.verifyMode > 1 && f.TLSClientCA == "":
		s.wrong(fmt.Sprint("-o ssl_verify_mode=", s.verifyMode), errors.New("needs -o ssl_ca_cert=FILE"))
	case verifies && f.TLSClientCA == "": // memcached starts too
		s.notices = append(s.notices, "without -o ssl_ca_cert, every client certificate is rejected")
	case !verifies && f.TLSClientCA != "":
		f.TLSClientCA = ""
		s.notices = append(s.notices, "-o ssl_ca_cert has no effect without ssl_verify_mode or an mtls listener: as in memcached, clients need no certificate")
	}
	if s.minTLS < defaultMinTLS {
		s.notices = append(s.notices, fmt.Sprintf("-o ssl_min_version=%d accepts TLS 1.%[1]d, which is obsolete and has known weaknesses", s.minTLS))
	}
	f.TLSKey = cmp.Or(f.TLSKey, f.TLSCert)
	return len(s.mistakes) == before
}

// unreadable warns of the files that were loaded as root and that -u has put out of reach.
func unreadable(f weensydb.SecurityFiles, quotaFile string) (warnings []string) {
	for _, name := range slices.Compact([]string{f.TLSCert, f.TLSKey, f.TLSClientCA, f.AuthFile, f.PasswordFile, quotaFile}) {
		if _, err := auth.ReadFile(name); os.IsPermission(err) {
			warnings = append(warnings, name+" is not readable by the user of -u, so a reload will fail")
		}
	}
	return warnings
}
