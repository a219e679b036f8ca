//go:build !linux

package disk

import (
	"errors"
	"os"
)

// LockDir is unsupported: it needs range locks that are independent of flock.
func LockDir(*os.File, bool) error { return errors.ErrUnsupported }

// UnlockDir is unsupported, like LockDir.
func UnlockDir(*os.File) error { return errors.ErrUnsupported }
