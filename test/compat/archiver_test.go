//go:build integration && unix

package compat

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// TestArchiveContinues upgrades and rolls back a server and its archiver. The archive must remain
// one run, from which both programs restore every write. It is too short for an index, which
// 0.5.0 cannot read if it has written it of newer headers (see archive.TestIndexWithoutOriginsIsIgnored).
func TestArchiveContinues(t *testing.T) {
	testutil.SoakOnly(t)
	released := testutil.BuildRelease(t, version7)
	t.Parallel()
	dir, archive, addr := t.TempDir(), filepath.Join(t.TempDir(), "archive"), testutil.ReserveAddr(t)
	end := func(c *clitest.Child, signal os.Signal) {
		c.Signal(signal)
		if code, output := c.Exit(); code > 0 {
			t.Fatalf("the exit code is %d:\n%s", code, output)
		}
	}
	var transcript []string
	write := func() (key string) {
		key = fmt.Sprint("key", len(transcript))
		checkTranscript(t, addr, "> set "+key+" 0 0 1\n> 1\nSTORED") // A stamp would end the rollback.
		transcript = append(transcript, fmt.Sprintf("> get %s\nVALUE %[1]s 0 1\n1\nEND", key))
		return key
	}
	for i, step := range []struct {
		server, archiver string
		signal           os.Signal // that ends both
	}{
		{released, released, syscall.SIGKILL},
		{current, current, syscall.SIGTERM},
		{current, released, syscall.SIGKILL},
		{current, current, syscall.SIGTERM},
		{released, released, syscall.SIGTERM},
	} {
		server := clitest.StartAs(t, exec.Command(step.server,
			"serve", "--dir", dir, "--memory=32M", "--memcache", addr, "--weensy=", "--http="))
		testutil.Eventually(t, "the server answers", func() bool {
			return command(step.server, "ping", "--server", addr).Run() == nil
		})
		key := write()
		archiver := clitest.StartAs(t, exec.Command(step.archiver,
			"archive", "run", archive, "--server", addr, "--interval=100ms"))
		if i == 0 {
			archiver.Expect("stored a base")
		} else {
			// An archiver that is stopped before it has connected does not store the rest of the log.
			testutil.Eventually(t, "the archiver follows the log", func() bool {
				return strings.Contains(clitest.Succeed(t, "", "archive", "log", archive, "--prefix", key), "PUT "+key)
			})
		}
		write()
		end(archiver, step.signal)
		end(server, step.signal)
	}

	if log := clitest.Succeed(t, "", "archive", "log", archive); strings.Count(log, "restorable from") != 1 {
		t.Errorf("the archive is not one run:\n%s", log)
	}
	for _, reader := range []string{released, current} {
		backup := filepath.Join(t.TempDir(), "backup")
		run(t, "", reader, "archive", "restore", archive, backup, "--latest")
		db := open(t, restore(t, testutil.ReadSource(t, backup)))
		checkTranscript(t, db.MemcacheAddr(), strings.Join(transcript, "\n"))
	}
}

// TestArchiverState checks that an archiver misses the archive that its state directory names.
func TestArchiverState(t *testing.T) { sinceVersion10(t, checkArchiverState) }

func checkArchiverState(t *testing.T, release string) {
	state := extract(t, release, "stamps/state")
	t.Setenv("XDG_STATE_HOME", state)
	files, err := filepath.Glob(filepath.Join(state, "weensydb", "*"))
	must(t, err)
	archive := strings.TrimSpace(testutil.ReadSource(t, files[0])) // generate.sh has removed it
	code, output := clitest.Start(t, "archive", "run", archive, "--server", testutil.ReserveAddr(t)).Exit()
	if code != 1 || !strings.Contains(output, "delete "+files[0]) {
		t.Errorf("the archiver exits with code %d:\n%s", code, output)
	}
}
