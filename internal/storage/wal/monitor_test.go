//go:build linux || darwin

package wal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// openPopulated opens a log with a snapshot, closed segments, a current one and a spare.
func openPopulated(t *testing.T, path string, interval time.Duration) *Log {
	l := open(t, Options{Dir: path, SegmentSize: 1 << 10, checkInterval: interval})
	t.Cleanup(func() { l.Close() })
	produce(t, l, 1, 1)
	noError(t, snapshotAll(l))
	produce(t, l, 1, 7)
	awaitSpare(t, l)
	return l
}

func wantFailure(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}

func TestChangedFileFailsLog(t *testing.T) {
	t.Parallel()
	other := t.TempDir()
	noError(t, openPopulated(t, other, 0).Close())
	copyOther := func(path, to string) error {
		b, err := os.ReadFile(filepath.Join(other, filepath.Base(path)))
		return errors.Join(err, os.WriteFile(to, b, 0o600))
	}
	for how, change := range map[string]func(path string) error{
		"removed":     os.Remove,
		"renamed":     func(p string) error { return os.Rename(p, p+".1") },
		"truncated":   func(p string) error { return os.Truncate(p, 100) },
		"replaced":    func(p string) error { return errors.Join(copyOther(p, p+".1"), os.Rename(p+".1", p)) },
		"overwritten": func(p string) error { return errors.Join(copyOther(p, p), os.Chtimes(p, time.Time{}, time.Unix(1, 0))) },
	} {
		for _, name := range []string{controlName, snapshotName(1), segmentName(1), segmentName(2), segmentName(3)} {
			t.Run(how+" "+name, func(t *testing.T) {
				l := openPopulated(t, t.TempDir(), time.Millisecond)
				noError(t, change(l.fs.Path(name)))
				testutil.Eventually(t, "the log fails", func() bool { return l.Err() != nil })
				wantFailure(t, l.Close(), name+" was ")
			})
		}
	}
}

// TestSegmentRolledBack puts an earlier copy in place of the segment being written.
func TestSegmentRolledBack(t *testing.T) {
	for _, how := range []string{"overwritten", "replaced"} {
		l := openPopulated(t, t.TempDir(), time.Hour)
		path := l.fs.Path(segmentName(2))
		earlier, err := os.ReadFile(path)
		noError(t, err)
		produce(t, l, 1, 1)
		l.checkFiles()
		if how == "replaced" {
			noError(t, os.Remove(path))
		}
		noError(t, os.WriteFile(path, earlier, 0o600))
		produce(t, l, 1, 1)
		wantFailure(t, l.Close(), how)
	}
}

// TestRollbackBehindDirectWrite replaces a segment by an older copy. The next direct write restores
// the last block, and with it the newest header that the monitor knows, but not the blocks before.
func TestRollbackBehindDirectWrite(t *testing.T) {
	for _, restart := range []bool{false, true} {
		o := Options{Dir: t.TempDir(), SegmentSize: 64 << 10, checkInterval: time.Hour}
		l := open(t, o)
		produce(t, l, 1, 1)
		path := l.fs.Path(segmentName(1))
		older, err := os.ReadFile(path)
		noError(t, err)
		produce(t, l, 1, 35) // into the second block
		if restart {
			noError(t, l.Close())
			l = open(t, o)
			produce(t, l, 1, 1)
		} else {
			l.checkFiles()
		}
		noError(t, l.Err())
		noError(t, os.WriteFile(path, older, 0o600))
		produce(t, l, 1, 1)
		wantFailure(t, l.Close(), "overwritten")
	}
}

// TestOlderCopyOverFile overwrites a file that the monitor has not checked yet.
func TestOlderCopyOverFile(t *testing.T) {
	t.Parallel()
	for title, c := range map[string]struct {
		name          string
		before, after int // records written before and after the file is overwritten
		restart       bool
	}{
		"idle after restart":         {segmentName(2), 1, 0, true},
		"written after restart":      {segmentName(2), 1, 1, true},
		"full segment":               {segmentName(2), 8, 0, false},
		"full segment after restart": {segmentName(2), 8, 0, true},
		"control":                    {controlName, 8, 0, false},
		"control after restart":      {controlName, 0, 0, true},
	} {
		t.Run(title, func(t *testing.T) {
			dir := t.TempDir()
			l := openPopulated(t, dir, time.Hour)
			path := l.fs.Path(c.name)
			older, err := os.ReadFile(path)
			noError(t, err)
			produce(t, l, 1, c.before)
			if c.restart {
				noError(t, l.Close())
				l = open(t, Options{Dir: dir, SegmentSize: 1 << 10, checkInterval: time.Hour})
			}
			awaitSpare(t, l)
			noError(t, os.WriteFile(path, older, 0o600))
			noError(t, os.Chtimes(path, time.Time{}, time.Unix(1, 0)))
			produce(t, l, 1, c.after)
			wantFailure(t, l.Close(), c.name+" was overwritten")
		})
	}
}

