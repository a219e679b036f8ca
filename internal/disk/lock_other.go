//go:build !linux

package disk

import (
	"errors"
	"os"
)

// LockDir is unsupported: it needs range locks that are independent of flock.
func LockDir(*os.File, bool) error { return errors.ErrUnsupported }
