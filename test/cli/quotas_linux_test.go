//go:build integration

package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weensydb"
	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/clustertest"
)

const pymemcacheRefusal = `
import sys, pymemcache
c = pymemcache.Client(sys.argv[1], default_noreply=False)
try:
    c.set("a:k", "v")
except pymemcache.MemcacheServerError as e:
    print(e, c.set("other", "v"))
`

func TestQuotaFileFlag(t *testing.T) {
	t.Parallel()
	for _, command := range [][]string{
		{"serve", "--dir", t.TempDir(), "--weensy=", "--memcache=127.0.0.1:0", "--http="},
		{"memcached", "-v", "-M", "-l", "127.0.0.1", "-p", "-1"},
	} {
		t.Run(command[0], func(t *testing.T) {
			t.Parallel()
			file := testutil.TempFile(t, "\na:* 1M\n")
			command = append(command, "--quota-file", file)
			says(t, exit.CodeUsage, "line 2: invalid prefix", command...)

			check(t, os.WriteFile(file, []byte("a: 1B\n"), 0o600))
			c := clitest.Start(t, command...)
			addr := c.Expect(`^  memcache +(\S+)$`)
			c.Expect(`WARN.*no line for \*`)
			says(t, exit.CodeRefused, "memory or a quota is full", "set", "a:k", "v", "--server", addr)
			wantHealth(t, 1, `are refused. This applies to "a:".`, "--server", addr)
			c.Expect(`WARN.*a:.*quota_full`)
			t.Run("pymemcache", func(t *testing.T) {
				if exec.Command("/usr/bin/python3", "-c", "import pymemcache").Run() != nil {
					testutil.Lacks(t, "python3-pymemcache")
				}
				got := testutil.Output(t, exec.Command("/usr/bin/python3", "-c", pymemcacheRefusal, addr))
				if !strings.Contains(got, "out of memory storing object' True") {
					t.Errorf("got %q", got)
				}
			})

			check(t, os.WriteFile(file, []byte("a: 1M"), 0o600)) // a poll takes it for half written
			c.Signal(syscall.SIGHUP)
			c.Expect(`reloaded the quotas`)
			says(t, 0, "STORED", "set", "a:k", "v", "--server", addr)
		})
	}
}

func TestRestoresNameOnlyExceededQuotas(t *testing.T) {
	t.Parallel()
	quotaFile := testutil.TempFile(t, "over: 10B\nunder: 1K\n* 1K\n")
	quotas, err := weensydb.LoadQuotas(quotaFile)
	check(t, err)
	_, source := clitest.Open(t)
	says(t, 0, "STORED", "set", "over:k", "v", "--server", source)
	says(t, 0, "STORED", "set", "under:k", "v", "--server", source)
	file, dir := filepath.Join(t.TempDir(), "backup"), t.TempDir()
	says(t, 0, "verified", "backup", file, "--server", source)

	c := clustertest.StartSharded(t, 1, 3, func(c *weensydb.Config) { c.Quotas = quotas })
	o := clitest.Invoke(t, "", "cluster", "restore", file, "--cluster", c.Follower().Peer, "--cluster-key", c.KeyFile)
	if o.Code != 0 || strings.Count(o.Stderr, "warning") != 1 || !strings.Contains(o.Stderr, `"over:" has`) {
		t.Errorf("got %+v", o)
	}

	says(t, 0, "position", "restore", file, dir)
	server := clitest.Start(t, "serve", "--dir", dir, "--weensy=", "--memcache=127.0.0.1:0", "--http=",
		"--quota-file", quotaFile)
	server.Expect(`WARN.*exceeds its quota.*prefix=over: `)
}

func TestRestoresIgnoreQuotas(t *testing.T) {
	t.Parallel()
	quotas, err := weensydb.LoadQuotas(testutil.TempFile(t, "* 1B\n"))
	check(t, err)
	_, source := clitest.Open(t)
	checkSummary(t, source)
	clitest.Ask(t, source, "send box 3\r\none")
	file, dir := filepath.Join(t.TempDir(), "backup"), t.TempDir()
	says(t, 0, "verified", "backup", file, "--server", source)

	c := clustertest.StartSharded(t, 2, 1, func(c *weensydb.Config) { c.Quotas = quotas })
	m := c.LeaderOf(1)
	says(t, 0, "exceeds its quota of 1B", "cluster", "restore", file, "--cluster", m.Peer, "--cluster-key", c.KeyFile)
	says(t, 0, "position", "restore", file, dir)
	db, err := weensydb.Open(weensydb.Config{Dir: dir, Memcache: []string{"127.0.0.1:0"}, Quotas: quotas})
	check(t, err)
	defer db.Close()
	for _, addr := range []string{m.Config.Memcache[0], db.MemcacheAddr()} {
		says(t, 0, "14  (total)", "keys", "--summary", "--server", addr)
		says(t, exit.CodeRefused, "quota", "send", "box", "two", "--server", addr)
		says(t, 0, `"messages":1`, "mailboxes", "--json", "--server", addr)
		checkDryRun(t, addr)
	}
}

func TestKeysSummaryThroughAFollower(t *testing.T) {
	t.Parallel()
	addr := clustertest.StartCalm(t, 3, nil).Follower().Config.Memcache[0]
	checkSummary(t, addr)
	checkDryRun(t, addr)
}

func TestKeysSummaryOfMemcached(t *testing.T) {
	t.Parallel()
	checkSummary(t, clitest.Memcached(t, "-o", "no_lru_maintainer")) // it can hide items from a dump
}
