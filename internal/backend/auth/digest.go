package auth

import (
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"maps"
	"slices"
)

// UsersDigest identifies the current users, so that the nodes of a cluster can compare theirs.
// It is "" without users. It covers names, rights, prefixes and password hashes, but not
// the passwords of a memcached password file, which it would expose to guessing.
func (g *Guard) UsersDigest() string {
	if !g.HasUsers() {
		return ""
	}
	return g.state.Load().directory.digest
}

// DigestOfUsers returns the UsersDigest of an auth file with these entries, in any order.
func DigestOfUsers(entries []Entry) string {
	lines := make([]string, len(entries))
	for i, e := range entries {
		hash := ""
		if e.Hash != nil {
			hash = e.Hash.String()
		}
		lines[i] = fmt.Sprintf("%q %d %q %q", e.Name, e.Grant.Rights, slices.Sorted(slices.Values(e.Grant.Prefixes)), hash)
		if e.Certificate != "" {
			lines[i] += " " + e.Certificate
		}
	}
	return digestOfLines(lines)
}

// DigestOfCertificates identifies a set of certificates, whatever their order and repetitions. It is "" for none.
func DigestOfCertificates(certs []*x509.Certificate) string {
	if len(certs) == 0 {
		return ""
	}
	distinct := map[string]bool{}
	for _, cert := range certs {
		distinct[string(cert.Raw)] = true
	}
	return digestOfLines(slices.Collect(maps.Keys(distinct)))
}

func digestOfPasswords(passwords map[string][]string) string {
	return digestOfLines(slices.Collect(maps.Keys(passwords)))
}

func digestOfLines(lines []string) string {
	slices.Sort(lines)
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", lines))
	return fmt.Sprintf("%x", sum[:8])
}
