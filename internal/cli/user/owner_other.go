//go:build !unix

package user

import (
	"io/fs"
	"os"
)

// copyOwner does nothing: on Windows, a new file inherits its directory's access control list.
func copyOwner(*os.File, fs.FileInfo) error { return nil }
