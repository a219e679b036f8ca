//go:build linux

package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"weensydb/bench/rival"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/load"
	"weensydb/internal/storage/quota"
)

const (
	tenantUsers = 1000

	// A cache in which most sets evict has this memory, and so many times the usual number of keys.
	fullMemory, fullKeys = "64M", 25
)

// measureQuotas compares a cache that has the most quotas and many users with one that has neither.
func measureQuotas(ctx context.Context, b *benchmark) error {
	for _, r := range []struct {
		name, memory string
		keys         int
		reads        float64
	}{
		{"gets, pipeline 16", programs.Memory, *keys, 1},
		{"sets, pipeline 16", programs.Memory, *keys, 0},
		{"sets that evict, pipeline 16", fullMemory, fullKeys * *keys, 0},
	} {
		c, p := common(), programs
		pipelined(&c)
		c.Keys, c.Reads, p.Memory = r.keys, r.reads, r.memory
		results, err := b.compareQuotas(ctx, p, c)
		if err != nil {
			return err
		}
		measured := row{contest{name: r.name}, "no quotas", results[0], results[1]}
		fmt.Fprintln(b.progress, " ", measured)
		b.report.Quotas = append(b.report.Quotas, measured)
	}
	return nil
}

func (b *benchmark) compareQuotas(ctx context.Context, p rival.Programs, c load.Config) ([][]load.Result, error) {
	authFile, quotaFile := filepath.Join(b.dir, "users"), filepath.Join(b.dir, "quotas")
	defer os.Remove(authFile)
	login := handshake.Options{User: "bench", Password: rand.Text()}
	err := errors.Join(writeUsers(authFile, login), os.WriteFile(quotaFile, quotasFor(c.Keys), 0o600))
	if err != nil {
		return nil, err
	}
	args := []string{"--cache", "--threads", "1", "--max-conns", maxConnections}
	tenants := []string{"--auth-file", authFile, "--quota-file", quotaFile, "--max-conns-per-user", "10000"}
	shared := p.Weensy(ours, append(args, tenants...)...)
	shared.Security = login
	defer b.stopServers()
	var turns []rival.Turn
	for _, r := range []rival.Rival{shared, p.Weensy(ours, args...)} {
		s, err := b.start(r, cache)
		if err != nil {
			return nil, err
		}
		b.running = append(b.running, s)
		if err := load.Fill(ctx, s.Target(), c); err != nil {
			return nil, err
		}
		turns = append(turns, s.Load(s.Target(), c, plan()))
	}
	return takeTurns(ctx, turns)
}

// writeUsers creates an auth file with a user of the load's keys, and copies of it under other names.
func writeUsers(name string, login handshake.Options) error {
	add := exec.Command(programs.WeensyDB,
		"user", "add", login.User, "--auth-file", name, "--rights", "read,write", "--prefix", "k")
	add.Stdin = strings.NewReader(login.Password + "\n")
	if out, err := add.CombinedOutput(); err != nil {
		return fmt.Errorf("weensydb user add: %w\n%s", err, out)
	}
	file, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	_, rest, _ := strings.Cut("\n"+string(file), "\n"+login.User)
	for i := range tenantUsers - 1 {
		file = fmt.Appendf(file, "tenant%d%s", i, rest)
	}
	return os.WriteFile(name, file, 0o600)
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