func TestDirectoryReplaced(t *testing.T) {
	path := filepath.Join(t.TempDir(), "data")
	first := openPopulated(t, path, time.Hour)
	noError(t, os.Rename(path, path+".old"))
	wantFailure(t, snapshotAll(first), "removed or renamed")
	second := openPopulated(t, path, time.Hour)
	wantFailure(t, snapshotAll(first), "replaced")
	wantFailure(t, first.Close(), "replaced")
	noError(t, second.Close())
	_, err := Inspect(InspectOptions{Dir: path})
	noError(t, err)
}

func TestEmptiedSnapshotIsNotPublished(t *testing.T) {
	l := openPopulated(t, t.TempDir(), 0)
	w, err := l.CreateSnapshot()
	noError(t, err)
	noError(t, os.Truncate(l.fs.Path(temporarySnapshot), 0))
	wantFailure(t, w.Commit(l.NextPosition()-1, nil), "overwritten")
	noError(t, l.Close())
}

// TestHarmlessChanges checks that the monitor raises no false alarm.
func TestHarmlessChanges(t *testing.T) {
	testutil.SoakOnly(t)
	root := t.TempDir()
	t.Chdir(root)
	l := openPopulated(t, "a/b", 100*time.Microsecond)
	t.Chdir(t.TempDir())
	path := filepath.Join(root, "a/b")
	for _, name := range []string{controlName, snapshotName(1), segmentName(1), segmentName(2)} {
		noError(t, os.Chtimes(filepath.Join(path, name), time.Time{}, time.Unix(1, 0)))
		noError(t, os.Link(filepath.Join(path, name), filepath.Join(path, name+".bak")))
	}
	for range 30 {
		for range 5 {
			noError(t, l.Sync(l.Append(reserve(t, l, 100), 0, 0, 0, make(Bytes, 100))))
		}
		noError(t, snapshotAll(l))
		noError(t, snapshotAll(l)) // replaces the file
	}
	noError(t, l.Close())
}

func TestLockFileRemoved(t *testing.T) {
	for _, interval := range []time.Duration{time.Hour, time.Millisecond} {
		path := t.TempDir()
		l := openPopulated(t, path, interval)
		lock := l.fs.Path(lockName)
		for _, change := range []func() error{
			func() error { return os.Remove(lock) },
			func() error { return errors.Join(os.WriteFile(lock+".1", nil, 0o600), os.Rename(lock+".1", lock)) },
		} {
			noError(t, change())
			_, opened := Open(Options{Dir: path + "/.", Logger: quiet})
			_, inspected := Inspect(InspectOptions{Dir: path})
			_, restored := RestoreTo(RestoreOptions{Dir: path}, nil)
			for _, err := range []error{opened, inspected, restored} {
				if !errors.Is(err, ErrInUse) {
					t.Fatalf("got %v, want ErrInUse", err)
				}
			}
			if interval < time.Hour {
				testutil.Eventually(t, "the lock file is back", func() bool { return holder(lock) == fmt.Sprint("process ", os.Getpid()) })
			}
		}
		noError(t, l.Close())
	}
}

func TestForeignFlockOnDirectory(t *testing.T) {
	path := t.TempDir()
	foreign, err := os.Open(path)
	noError(t, err)
	defer foreign.Close()
	noError(t, syscall.Flock(int(foreign.Fd()), syscall.LOCK_EX))
	if runtime.GOOS == "linux" { // elsewhere the flock itself is the conflict
		l := openPopulated(t, path, time.Hour)
		noError(t, os.Remove(l.fs.Path(lockName)))
	}
	_, err = Open(Options{Dir: path, Logger: quiet})
	wantFailure(t, err, "another process holds a lock on "+path)
}

func TestExitedProcessIsNotBlamed(t *testing.T) {
	path := t.TempDir()
	reader, err := readOnly{newDir(path)}.Lock()
	noError(t, err)
	defer reader.Close()
	noError(t, os.WriteFile(filepath.Join(path, lockName), []byte("2147483647\n"), 0o600))
	_, err = Open(Options{Dir: path, Logger: quiet})
	wantFailure(t, err, "another process holds a lock on "+path)
}

func TestPipeInPlaceOfFile(t *testing.T) {
	for _, name := range []string{lockName, controlName} {
		path := t.TempDir()
		noError(t, syscall.Mkfifo(filepath.Join(path, name), 0o600))
		_, err := Inspect(InspectOptions{Dir: path})
		wantFailure(t, err, "not a regular file")
		_, err = Open(Options{Dir: path})
		wantFailure(t, err, "not a regular file")
	}
}

// TestWorkingDirectoryMoves covers both new and existing data directories.
func TestWorkingDirectoryMoves(t *testing.T) {
	for path, moved := range map[string]string{".": "current", "new/data": "current", "../data": "release"} {
		root := t.TempDir()
		noError(t, os.Mkdir(root+"/release", 0o700))
		noError(t, os.Symlink("release", root+"/current"))
		t.Chdir(root + "/current")
		l := openPopulated(t, path, time.Hour)
		noError(t, os.Rename(root+"/"+moved, root+"/old"))
		noError(t, snapshotAll(l))
		noError(t, l.Close())
	}
}
