//go:build !windows

package disk

import (
	"errors"
	"os"
	"syscall"
)

// OpenShared opens a file for reading.
func OpenShared(path string) (*os.File, error) { return os.Open(path) }

// SyncDir makes the entries of a directory durable. File systems that have no
// such operation, like some network shares, are accepted.
func SyncDir(path string) error {
	d, err := os.Open(path)
	if err != nil {
		return err
	}
	if err = d.Sync(); errors.Is(err, syscall.EINVAL) || errors.Is(err, errors.ErrUnsupported) {
		err = nil
	}
	return errors.Join(err, d.Close())
}

// Rename renames a file, replacing any existing one. The new name is durable
// after SyncDir.
func Rename(from, to string) error { return os.Rename(from, to) }

// IsFull reports whether err means that the disk or a quota is exhausted.
func IsFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// IsBusy reports whether err means that a file cannot be replaced because it is open, as on
// an SMB share.
func IsBusy(err error) bool { return errors.Is(err, syscall.EBUSY) }
