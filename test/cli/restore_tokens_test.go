//go:build integration

package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/clustertest"
)

// lowestNumber returns the lower of a new fencing token and the CAS token of a new item.
func lowestNumber(t *testing.T, addr, key string) uint64 {
	t.Helper()
	var word string
	var fence, cas uint64
	_, err := fmt.Sscan(clitest.Ask(t, addr, "lock "+key+" 1000"), &word, &fence)
	testutil.Must(t, err)
	_, err = fmt.Sscanf(clitest.Ask(t, addr, "ms "+key+" 1 c\r\nx"), "HD c%d", &cas)
	testutil.Must(t, err)
	return min(fence, cas)
}

func backupWithItem(t *testing.T) (file string) {
	file = filepath.Join(t.TempDir(), "backup")
	_, addr := clitest.Open(t)
	clitest.Succeed(t, "", "set", "k", "v", "--server", addr)
	says(t, 0, "verified", "backup", file, "--server", addr)
	return file
}

func TestMillionWritesBetweenRestores(t *testing.T) {
	t.Parallel()
	file := backupWithItem(t)
	writes := strings.Repeat("ms k 1 q\r\nx\r\n", 10_000) + "mn"
	var reached uint64
	for _, batches := range []int{100, 1, 1, 1, 1, 0} {
		dir := t.TempDir()
		says(t, 0, "position", "restore", file, dir)
		db, addr := clitest.OpenIn(t, dir)
		if first := lowestNumber(t, addr, "first"); first <= reached {
			t.Fatalf("a restore issues %d, and the one before has issued %d", first, reached)
		}
		for range batches {
			clitest.Ask(t, addr, writes)
		}
		reached = lowestNumber(t, addr, "last")
		testutil.Must(t, db.Close())
	}
}

func TestAfterToken(t *testing.T) {
	t.Parallel()
	const token = 1 << 46
	file, flag := backupWithItem(t), "--after-token="+strconv.Itoa(token)
	wantAbove := func(t *testing.T, addr, key string) {
		t.Helper()
		if first := lowestNumber(t, addr, key); first <= token {
			t.Errorf("got the token %d after %d", first, token)
		}
	}
	t.Run("restore and cluster init", func(t *testing.T) {
		c := clustertest.New(t, nil)
		m := c.Add()
		says(t, 0, "position", "restore", file, m.Config.Dir, flag)
		m.Init()
		m.Start()
		wantAbove(t, c.Leader().Config.Memcache[0], "new")
	})
	t.Run("cluster restore", func(t *testing.T) {
		c := clustertest.StartSharded(t, 2, 1, nil)
		m := c.LeaderOf(1)
		says(t, 0, "restored 1 item", "cluster", "restore", file, flag, "--cluster", m.Peer, "--cluster-key", c.KeyFile)
		for shard := range 2 {
			wantAbove(t, m.Config.Memcache[0], c.KeyOn(shard, "new"))
		}
	})
	t.Run("cluster recover", func(t *testing.T) {
		c := clustertest.Start(t, 1, nil)
		m := c.Leader()
		m.Stop()
		says(t, 0, "new cluster", "cluster", "recover", "--dir", m.Config.Dir, "--memory", "64M", flag)
		m.Start()
		wantAbove(t, c.Leader().Config.Memcache[0], "new")
	})
	t.Run("cluster shard abandon", func(t *testing.T) {
		c := clustertest.StartSharded(t, 2, 1, nil)
		first, second := c.Members[0], c.Members[1]
		first.Stop()
		first.Config.Dir = t.TempDir()
		wantShardCommand(t, c, second, exit.CodeOK, "gave up shard 0",
			"abandon", "0", "--force", "--dir", first.Config.Dir, "--advertise", first.Peer, "--memory", "64MiB", flag)
		first.Start()
		c.AwaitBalance()
		wantAbove(t, first.Config.Memcache[0], c.KeyOn(0, "new"))
	})
	t.Run("archive restore", func(t *testing.T) {
		source, target, raised := t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "raised")
		says(t, 0, "position", "restore", file, source)
		says(t, 0, "1 item", "archive", "restore", source, raised, "--latest", flag)
		says(t, 0, "position", "restore", raised, target)
		_, addr := clitest.OpenIn(t, target)
		wantAbove(t, addr, "new")
	})
	t.Run("without room", func(t *testing.T) {
		c := clustertest.New(t, nil)
		dir, output := t.TempDir(), filepath.Join(t.TempDir(), "output")
		for _, command := range [][]string{
			{"restore", file, dir},
			{"cluster", "restore", file, "--cluster", c.Add().Peer, "--cluster-key", c.KeyFile},
			{"cluster", "recover", "--dir", dir},
			{"archive", "restore", dir, output, "--latest"},
		} {
			says(t, exit.CodeUsage, "is too high", append(command, "--after-token", strconv.Itoa(1<<48-1<<40))...)
		}
		if _, err := os.Stat(output); err == nil {
			t.Error("a backup was written")
		}
	})
}
