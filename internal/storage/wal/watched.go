package wal

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"syscall"

	"weensydb/internal/base/lockcheck"
)

// A watchedDir is the directory of an open Log. It remembers its files, so that
// changes by other programs can be detected: writes and syncs of a removed file
// go on succeeding.
type watchedDir struct {
	dir
	info os.FileInfo // of the directory; set by Lock
	held *dirLock    // set by Lock

	direct bool // see segmentFile; set before the writer starts

	// blocking makes the writer's thread wait for the disk. That takes more CPU time than an asynchronous call,
	// and holds up the other goroutines if there is only one processor. But it saves the wakeup of a kernel
	// thread, which a lone writer would wait for in every write. Only the writer uses it.
	blocking bool

	mu    lockcheck.Mutex // guards files, but not its values, which belong to the monitor
	files map[string]*watchedFile
}

// A watchedFile is what a file is expected to look like.
type watchedFile struct {
	info   os.FileInfo
	header excerpt
	batch  excerpt // the header of a recent batch, in a segment
	anchor excerpt // the header of a recent anchor, in a segment
}

// An excerpt is a part of a file that the Log never changes. It reveals a file that
// was overwritten by another one of the same size.
type excerpt struct {
	offset int64
	length int
	bytes  [batchHeaderSize]byte
}

// differs reports whether f has other bytes. A failed read proves nothing.
func (s *excerpt) differs(f io.ReaderAt) bool {
	b := make([]byte, s.length)
	_, err := f.ReadAt(b, s.offset)
	return err == nil && !bytes.Equal(b, s.bytes[:s.length])
}

func (w *watchedDir) Lock() (_ io.Closer, err error) {
	if w.held, err = w.lock(); err != nil {
		return nil, err
	}
	if err := w.rememberAll(); err != nil {
		return nil, errors.Join(err, w.held.Close())
	}
	return w.held, nil
}

func (w *watchedDir) rememberAll() error {
	d, err := os.Open(w.path)
	if err != nil {
		return err
	}
	defer d.Close()
	if w.info, err = d.Stat(); err != nil {
		return err
	}
	w.files = map[string]*watchedFile{}
	names, err := d.Readdirnames(0)
	for _, name := range names {
		_, isSegment := segmentNumber(name)
		_, isSnapshot := parseSnapshotName(name)
		if err == nil && (isSegment || isSnapshot || name == controlName) {
			// On overlayfs, the first open for writing can change the inode number.
			if file, err := w.Open(name); err == nil {
				file.Close()
			}
			err = ignoreMissing(w.remember(name)) // recovery reports what is missing
		}
	}
	return err
}

func (w *watchedDir) remember(name string) error {
	file, err := openRegular(w.locate(name), os.O_RDONLY)
	if err != nil {
		return err
	}
	defer file.Close()
	f := new(watchedFile)
	if f.info, err = file.Stat(); err != nil {
		return err
	}
	// These 8 bytes are random in every kind of file: a salt, or the log's identity.
	f.header.offset = 24
	if name != controlName { // whose first copy may be torn: see Log.watch
		f.header.length, _ = file.ReadAt(f.header.bytes[:8], f.header.offset)
	}
	w.swap(name, f)
	return nil
}

// swap sets what is expected of a file, or nothing if f is nil, and returns the
// previous expectation.
func (w *watchedDir) swap(name string, f *watchedFile) *watchedFile {
	w.mu.Lock()
	defer w.mu.Unlock()
	old := w.files[name]
	if w.files[name] = f; f == nil {
		delete(w.files, name)
	}
	return old
}

func (w *watchedDir) expected() map[string]*watchedFile {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.files)
}

// Create, Rename and Remove check the directory first: its path may by now lead
// to the files of another server.

func (w *watchedDir) Create(name string) (File, error) {
	if err := w.checkDirectory(); err != nil {
		return nil, err
	}
	return w.dir.Create(name)
}

func (w *watchedDir) Rename(from, to string) error {
	if err := w.checkDirectory(); err != nil {
		return err
	}
	old := w.swap(to, nil)
	if err := w.dir.Rename(from, to); err != nil {
		w.swap(to, old)
		return err
	}
	return w.remember(to)
}

func (w *watchedDir) Remove(name string) error {
	if err := w.checkDirectory(); err != nil {
		return err
	}
	w.swap(name, nil)
	return w.dir.Remove(name)
}

func changedError(path, how string) error {
	return fmt.Errorf("%s was %s while in use", path, how)
}

// isGone reports whether err proves that a path leads nowhere. Other errors, such
// as a shortage of memory or descriptors, are no reason to stop the Log.
func isGone(err error) bool {
	return isMissing(err) || errors.Is(err, syscall.ENOTDIR) || errors.Is(err, syscall.ESTALE)
}

func (w *watchedDir) checkDirectory() error {
	switch info, err := os.Stat(w.path); {
	case isGone(err):
		return changedError("the data directory "+w.name, "removed or renamed")
	case err == nil && !os.SameFile(info, w.info):
		return changedError("the data directory "+w.name, "replaced")
	}
	return nil
}

// change returns how a file differs from f, or "". Some file systems renumber the
// inodes of closed files, so for those a new number alone is no change.
func (w *watchedDir) change(name string, f *watchedFile, closed bool) string {
	info, err := os.Stat(w.locate(name))
	switch {
	case isGone(err):
		return "removed or renamed"
	case err != nil:
		return ""
	case info.Size() < f.info.Size():
		return "truncated"
	case info.Size() > f.info.Size() && name != controlName: // recovery extends a short control file
		return "extended"
	case !closed && !os.SameFile(info, f.info):
		return "replaced"
	case closed && os.SameFile(info, f.info) && info.ModTime().Equal(f.info.ModTime()):
		return ""
	}
	file, err := openRegular(w.locate(name), os.O_RDONLY)
	if err != nil {
		return ""
	}
	defer file.Close()
	if f.header.differs(file) || f.batch.differs(file) || f.anchor.differs(file) {
		return "overwritten"
	}
	if closed {
		f.info = info
	}
	return ""
}

// lockFileLost reports whether the lock file was removed or replaced.
func (w *watchedDir) lockFileLost() bool {
	info, err := os.Stat(w.locate(lockName))
	return isGone(err) || err == nil && !os.SameFile(info, w.held.info)
}
