package disk

import (
	"errors"
	"fmt"
	"io"
	"os"
)

// An Owned is a locked file that this program may overwrite.
type Owned struct{ *os.File }

// OpenOwned opens or creates a file, locks it, and gives it mode 0600. It refuses, without
// changing it, a file that is neither empty nor begins with magic. kind names the file in errors.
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
	o := Owned{f}
	if err := o.claim(magic, kind); err != nil {
		return Owned{}, errors.Join(err, o.Close())
	}
	return o, nil
}

func (o Owned) claim(magic, kind string) error {
	start := make([]byte, len(magic))
	n, err := o.ReadAt(start, 0)
	if err != nil && err != io.EOF {
		return err
	}
	if n > 0 && string(start) != magic {
		return fmt.Errorf("%s is not a WeensyDB %s, and is left unchanged: delete it, or choose another path", o.Name(), kind)
	}
	if err := o.Chmod(0o600); err != nil {
		return err
	}
	return SyncDir(Parent(o.Name()))
}

// Close unlocks the file first, because a forked child shares the lock until it calls exec.
func (o Owned) Close() error {
	unlock(o.File)
	return o.File.Close()
}
