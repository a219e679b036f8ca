// Package files opens the input and output files named on a command line.
package files

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"weensydb/internal/base/sys/disk"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
)

// Standard is the file name that stands for standard input or output.
const Standard = "-"

// NewFile is written under a temporary name and renamed when it is complete, so that the
// final name never refers to a partial file.
type NewFile struct {
	*os.File
	name string
}

// CreateFile starts a NewFile. Unless force is set, the name must not exist. Only a
// regular file is replaced, since root could otherwise rename over /dev/null. A symbolic
// link is kept and its target replaced.
func CreateFile(name string, force bool) (*NewFile, error) {
	info, err := os.Stat(name)
	switch {
	case err == nil && info.IsDir():
		return nil, exit.Misused("%s is a directory: specify a file name", name)
	case err == nil && !info.Mode().IsRegular():
		return nil, exit.Misused("%s is not a regular file: use a different name, or - for standard output", name)
	case err == nil && !force:
		return nil, exit.Misused("%s exists: use a different name, or --force to replace it", name)
	case err == nil:
		if name, err = filepath.EvalSymlinks(name); err != nil {
			return nil, exit.Misused("%w", err)
		}
	case !errors.Is(err, fs.ErrNotExist):
		return nil, exit.Misused("%w", err)
	}
	const maxPrefix = 200 // bytes: file names have at most 255
	_, base := filepath.Split(name)
	if base == "" {
		return nil, exit.Misused("%q is not a valid file name", name)
	}
	prefix := strings.ToValidUTF8(base[:min(len(base), maxPrefix)], "")
	file, err := os.CreateTemp(disk.Parent(name), prefix+".*.tmp")
	if errors.Is(err, fs.ErrNotExist) {
		return nil, exit.Misused("%s: parent directory %s: no such file or directory", name, disk.Parent(name))
	}
	if err != nil {
		return nil, exit.Misused("%w", err)
	}
	return &NewFile{file, name}, nil
}

// CreateOutput is CreateFile for a backup. For Standard, it returns standard output and no file.
func CreateOutput(s *session.Session, name string, force bool) (io.Writer, *NewFile, error) {
	if name == Standard {
		if session.IsTerminal(s.Stdout) {
			return nil, nil, exit.Misused("standard output is a terminal: specify a file name")
		}
		to, err := beginBackup(s.Stdout)
		return to, nil, err
	}
	file, err := CreateFile(name, force)
	if err != nil {
		return nil, nil, err
	}
	return file, file, nil
}

// Finish syncs and renames the file and syncs its directory, or removes the file if err
// is not nil. It returns the first error.
func (f *NewFile) Finish(err error) error {
	if err == nil {
		err = f.Sync()
	}
	if closed := f.Close(); err == nil {
		err = closed
	}
	if err == nil {
		err = disk.Rename(f.File.Name(), f.name)
	}
	if err != nil {
		os.Remove(f.File.Name())
		return err
	}
	return disk.SyncDir(disk.Parent(f.name))
}
