package memcached

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"weensydb"
	"weensydb/internal/auth"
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

// checkTLS reports whether -Z and the ssl options agree, and completes the files.
func (s *settings) checkTLS() bool {
	before, f := len(s.mistakes), &s.files
	switch {
	case !s.tls && (f.TLSCert+f.TLSKey+f.TLSClientCA != "" || s.verifyMode != 0):
		s.wrong("-o", errors.New("the ssl options need -Z; without it, connections would not be encrypted"))
	case !s.tls:
	case s.socket != "":
		s.wrong("-Z", errors.New("not supported with -s: TLS is only for TCP"))
	case f.TLSCert == "":
		s.wrong("-Z", errors.New("needs -o ssl_chain_cert=FILE"))
	case s.verifyMode == 1:
		s.wrong("-o ssl_verify_mode=1", errors.New("not supported: use 2 to require a client certificate, or 0 to request none"))
	case s.verifyMode > 1 && f.TLSClientCA == "":
		s.wrong(fmt.Sprint("-o ssl_verify_mode=", s.verifyMode), errors.New("needs -o ssl_ca_cert=FILE"))
	case s.verifyMode == 0 && f.TLSClientCA != "":
		f.TLSClientCA = ""
		s.notices = append(s.notices, "-o ssl_ca_cert has no effect without ssl_verify_mode=2: as in memcached, clients need no certificate")
	}
	f.TLSKey = cmp.Or(f.TLSKey, f.TLSCert)
	return len(s.mistakes) == before
}

// unreadable warns of the files that were loaded as root and that -u has put out of reach.
func unreadable(f weensydb.SecurityFiles) (warnings []string) {
	for _, name := range slices.Compact([]string{f.TLSCert, f.TLSKey, f.TLSClientCA, f.AuthFile, f.PasswordFile}) {
		if _, err := auth.ReadFile(name); os.IsPermission(err) {
			warnings = append(warnings, name+" is not readable by the user of -u, so a reload will fail")
		}
	}
	return warnings
}
