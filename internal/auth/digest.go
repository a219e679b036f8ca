package auth

import (
	"crypto/sha256"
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

func digestOfUsers(entries []Entry) string {
	lines := make([]string, len(entries))
	for i, e := range entries {
		hash := ""
		if e.Hash != nil {
			hash = e.Hash.String()
		}
		lines[i] = fmt.Sprintf("%q %d %q %q", e.Name, e.Grant.Rights, slices.Sorted(slices.Values(e.Grant.Prefixes)), hash)
	}
	return digestOfLines(lines)
}

func digestOfPasswords(passwords map[string][]string) string {
	return digestOfLines(slices.Collect(maps.Keys(passwords)))
}

func digestOfLines(lines []string) string {
	slices.Sort(lines)
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", lines))
	return fmt.Sprintf("%x", sum[:8])
}
