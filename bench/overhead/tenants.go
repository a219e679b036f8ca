//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"weensydb/internal/core/quota"
)

const tenantUsers = 1000

// tenantFlags writes the files of a server with many users and quotas, and returns its flags.
func (b *benchmark) tenantFlags(keys int) ([]string, error) {
	users, err := b.manyUsers()
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(b.dir, "tenants-")
	if err != nil {
		return nil, err
	}
	authFile, quotaFile := filepath.Join(dir, "users"), filepath.Join(dir, "quotas")
	err = errors.Join(os.WriteFile(authFile, users, 0o600), os.WriteFile(quotaFile, quotasFor(keys), 0o600))
	return []string{"--auth-file", authFile, "--quota-file", quotaFile, "--max-conns-per-user", "10000"}, err
}

// manyUsers returns an auth file that has the benchmark's user, and copies of it under other names.
func (b *benchmark) manyUsers() ([]byte, error) {
	name, err := b.secrets.authFile(b.programs.WeensyDB, b.dir)
	if err != nil {
		return nil, err
	}
	file, err := os.ReadFile(name)
	_, rest, _ := strings.Cut("\n"+string(file), "\n"+user)
	for i := range tenantUsers - 1 {
		file = fmt.Appendf(file, "tenant%d%s", i, rest)
	}
	return file, err
}

// quotasFor returns a quota file that divides the keys of a load, which are "k" and 15 digits, among as
// many prefixes as possible.
func quotasFor(keys int) (file []byte) {
	digits := 15
	for ; keys >= quota.Max; keys /= 10 {
		digits--
	}
	for i := range quota.Max - 1 {
		file = fmt.Appendf(file, "k%0*d 1MiB\n", digits, i)
	}
	return append(file, "* 1MiB\n"...)
}
