package main

import (
	"bytes"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"weensydb/sim"
	"weensydb/stable"
	"weensydb/store"
)

// emptyBackupAfter returns the backup of an empty database that was restored n times.
func emptyBackupAfter(t *testing.T, n int) string {
	t.Helper()
	var backup bytes.Buffer
	for i := range n + 1 {
		d := sim.NewDisk(1)
		if i > 0 {
			if _, err := stable.RestoreTo(stable.RestoreOptions{FS: d}, &backup); err != nil {
				t.Fatal(err)
			}
		}
		l, err := stable.Open(stable.Options{FS: d, SegmentSize: 1 << 10, Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		err = l.StreamSnapshot(&backup, func(func([]byte) error) (uint64, []byte, error) {
			return 0, new(store.Image).AppendTo(nil), nil
		})
		if closed := l.Close(); err != nil || closed != nil {
			t.Fatal(err, closed)
		}
	}
	return backup.String()
}

// TestLastRestore follows the advice that is given when positions run out.
func TestLastRestore(t *testing.T) {
	dir := t.TempDir()
	last := filepath.Join(dir, "last")
	if o := invoke(t, emptyBackupAfter(t, 254), "restore", "-", last); o.code != exitOK || o.stderr != "" {
		t.Fatalf("restore 255: %+v", o)
	}
	_, old := openIn(t, last)
	if o := invoke(t, "", "set", "--server", old, "k", "v"); o.code != exitOK {
		t.Fatalf("set: %+v", o)
	}
	file := filepath.Join(dir, "backup")
	for _, c := range []struct {
		args []string
		code int
	}{
		{[]string{"backup", "--server", old, file}, exitOK},
		{[]string{"verify", file}, exitOK},
		{[]string{"restore", file, filepath.Join(dir, "refused")}, exitRefused},
	} {
		o := invoke(t, "", c.args...)
		if o.code != c.code || !strings.Contains(o.stderr, "cannot be restored") || !strings.Contains(o.stderr, "weensydb import") {
			t.Errorf("%s: %+v", c.args[0], o)
		}
	}
	_, fresh := openIn(t, filepath.Join(dir, "fresh"))
	if o := invoke(t, invoke(t, "", "inspect", "--records", file).stdout, "import", "--server", fresh); o.code != exitOK {
		t.Errorf("import: %+v", o)
	}
	if o := invoke(t, "", "get", "--server", fresh, "k"); strings.TrimSpace(o.stdout) != "v" {
		t.Errorf("get: %+v", o)
	}
}
