//go:build integration

package repository

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestDestroy does what docs/backup.md tells its reader to do to lose a server's
// directory and to get it back, and compares what is printed.
func TestDestroy(t *testing.T) {
	t.Parallel()
	blocks := slices.DeleteFunc(blocksOf(string(mustRead(repository, "docs/backup.md"))), usesArchive)
	if len(blocks) == 0 {
		t.Fatal("docs/backup.md has no examples")
	}
	p := newPlayer(t, installed(t), filepath.Join(t.TempDir(), "data"))
	restored := false
	for _, b := range blocks {
		if err := p.play(b); err != nil {
			t.Fatalf("docs/backup.md %v", err)
		}
		if p.server != nil {
			p.env = append(p.env, "WEENSYDB_SERVER="+p.translate("127.0.0.1:6162"))
		}
		restored = restored || strings.Contains(strings.Join(b.lines, "\n"), "weensydb restore")
	}
	if !restored {
		t.Error("nothing is restored")
	}
}

// usesArchive selects the blocks of docs/backup.md that TestDeletedData plays.
func usesArchive(b block) bool {
	return strings.Contains(strings.Join(b.lines, "\n"), "weensydb archive")
}
