//go:build integration && unix

package compat

import (
	"fmt"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/clustertest"
)

// TestArchiveOfFormat8 archives transactions across shards that send, both in a base and in the log.
func TestArchiveOfFormat8(t *testing.T) {
	t.Parallel()
	c, archive := clustertest.StartSharded(t, 2, 1, nil), filepath.Join(t.TempDir(), "archive")
	addr := c.LeaderOf(1).Config.Memcache[0]
	fanOut := func(key string) {
		checkTranscript(t, addr, fmt.Sprintf("> begin\n> set %s 0 0 1\n> x\n", c.KeyOn(1, key))+
			"> send jobs 1\n> a\n> after 3600000\n> send jobs 1\n> b\n> send jobs 1\n> c\n> commit\nOK\n"+
			strings.Repeat("QUEUED\n", 5)+"STORED\nSENT\nOK\nSENT\nSENT\nCOMMITTED ...")
	}
	fanOut("base")
	archiver := clitest.Start(t, "archive", "run", archive, "--server", addr, "--interval=100ms")
	archiver.Expect("stored a base")
	fanOut("log")
	number, token := claim(t, addr, "jobs")
	checkTranscript(t, addr, fmt.Sprintf("> release jobs %s %s 3600000\nRELEASED\n> set end 0 0 1\n> x\nSTORED", number, token))
	testutil.Eventually(t, "the archive has the last write", func() bool {
		return strings.Contains(clitest.Succeed(t, "", "archive", "log", archive, "--prefix", "end"), "PUT end")
	})
	archiver.Signal(syscall.SIGTERM)
	archiver.Exit()

	clitest.Succeed(t, "", "archive", "verify", archive)
	restored := startSingle(t, current, restore(t, clitest.Succeed(t, "", "archive", "restore", archive, "-", "--latest")))
	checkTranscript(t, restored.addr, "> backlog\nBACKLOG jobs 6 0 6 0 3 ...\nEND\n> recv jobs\nMESSAGE jobs 1 ...\nc")
}
