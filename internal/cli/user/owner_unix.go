//go:build unix

package user

import (
	"io/fs"
	"os"
	"syscall"
)

// copyOwner gives f the owner and group of old, so that the server can still read a file that
// root has edited.
func copyOwner(f *os.File, old fs.FileInfo) error {
	stat := old.Sys().(*syscall.Stat_t)
	return f.Chown(int(stat.Uid), int(stat.Gid))
}
