package disk

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

const removedSize = 3*removeStep + 1

// largeFile creates a sparse file without opening it, so that no child process can have inherited it.
func largeFile(t *testing.T) string {
	path := filepath.Join(t.TempDir(), "old")
	if err := errors.Join(unix.Mknod(path, unix.S_IFREG|0o600, 0), os.Truncate(path, removedSize)); err != nil {
		t.Fatal(err)
	}
	if !isExt4OrXFS(path) {
		t.Skip("the temporary directory is on neither ext4 nor XFS")
	}
	return path
}

// removeCounting removes path, and returns the number of pauses.
func removeCounting(t *testing.T, path string, gradual bool) (pauses int) {
	t.Helper()
	pause := func() bool {
		pauses++
		return gradual
	}
	if err := RemoveGradually(path, func() error { return os.Remove(path) }, pause); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Lstat(path); !errors.Is(err, os.ErrNotExist) {
		t.Fatalf("after the removal: %v", err)
	}
	return pauses
}

func TestRemovalTakesSteps(t *testing.T) {
	if pauses := removeCounting(t, largeFile(t), true); pauses != 4 {
		t.Errorf("%d pauses, want 4", pauses)
	}
	if pauses := removeCounting(t, largeFile(t), false); pauses != 1 {
		t.Errorf("%d pauses in an urgent removal, want 1", pauses)
	}
}

// TestRemovalSparesCopies: an operator may be copying an old snapshot, or may have linked it.
func TestRemovalSparesCopies(t *testing.T) {
	wantWhole := func(info os.FileInfo, err error) {
		t.Helper()
		if err != nil || info.Size() != removedSize {
			t.Fatalf("the file has been truncated (error %v)", err)
		}
	}
	path := largeFile(t)
	for _, link := range []func(string, string) error{os.Link, os.Symlink} {
		if err := link(path, path+".link"); err != nil {
			t.Fatal(err)
		}
		removeCounting(t, path+".link", true)
		wantWhole(os.Stat(path))
	}
	if err := RemoveGradually(path, func() error { return os.ErrPermission }, nil); err != os.ErrPermission {
		t.Errorf("a refused removal: %v", err)
	}
	reader, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	removeCounting(t, path, true)
	wantWhole(reader.Stat())
}
