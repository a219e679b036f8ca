package repository

import (
	"path/filepath"
	"testing"

	"weensydb/internal/testutil"
)

// TestAgreePage runs the commands of docs/agree.md.
func TestAgreePage(t *testing.T) {
	testutil.SkipInPlainRun(t) // it waits for two view changes, and for an absent peer
	t.Parallel()
	dir := t.TempDir()
	p := newPlayer(t, installed(t), filepath.Join(dir, "db"))
	p.at = dir
	t.Cleanup(func() {
		if t.Failed() {
			tellAndEnd(t, dir)
		}
	})
	p.playPage(t, "docs/agree.md", "")
}
