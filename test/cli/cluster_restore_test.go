package cli

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/clustertest"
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
		return slices.Sorted(strings.Lines(o.Stdout + o.Stderr)) // with the warning about the flush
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
