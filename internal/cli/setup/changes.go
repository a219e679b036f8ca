package setup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"weensydb/internal/base/sys/disk"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
)

// A change replaces or removes one file.
type change struct {
	path    string
	remove  bool
	link    string // if not empty, the file becomes a symbolic link to this path
	content string
	mode    fs.FileMode
	group   int         // or anyGroup
	owner   fs.FileInfo // if not nil, the file gets the owner and the group of this one
	dirMode fs.FileMode // for missing parents
}

const anyGroup = -1

func privateFile(path, content string) change {
	return change{path: path, content: content, mode: 0o600, group: anyGroup, dirMode: 0o700}
}

func removal(path string) change { return change{path: path, remove: true} }

// Tests replace these, to make each step fail.
var (
	syncFile = (*os.File).Sync
	syncDir  = disk.SyncDir
)

// A journal records how to undo the steps of a run.
type journal struct{ steps []func() error }

func (j *journal) record(undo func() error) { j.steps = append(j.steps, undo) }

// rollBack undoes the steps, the last one first, and returns cause with the outcome.
func (j *journal) rollBack(cause error) error {
	var failures []error
	for _, undo := range slices.Backward(j.steps) {
		if err := undo(); err != nil {
			failures = append(failures, fmt.Errorf("cannot undo a change: %w", err))
		}
	}
	if len(failures) == 0 {
		return fmt.Errorf("%w; nothing was changed", cause)
	}
	return errors.Join(append([]error{cause}, failures...)...)
}

// apply makes the changes durable. It writes every file under a temporary name before it renames the first,
// so that a full disk fails it early, and a running service sees the files change together.
// A symbolic link is replaced, because other programs may use its target.
func (j *journal) apply(changes []change) error {
	inverses := make([]change, len(changes))
	defer func() {
		for _, c := range changes {
			os.Remove(c.staged())
		}
	}()
	for i, c := range changes {
		var err error
		if inverses[i], err = inverseOf(c.path); err != nil {
			return err
		}
		if err := j.stage(c); err != nil {
			return fmt.Errorf("cannot write %s: %w", c.path, err)
		}
	}
	for i, c := range changes {
		if err := c.commit(); err != nil {
			return err
		}
		j.record(func() error { return new(journal).apply(inverses[i : i+1]) })
		if err := syncDir(filepath.Dir(c.path)); err != nil {
			return err
		}
	}
	return nil
}

// inverseOf returns the change that restores the current state of a file.
func inverseOf(path string) (change, error) {
	if target, err := os.Readlink(path); err == nil {
		return change{path: path, link: target}, nil
	}
	content, info, err := readExisting(path)
	if info == nil {
		return removal(path), err
	}
	return change{path: path, content: content, mode: info.Mode().Perm(), group: anyGroup, owner: info}, nil
}

// readExisting returns the bytes of a regular file. The FileInfo is nil if there is no file, or after an error.
func readExisting(path string) (string, fs.FileInfo, error) {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil, nil
	}
	if err != nil {
		return "", nil, err
	}
	if !info.Mode().IsRegular() {
		return "", nil, fmt.Errorf("%s is not a regular file", path)
	}
	f, err := os.Open(path)
	if err != nil {
		return "", nil, err
	}
	defer f.Close()
	content, err := textio.ReadBytes(f, maxBundle)
	if err != nil {
		return "", nil, exit.Naming(path, err)
	}
	return string(content), info, nil
}

// staged returns the temporary name of a file. It is constant, so that a run removes what a killed one has left.
func (c change) staged() string {
	return filepath.Join(filepath.Dir(c.path), "."+filepath.Base(c.path)+".tmp")
}

// stage writes the new content under the temporary name.
func (j *journal) stage(c change) error {
	if c.remove {
		return nil
	}
	if err := j.makeDir(filepath.Dir(c.path), c.dirMode); err != nil {
		return err
	}
	os.Remove(c.staged()) // if it remains, the next call fails
	if c.link != "" {
		return os.Symlink(c.link, c.staged())
	}
	f, err := os.OpenFile(c.staged(), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if c.owner != nil {
		err = disk.CopyOwner(f, c.owner)
	} else if c.group != anyGroup {
		err = f.Chown(-1, c.group)
	}
	if err == nil && c.mode != 0o600 { // some file systems have no modes
		err = f.Chmod(c.mode)
	}
	if err == nil {
		_, err = f.WriteString(c.content)
	}
	return cmp.Or(err, syncFile(f), f.Close())
}

// makeDir creates a directory and its missing parents with exactly this mode, whatever the umask.
func (j *journal) makeDir(dir string, mode fs.FileMode) error {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	parent := filepath.Dir(dir)
	if err := j.makeDir(parent, mode); err != nil {
		return err
	}
	if err := os.Mkdir(dir, mode); err != nil {
		return err
	}
	j.record(func() error { return os.Remove(dir) })
	if mode != 0o700 {
		if err := os.Chmod(dir, mode); err != nil {
			return err
		}
	}
	return syncDir(parent)
}

func (c change) commit() error {
	if !c.remove {
		return disk.Rename(c.staged(), c.path)
	}
	if err := os.Remove(c.path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
