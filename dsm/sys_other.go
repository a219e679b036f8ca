//go:build !(linux || darwin || freebsd || netbsd || openbsd || dragonfly || windows)

package dsm

import (
	"errors"
	"os"
)

// Only ReadAt and WriteAt work on these systems.

const openPlainFile = 0

func reserve(int) ([]byte, error)                   { return nil, errors.ErrUnsupported }
func protect([]byte, Access) error                  { return errors.ErrUnsupported }
func release([]byte) error                          { return errors.ErrUnsupported }
func mapFile(*os.File, int, Access) ([]byte, error) { return nil, errors.ErrUnsupported }
func unmapFile([]byte) error                        { return errors.ErrUnsupported }
func lockFile(*os.File, bool, bool) error           { return errors.ErrUnsupported }
func unlockFile(*os.File) error                     { return errors.ErrUnsupported }
