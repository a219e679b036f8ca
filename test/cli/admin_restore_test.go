package cli

import (
	"bytes"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil/clitest"
	"weensydb/sim"
)

// emptyBackupAfter returns the backup of an empty database that has skipped the positions of n restores.
func emptyBackupAfter(t *testing.T, n uint64) string {
	t.Helper()
	l, err := wal.Open(wal.Options{FS: sim.NewDisk(1), SegmentSize: 1 << 10, Start: n << 40, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	var backup bytes.Buffer
	err = l.StreamSnapshot(&backup, func(func([]byte) error) (uint64, []byte, error) {
		return 0, new(store.Image).AppendTo(nil), nil
	})
	if closed := l.Close(); err != nil || closed != nil {
		t.Fatal(err, closed)
	}
	return backup.String()
}

// TestLastRestore follows the advice that is given when positions run out.
func TestLastRestore(t *testing.T) {
	dir := t.TempDir()
	last := filepath.Join(dir, "last")
	if o := clitest.Invoke(t, emptyBackupAfter(t, 254), "restore", "-", last); o.Code != exit.CodeOK || o.Stderr != "" {
		t.Fatalf("restore 255: %+v", o)
	}
	_, old := clitest.OpenIn(t, last)
	clitest.Succeed(t, "", "set", "--server", old, "k", "v")
	file := filepath.Join(dir, "backup")
	for _, c := range []struct {
		args []string
		code int
	}{
		{[]string{"backup", "--server", old, file}, exit.CodeOK},
		{[]string{"verify", file}, exit.CodeOK},
		{[]string{"restore", file, filepath.Join(dir, "refused")}, exit.CodeRefused},
	} {
		o := clitest.Invoke(t, "", c.args...)
		if o.Code != c.code || !strings.Contains(o.Stderr, "cannot be restored") || !strings.Contains(o.Stderr, "weensydb import") {
			t.Errorf("%s: %+v", c.args[0], o)
		}
	}
	_, fresh := clitest.OpenIn(t, filepath.Join(dir, "fresh"))
	clitest.Succeed(t, "", "import", file, "--server", fresh)
	if o := clitest.Invoke(t, "", "get", "--server", fresh, "k"); strings.TrimSpace(o.Stdout) != "v" {
		t.Errorf("get: %+v", o)
	}
}
