//go:build integration && unix

package repository

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// TestDeletedData flushes a database, and gets its items back as docs/backup.md says: with an archive and without.
func TestDeletedData(t *testing.T) {
	t.Parallel()
	dir, addr := t.TempDir(), testutil.ReserveAddr(t)
	sh := startShell(t, []string{"sh"}, dir, installed(t), "WEENSYDB_SERVER="+addr)
	blocks := slices.DeleteFunc(blocksOf(string(mustRead(repository, "docs/backup.md"))), func(b block) bool { return !usesArchive(b) })
	run := func(command string, want ...string) error {
		output, err := sh.run(command)
		if err == nil {
			err = new(player).compare(output, want)
		}
		if err != nil {
			return fmt.Errorf("%s: %w\n%s", command, err, output)
		}
		return nil
	}
	play := func(containing string) {
		t.Helper()
		i := slices.IndexFunc(blocks, func(b block) bool { return strings.Contains(strings.Join(b.lines, "\n"), containing) })
		if i < 0 {
			t.Fatalf("no block contains %q", containing)
		}
		for _, step := range consoleSteps(blocks[i].lines) {
			testutil.Must(t, run(step.command, step.output...))
		}
		blocks = slices.Delete(blocks, i, i+1)
	}
	awaitBase := func(log string) {
		t.Helper()
		testutil.Eventually(t, "the archiver has stored a base", func() bool {
			text, _ := os.ReadFile(filepath.Join(dir, log))
			return strings.Contains(string(text), "stored a base")
		})
	}

	testutil.Must(t, run("weensydb serve --dir weensydb-data --memory 64M --memcache "+addr+" --weensy 127.0.0.1:0 --http 127.0.0.1:0 >server.log 2>&1 &"))
	testutil.Retry(t, func() error { return run("weensydb ping >/dev/null") })
	play("archive run")
	awaitBase("archiver.log")
	testutil.Talk(t, testutil.Dial(t, addr), "set a 0 0 1\r\n1\r\nset b 0 0 1\r\n2\r\nflush_all\r\n", "STORED\r\nSTORED\r\nOK\r\n")
	testutil.Retry(t, func() error { return run("weensydb archive log archive | grep -c flush_all", "1") })
	play("archive log")
	play("cp -R")

	testutil.Must(t, run("kill $!; wait $!; weensydb archive run archive --base-every 1s 2>second.log &"))
	awaitBase("second.log")
	testutil.Must(t, run("kill $!; wait $!"))
	play("archive verify")
	if len(blocks) > 0 {
		t.Errorf("the block at line %d was not played", blocks[0].line)
	}
}
