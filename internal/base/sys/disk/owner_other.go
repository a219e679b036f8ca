//go:build !unix

package disk

import (
	"io/fs"
	"os"
)

// CopyOwner does nothing: on Windows, a new file inherits its directory's access control list.
func CopyOwner(*os.File, fs.FileInfo) error { return nil }

// GroupID returns "", since files have no Unix group here.
func GroupID(fs.FileInfo) string { return "" }
