//go:build integration

package cli

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
)

func TestBackupsPassBetweenShardsAndASingleNode(t *testing.T) {
	t.Parallel()
	source := clustertest.Start(t, 1, nil).Leader().Config.Memcache[0]
	c, file := clustertest.StartSharded(t, 2, 1, nil), filepath.Join(t.TempDir(), "backup")
	m := c.LeaderOf(1)
	sharded, restore := m.Config.Memcache[0], []string{"cluster", "restore", file, "--cluster", m.Peer, "--cluster-key", c.KeyFile}
	clitest.AllKinds(t, source)
	clitest.Ask(t, source, "set larger-than-a-call 0 0 1000000\r\n"+strings.Repeat("x", 1000000),
		"send box 3\r\none", "send box 3\r\ntwo", "lock printer 600000", "flush_all 100000", "begin", "set p 0 0 1\r\np", "prepare open")
	says(t, 0, "verified", "backup", file, "--server", source)
	says(t, exit.CodeRefused, "open prepared transaction", restore...)
	clitest.Ask(t, source, "abort open")
	says(t, 0, "verified", "backup", file, "--force", "--server", source)
	says(t, 0, "not restored: 1 lock", restore...)
	says(t, exit.CodeRefused, "not empty", restore...)

	dir := t.TempDir()
	says(t, 0, "verified", "backup", file, "--force", "--server", sharded)
	says(t, 0, "position", "restore", file, dir)
	_, single := clitest.OpenIn(t, dir)
	items := func(addr string) []string {
		o := clitest.Invoke(t, "", "export", "--server", addr)
		if pending := strings.Contains(o.Stderr, "flush_all is scheduled"); pending != (addr == source) {
			t.Errorf("the export of %s says %q", addr, o.Stderr)
		}
		lines := slices.Sorted(strings.Lines(o.Stdout))
		return slices.DeleteFunc(lines, func(line string) bool { return strings.Contains(line, `"mailbox"`) })
	}
	for i, addr := range []string{sharded, single} {
		if got, want := items(addr), items(source); !slices.Equal(got, want) || len(want) < clitest.Kinds {
			t.Errorf("restore %d has\n%.200q, want\n%.200q", i, got, want)
		}
		says(t, 0, "one", "recv", "box", "--server", addr)
		says(t, 0, "two", "recv", "box", "--server", addr)
		var token uint64
		if fmt.Sscanf(clitest.Ask(t, addr, "ms "+c.KeyOn(1, "new")+" 1 c\r\nx"), "HD c%d", &token); token>>40 <= uint64(i) {
			t.Errorf("restore %d continues with the CAS token %d", i, token)
		}
	}
	for id, m := range c.Members {
		m.Stop()
		says(t, 0, fmt.Sprint("only shard ", id), "verify", m.Config.Dir)
		says(t, 0, fmt.Sprint("only shard ", id), "inspect", "--records", m.Config.Dir)
	}
}

// TestFullShardsTakeTheirBackup has items so small that their CAS tokens would take a tenth of the memory.
func TestFullShardsTakeTheirBackup(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	c := clustertest.StartSharded(t, 2, 1, func(config *weensydb.Config) { config.Memory = 16 << 20 })
	m, file := c.LeaderOf(1), filepath.Join(t.TempDir(), "backup")
	server := m.Config.Memcache[0]
	for n, full := 0, false; !full; {
		var requests strings.Builder
		for range 5000 {
			n++
			fmt.Fprintf(&requests, "ms %d:%07d 50 q\r\n%050d\r\n", min(n%25, 1), n, n)
		}
		full = !strings.HasPrefix(clitest.Ask(t, server, requests.String()+"mn"), "MN")
	}
	says(t, 0, "verified", "backup", file, "--server", server) // the time is recorded although memory is full
	testutil.Eventually(t, "the backup is recorded", func() bool { return c.LeaderOf(0).Counters().Log.LastBackup != 0 })
	clitest.Succeed(t, "", "delete", "--prefix", "0:", "--server", server, "--timeout", "10m")
	items, _ := strings.CutSuffix(strings.Split(clitest.Succeed(t, "", "backup", file, "--force", "--server", server), ", ")[2], ": verified\n")
	clitest.Ask(t, server, "flush_all")
	o := clitest.Invoke(t, "", "cluster", "restore", file, "--cluster", m.Peer, "--cluster-key", c.KeyFile, "--timeout", "10m")
	if o.Code != exit.CodeOK || !strings.Contains(o.Stdout, "restored "+items) || !strings.Contains(o.Stderr, "new CAS tokens") {
		t.Fatalf("restore of %s: %+v", items, o)
	}
	var token uint64
	if fmt.Sscanf(clitest.Ask(t, server, "mg 1:0000001 c"), "HD c%d", &token); token < 1<<40 {
		t.Errorf("a restored item has the CAS token %d", token)
	}
}

func TestRestoreKeepsTheOrderOfMessages(t *testing.T) {
	t.Parallel()
	const count = 400 // several blocks
	_, source := clitest.Open(t)
	var sends []string
	for i := range count {
		sends = append(sends, fmt.Sprintf("send box 3\r\n%03d", i))
	}
	clitest.Ask(t, source, sends...)
	file := filepath.Join(t.TempDir(), "backup")
	says(t, 0, "verified", "backup", file, "--server", source)
	c := clustertest.StartSharded(t, 1, 1, func(config *weensydb.Config) { config.Memory = 512 << 20 })
	m := c.Leader()
	says(t, 0, "400 messages", "cluster", "restore", file, "--cluster", m.Peer, "--cluster-key", c.KeyFile)
	box := dbtest.Connect(t, client.Config{Addr: m.Config.Weensy[0]}).Mailbox("box")
	for i := range count {
		if got, err := box.Receive(t.Context()); string(got) != fmt.Sprintf("%03d", i) {
			t.Fatalf("message %d is %q with %v", i, got, err)
		}
	}
}
