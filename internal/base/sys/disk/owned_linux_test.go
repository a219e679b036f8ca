package disk

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"weensydb/internal/testutil"
)

func TestOpenOwnedOfAnotherUser(t *testing.T) {
	if os.Geteuid() != 0 {
		testutil.Lacks(t, "root, to act as another user")
	}
	dir := t.TempDir()
	path := filepath.Join(dir, "file")
	err := os.WriteFile(path, []byte("magic"), 0o600)
	if err = errors.Join(err, os.Chmod(path, 0o666), os.Chmod(dir, 0o711), os.Chmod(filepath.Dir(dir), 0o711)); err != nil {
		t.Fatal(err)
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	unix.Setfsuid(4242)
	defer unix.Setfsuid(0)
	if _, err := os.Stat(path); err != nil {
		t.Skip("other users cannot reach the temporary directory: ", err)
	}
	o, err := OpenOwned(path, "magic", "file")
	if err != nil {
		t.Fatal(err)
	}
	o.Close()
}

// Read-ahead would turn the unwritten extents into data, all of which would then be read.
func TestOpenOwnedSkipsPreallocatedSpace(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "file"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	err = unix.Fallocate(int(f.Fd()), 0, 0, 16<<20)
	if _, found := nextData(f, 0); err != nil || found {
		t.Skip("the file system has no unwritten extents")
	}
	o, err := OpenOwned(f.Name(), "magic", "file")
	if err != nil {
		t.Fatal(err)
	}
	defer o.Close()
	if at, found := nextData(f, 4<<20); found {
		t.Errorf("byte %d has been read", at)
	}
}
