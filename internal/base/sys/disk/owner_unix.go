//go:build unix

package disk

import (
	"fmt"
	"io/fs"
	"os"
	"syscall"
)

// CopyOwner gives f the owner and group of old, so that the server can still read a file that
// root has edited.
func CopyOwner(f *os.File, old fs.FileInfo) error {
	stat := old.Sys().(*syscall.Stat_t)
	return f.Chown(int(stat.Uid), int(stat.Gid))
}

// GroupID returns the ID of a file's group, in the form of package os/user.
func GroupID(info fs.FileInfo) string { return fmt.Sprint(info.Sys().(*syscall.Stat_t).Gid) }
