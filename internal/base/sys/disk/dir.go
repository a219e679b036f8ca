// Package disk hides the differences between operating systems and file systems
// that matter for durability: creating and syncing directories, renaming files,
// and running out of space.
//
// Paths are never cleaned lexically: "link/../data" is next to the target of
// link, not next to link.
package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
)

const separator = string(filepath.Separator)

// Join returns the path of name in dir. An empty dir is the working directory.
func Join(dir, name string) string {
	if dir == "" || runtime.GOOS == "windows" { // Windows itself resolves ".." lexically
		return filepath.Join(dir, name)
	}
	return strings.TrimRight(dir, separator) + separator + name
}

// Parent returns path without its last element, or "." if there is only one.
func Parent(path string) string {
	parent, _ := filepath.Split(trimSeparators(path))
	if parent == "" {
		return "."
	}
	return parent
}

// Abs returns an absolute path of an existing directory, or path itself if the
// directory cannot be reached from the root. A relative path is resolved, so that
// the result does not depend on the name of the working directory or on links to it.
func Abs(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	abs, err := os.Getwd()
	abs = Join(abs, path)
	if runtime.GOOS == "windows" {
		abs, err = filepath.Abs(path)
	} else if err == nil {
		abs, err = filepath.EvalSymlinks(abs)
	}
	if _, unreachable := os.Stat(abs); err != nil || unreachable != nil {
		return path
	}
	return abs
}

// Anchor returns a path that names the same file after the working directory has changed. The file need not
// exist, and no link in path is resolved. An empty path stays empty.
func Anchor(path string) string {
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	if runtime.GOOS == "windows" {
		if abs, err := filepath.Abs(path); err == nil {
			return abs
		}
	}
	return Join(Abs("."), path)
}

// MakeDir creates a directory and its missing parents, accessible to the owner
// only, and syncs each new entry.
func MakeDir(path string) error { return makeDir(path, SyncDir) }

func makeDir(path string, sync func(dir string) error) error {
	info, err := os.Stat(path)
	switch {
	case err == nil && !info.IsDir():
		return fmt.Errorf("%s is not a directory", path)
	case err == nil:
		// Its creator may not have synced it. Errors are ignored because the parent
		// of a mount point can be on any file system.
		sync(Join(path, ".."))
		return nil
	case !errors.Is(err, fs.ErrNotExist) || Parent(path) == path:
		return err
	case path == "~/":
		return errors.New(`"~" is expanded only by a shell: give the full path of the home directory`)
	}
	if err := makeDir(Parent(path), sync); err != nil {
		return err
	}
	if target, err := os.Readlink(trimSeparators(path)); err == nil {
		return fmt.Errorf("%s is a symbolic link to %s, which does not exist", path, target)
	}
	if err := os.Mkdir(path, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return sync(Parent(path))
}

// IsVolumeEntry reports whether name is one that a file system, an operating system, a file
// manager or a storage appliance puts into an otherwise empty volume or directory.
func IsVolumeEntry(name string) bool {
	switch strings.ToLower(name) {
	case "lost+found", ".zfs", ".snapshot", ".snapshots", ".snap", ".sujournal", "aquota.user", "aquota.group",
		".ds_store", ".fseventsd", ".spotlight-v100", ".trashes", ".temporaryitems", ".documentrevisions-v100",
		".localized", ".volumeicon.icns", "icon\r", ".directory",
		"system volume information", "$recycle.bin", "thumbs.db", "desktop.ini":
		return true
	}
	return strings.HasPrefix(name, "._") // AppleDouble: the attributes of another file
}

func trimSeparators(path string) string {
	return strings.TrimRight(filepath.FromSlash(path), separator)
}
