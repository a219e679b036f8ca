package archive

import (
	"os"
	"syscall"
	"testing"
)

// DisableHardLinks answers as Linux does for FAT, until the test ends. That must not be parallel.
func DisableHardLinks(t *testing.T) {
	t.Cleanup(func() { hardLink = os.Link })
	hardLink = func(from, to string) error {
		if _, err := os.Lstat(to); err == nil {
			return &os.LinkError{Op: "link", Old: from, New: to, Err: os.ErrExist}
		}
		return &os.LinkError{Op: "link", Old: from, New: to, Err: syscall.EPERM}
	}
}
