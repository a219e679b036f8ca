package auth

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"

	"weensydb/internal/base/textio"
)

// A User is an identity that connections log in as. It lasts across reloads for as long as
// its name, password and accepted certificates stay the same.
type User struct {
	Name string

	hash        *Hash  // or nil
	secret      string // identifies the password, for comparison at a reload
	certificate string // as in Entry
	known       atomic.Pointer[[]digest]
	grant       atomic.Pointer[Grant]
}

// Grant returns what u may do now: nil if it was removed or has new credentials.
func (u *User) Grant() *Grant {
	if u == nil {
		return nil
	}
	return u.grant.Load()
}

// A digest is a fast, keyed hash of a password. Digests of verified passwords are kept in
// memory, so that only a user's first login pays for argon2.
type digest [sha256.Size]byte

var digestKey = rand.Text()

func digestOf(password []byte) digest {
	return sha256.Sum256(append(append(make([]byte, 0, 32+MaxPassword), digestKey...), password...))
}

// knows reports whether d is the digest of a verified password.
func (u *User) knows(d digest) bool {
	if u == nil {
		return false
	}
	known := u.known.Load()
	return known != nil && slices.ContainsFunc(*known, func(k digest) bool { return subtle.ConstantTimeCompare(k[:], d[:]) == 1 })
}

// A directory is the users of one load.
type directory struct {
	users map[string]*User
	decoy *Hash // checked in place of a missing hash, so that timing does not reveal names

	digest   string // see Guard.UsersDigest
	warnings []string
}

// maxWarnings limits the warnings about one file.
const maxWarnings = 10

func (d *directory) warn(line int, warning string) {
	if warning != "" && len(d.warnings) < maxWarnings {
		d.warnings = append(d.warnings, fmt.Sprintf("line %d: %s", line, warning))
	}
}

// ReadFile returns the text of a file of users or certificates. It refuses anything but a
// regular file: a pipe could not be read again at a reload, and opening it may block.
func ReadFile(name string) (string, error) {
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		return "", fmt.Errorf("%s is not a regular file", name)
	}
	return textio.ReadFile(name, MaxFile)
}

// loadUsers reads the user file or the password file, whichever f names.
func loadUsers(f Files) (*directory, error) {
	d := &directory{users: map[string]*User{}, decoy: decoy(DefaultCost)}
	name, add := f.AuthFile, d.addUsers
	switch {
	case f.AuthFile != "" && f.PasswordFile != "":
		return nil, errors.New("an auth file and a memcached password file cannot be used together")
	case f.PasswordFile != "":
		name, add = f.PasswordFile, d.addPasswords
	case f.AuthFile == "":
		return nil, nil
	}
	text, err := ReadFile(name)
	switch {
	case err != nil:
		return nil, fmt.Errorf("auth file: %w", err)
	case text == "": // it may be half written
		return nil, fmt.Errorf("auth file %s is empty", name)
	}
	if err := add(text); err != nil {
		return nil, fmt.Errorf("auth file %s: %w", name, err)
	}
	return d, nil
}

func (d *directory) addUsers(text string) error {
	entries, err := ParseUsers(text)
	d.digest = DigestOfUsers(entries)
	for _, e := range entries {
		d.warn(e.Line, e.Warning())
	}
	for _, e := range slices.Backward(entries) {
		u := &User{Name: e.Name, hash: e.Hash, certificate: e.Certificate}
		if e.Hash != nil {
			u.secret, d.decoy.Cost = e.Hash.String(), e.Hash.Cost
		}
		u.grant.Store(&e.Grant)
		d.users[e.Name] = u
	}
	return err
}

// addPasswords gives each user all rights, as memcached does.
func (d *directory) addPasswords(text string) error {
	passwords, err := parsePasswords(text)
	d.digest = digestOfPasswords(passwords)
	eachLine(text, func(n int, line string) error {
		_, password, _ := strings.Cut(line, ":")
		if w := PasswordWarning(password); w != "" {
			d.warn(n, "the password "+w+", which is part of it")
		} else if strings.Contains(password, " #") {
			d.warn(n, "the # and what follows are part of the password: a comment needs its own line")
		}
		return nil
	})

	if host, err := os.Hostname(); err == nil { // Cyrus SASL stores names with the host as their realm
		for name, list := range passwords {
			if short, ok := strings.CutSuffix(name, "@"+host); ok && passwords[short] == nil {
				passwords[short] = list
			}
		}
	}
	for name, list := range passwords {
		u := &User{Name: name}
		known := make([]digest, len(list))
		for i, password := range list {
			known[i] = digestOf([]byte(password))
		}
		u.secret = fmt.Sprintf("%x", known)
		u.known.Store(&known)
		u.grant.Store(&Grant{Rights: Read | Write | Admin})
		d.users[name] = u
	}
	return err
}

// succeed carries over the users of old whose credentials are unchanged, with their new grants,
// and revokes the others.
func (d *directory) succeed(old *directory) {
	for name, was := range old.users {
		if now := d.users[name]; now != nil && now.secret == was.secret && now.certificate == was.certificate {
			was.grant.Store(now.Grant())
			d.users[name] = was
		} else {
			was.grant.Store(nil)
		}
	}
}
