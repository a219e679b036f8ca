package archive

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"

	"weensydb/internal/base/sys/disk"
	"weensydb/internal/cli/files"
)

// A directory without an archive may be new, or the mount point of an absent file system. To tell them apart, the
// archiver keeps a file for each directory that it has used, in the state directory of its user.

// knownFile returns the name of that file for an absolute path.
func knownFile(path string) (string, error) {
	state := os.Getenv("XDG_STATE_HOME")
	if !filepath.IsAbs(state) {
		home, err := os.UserHomeDir()
		if err != nil {
			return "", err
		}
		state = filepath.Join(home, ".local", "state")
	}
	sum := sha256.Sum256([]byte(path))
	return filepath.Join(state, "weensydb", fmt.Sprintf("archive-%x", sum[:8])), nil
}

// findKnown returns the name of the file for a path, or "" if the archiver has not used that path.
func findKnown(path string) string {
	name, err := knownFile(path)
	if err != nil {
		return ""
	}
	if _, err := os.Stat(name); err != nil {
		return ""
	}
	return name
}

// remember creates the file for a path, unless it exists.
func remember(path string) error {
	if findKnown(path) != "" {
		return nil
	}
	name, err := knownFile(path)
	if err != nil {
		return err
	}
	if err := disk.MakeDir(filepath.Dir(name)); err != nil {
		return err
	}
	file, err := files.CreateFile(name, true)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(file, path)
	return file.Finish(err)
}
