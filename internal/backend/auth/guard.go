// Package auth holds a server's certificates and users: it loads and reloads their files,
// verifies passwords, and says what each user may do. Package server enforces the result.
// docs/security.md describes the behavior.
package auth

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/base/sys/tlsinput"
)

// Files names what a Guard loads. Any may be empty.
type Files struct {
	TLSCert, TLSKey, TLSClientCA string
	AuthFile                     string // see ParseUsers
	PasswordFile                 string // memcached's user:password lines
}

// A Guard holds the current certificates and users. A nil Guard has neither.
type Guard struct {
	files  Files
	policy TLSPolicy
	state  atomic.Pointer[state]
	hasher hasher

	reloading sync.Mutex
	failed    atomic.Bool
}

// A state is the result of one load.
type state struct {
	tls       *certificates // or nil
	directory *directory    // or nil
	replaced  chan struct{}
}

// Load reads the files and reports the errors of all of them.
func Load(f Files) (*Guard, error) { return LoadWith(f, TLSPolicy{}) }

// LoadWith is Load with other than the default TLS settings.
func LoadWith(f Files, p TLSPolicy) (*Guard, error) {
	g := &Guard{files: f, policy: p.withDefaults(f)}
	s, err := g.load()
	if err != nil {
		return nil, err
	}
	g.hasher.init()
	g.state.Store(s)
	return g, nil
}

func (g *Guard) load() (*state, error) {
	certs, tlsErr := g.loadCertificates()
	users, usersErr := loadUsers(g.files)
	return &state{certs, users, make(chan struct{})}, errors.Join(tlsErr, usersErr)
}

// Settings returns the files and the policy, with its defaults resolved. g must not be nil.
func (g *Guard) Settings() (Files, TLSPolicy) { return g.files, g.policy }

// Reload is ReloadTLS and ReloadUsers. An error in one does not hold up the other.
func (g *Guard) Reload() error {
	if g == nil {
		return nil
	}
	err := errors.Join(g.ReloadTLS(), g.ReloadUsers())
	g.failed.Store(err != nil)
	return err
}

// ReloadUsers reads the file of the users again. Nothing changes if it is invalid.
func (g *Guard) ReloadUsers() error {
	g.reloading.Lock()
	defer g.reloading.Unlock()
	users, err := loadUsers(g.files)
	if users == nil {
		return err
	}
	old := g.state.Load()
	users.succeed(old.directory)
	g.state.Store(&state{old.tls, users, make(chan struct{})})
	close(old.replaced)
	return nil
}

// ReloadTLS reads the server's certificate and the client CAs again. Either stays as it is if its files are invalid.
func (g *Guard) ReloadTLS() (err error) {
	g.reloading.Lock()
	defer g.reloading.Unlock()
	s := *g.state.Load()
	if s.tls != nil {
		s.tls, err = g.reloadCertificates(s.tls)
		g.state.Store(&s)
	}
	return err
}

// Reloaded returns a channel that is closed after the next successful reload of the users.
func (g *Guard) Reloaded() <-chan struct{} {
	if g == nil {
		return nil
	}
	return g.state.Load().replaced
}

// ReloadFailed reports whether the last Reload failed.
func (g *Guard) ReloadFailed() bool { return g != nil && g.failed.Load() }

// HasUsers reports whether clients must log in. A reload does not change that.
func (g *Guard) HasUsers() bool {
	return g != nil && (g.files.AuthFile != "" || g.files.PasswordFile != "")
}

// HasUser reports whether there is a user of that name.
func (g *Guard) HasUser(name string) bool { return g.NamedUser(name) != nil }

// HasPassword reports whether there is a user of that name who can log in by password.
func (g *Guard) HasPassword(name []byte) bool {
	if !g.HasUsers() {
		return false
	}
	u := g.state.Load().directory.users[string(name)]
	return u != nil && u.secret != ""
}

// Failure describes a failed login for the log. It does not repeat an unknown name, which may be a
// password or an application's data.
func (g *Guard) Failure(name, password []byte) (user, reason string) {
	u := g.NamedUser(string(name))
	switch {
	case u == nil:
		return "(unknown)", "no such user"
	case u.secret == "":
		return u.Name, "the user has no password, and logs in only by certificate"
	case PasswordWarning(string(password)) != "":
		return u.Name, "wrong password; the one that was sent " + PasswordWarning(string(password))
	}
	return u.Name, "wrong password"
}

// Hashes returns how many passwords have been hashed.
func (g *Guard) Hashes() uint64 {
	if g == nil {
		return 0
	}
	return g.hasher.hashes.Load()
}

// expiryWarning is how long before a certificate expires Warnings mentions it.
const expiryWarning = 14 * 24 * time.Hour

// RenewalPeriod returns how long before its expiry the certificate should have been replaced. Tools
// renew a short-lived one when a third of its lifetime is left. The Guard must have TLS.
func (g *Guard) RenewalPeriod() time.Duration {
	leaf := g.state.Load().tls.pair.Leaf
	return min(expiryWarning, leaf.NotAfter.Sub(leaf.NotBefore)/4)
}

// Warnings returns what an operator should know about the current files.
func (g *Guard) Warnings() []string {
	if g == nil {
		return nil
	}
	s := g.state.Load()
	var warnings []string
	if s.directory != nil {
		for _, w := range s.directory.warnings {
			warnings = append(warnings, "auth file "+g.files.AuthFile+g.files.PasswordFile+": "+w)
		}
	}
	if s.tls != nil {
		warnings = slices.Concat(warnings, s.tls.pairWarnings, s.tls.caWarnings)
		if w := tlsinput.Warning(); w != "" {
			warnings = append(warnings, w)
		}
		if err := g.checkValidity(s.tls.pair.Leaf); err != nil {
			warnings = append(warnings, err.Error()+": clients will reject it")
		} else if expiry := g.CertificateExpiry(); time.Until(expiry) < expiryWarning {
			warnings = append(warnings, fmt.Sprintf("TLS certificate %s expires at %s", g.files.TLSCert, expiry.Format(time.RFC3339)))
		}
	}
	if s.directory != nil && len(s.directory.users) == 0 {
		warnings = append(warnings, "the auth file has no users: nobody can log in")
	}
	for _, name := range []string{g.files.TLSKey, g.files.AuthFile, g.files.PasswordFile} {
		if info, err := os.Stat(name); err == nil && info.Mode()&0o006 != 0 && runtime.GOOS != "windows" {
			warnings = append(warnings, fmt.Sprintf("%s is accessible to all users of this machine (mode %04o)", name, info.Mode().Perm()))
		}
	}
	return warnings
}
