//go:build linux || darwin

package wal

import (
	"errors"
	"io"
	"syscall"
	"testing"
)

// TestCloseUnlocksDespiteFork duplicates the descriptors, as a fork in another goroutine does
// until the child calls exec.
func TestCloseUnlocksDespiteFork(t *testing.T) {
	d := newDir(t.TempDir())
	for _, fs := range []FS{d, readOnly{d}, d} {
		held, err := fs.Lock()
		if err != nil {
			t.Fatal(err)
		}
		for _, part := range []io.Closer{held.(*dirLock).directory, held.(*dirLock).file} {
			inherited, err := syscall.Dup(int(part.(interface{ Fd() uintptr }).Fd()))
			if err != nil {
				t.Fatal(err)
			}
			defer syscall.Close(inherited)
		}
		if _, err := d.Lock(); !errors.Is(err, ErrInUse) {
			t.Errorf("a second lock gives %v, want ErrInUse", err)
		}
		if err := held.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
