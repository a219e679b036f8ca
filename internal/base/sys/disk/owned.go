package disk

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
)

// An Owned is a locked file that this program may overwrite.
type Owned struct {
	*os.File
	Blank bool // it was empty, or had only zeros, when it was opened
}

// OpenOwned opens or creates a file, locks it, and gives it mode 0600 if it may. It refuses, without
// changing it, a file that is neither blank nor begins with magic. kind names the file in errors.
func OpenOwned(path, magic, kind string) (Owned, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return Owned{}, fmt.Errorf("%s %s is not a regular file", kind, path)
	}
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return Owned{}, fmt.Errorf("%s: %w", kind, err)
	}
	if !tryLock(f) {
		return Owned{}, errors.Join(fmt.Errorf("%s %s is in use by another server or setting", kind, path), f.Close())
	}
	o := Owned{File: f}
	if err := o.claim(magic, kind); err != nil {
		return Owned{}, errors.Join(err, o.Close())
	}
	return o, nil
}

func (o *Owned) claim(magic, kind string) error {
	defer withoutReadAhead(o.File)()
	start := make([]byte, len(magic))
	_, err := o.ReadAt(start, 0)
	if err != nil && err != io.EOF {
		return err
	}
	if err == io.EOF || string(start) != magic {
		if o.Blank, err = isBlank(o.File); err != nil {
			return err
		}
		if !o.Blank {
			return fmt.Errorf("%s is not a WeensyDB %s, and is left unchanged: delete it, or choose another path", o.Name(), kind)
		}
	}
	// Another user may own the file or its directory, and have given this one access to the content only.
	return errors.Join(unlessForbidden(o.Chmod(0o600)), unlessForbidden(SyncDir(Parent(o.Name()))))
}

func unlessForbidden(err error) error {
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}

// isBlank reports whether f has only zeros. Its beginning is no proof: a disk image, for example, begins with zeros.
func isBlank(f *os.File) (bool, error) {
	const chunk = 1 << 20
	Evict(f) // see withoutReadAhead
	data := make([]byte, chunk)
	for at := int64(0); ; at += chunk {
		var found bool
		if at, found = nextData(f, at); !found {
			return true, nil
		}
		n, err := f.ReadAt(data, at)
		switch {
		case bytes.Count(data[:n], []byte{0}) < n:
			return false, nil
		case err == io.EOF:
			return true, nil
		case err != nil:
			return false, err
		}
	}
}

// Close unlocks the file first, because a forked child shares the lock until it calls exec.
func (o Owned) Close() error {
	unlock(o.File)
	return o.File.Close()
}
