// Package authtest writes user files for tests, with hashes that are quick to verify.
package authtest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weensydb/internal/backend/auth"
)

// File writes a user file and returns its name. Each user is "NAME PASSWORD RIGHTS [PREFIX...]",
// with the password - for a user that logs in only by certificate.
func File(t testing.TB, users ...string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "users")
	Write(t, name, users...)
	return name
}

// Write replaces a user file. As with "weensydb user add", an unchanged password keeps its hash.
func Write(t testing.TB, name string, users ...string) {
	t.Helper()
	before, _ := os.ReadFile(name)
	old, _ := auth.ParseUsers(string(before))
	text := "# users\n"
	for _, user := range users {
		fields := strings.Fields(user)
		rights, err := auth.ParseRights(fields[2])
		if err != nil {
			t.Fatal(err)
		}
		e := auth.Entry{Name: fields[0], Grant: auth.Grant{Rights: rights, Prefixes: fields[3:]}}
		if password := []byte(fields[1]); fields[1] != "-" {
			e.Hash = auth.NewHash(password, auth.Cost{Memory: 8, Passes: 1, Lanes: 1})
			for _, o := range old {
				if o.Name == e.Name && o.Hash != nil && o.Hash.Matches(password) {
					e.Hash = o.Hash
				}
			}
		}
		text += e.String() + "\n"
	}
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}
