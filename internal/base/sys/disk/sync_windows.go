package disk

import (
	"errors"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/windows"
)

// OpenShared opens a file for reading. Unlike os.Open, it succeeds while the file is being renamed or another link to
// it is being deleted, and it does not prevent either.
func OpenShared(path string) (*os.File, error) {
	name, err := windows.UTF16PtrFromString(path)
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	const share = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE
	const flags = windows.FILE_FLAG_BACKUP_SEMANTICS // as in os.Open, the file may be a directory
	handle, err := windows.CreateFile(name, windows.GENERIC_READ, share, nil, windows.OPEN_EXISTING, flags, 0)
	if err != nil {
		return nil, &os.PathError{Op: "open", Path: path, Err: err}
	}
	return os.NewFile(uintptr(handle), path), nil
}

// SyncDir does nothing: on Windows, Rename itself writes through.
func SyncDir(string) error { return nil }

// Rename renames a file, replacing any existing one. Unlike os.Rename, it
// returns only when the new name is on disk.
func Rename(from, to string) error {
	source, errFrom := windows.UTF16PtrFromString(from)
	target, errTo := windows.UTF16PtrFromString(to)
	err := errors.Join(errFrom, errTo)
	if err == nil {
		err = move(source, target)
	}
	if err != nil {
		return &os.LinkError{Op: "rename", Old: from, New: to, Err: err}
	}
	return nil
}

// move retries for a quarter of a second, since either file may be open for a moment: in a
// server that reloads it, or in a virus scanner.
func move(source, target *uint16) error {
	for pause := time.Millisecond; ; pause *= 2 {
		err := windows.MoveFileEx(source, target, windows.MOVEFILE_REPLACE_EXISTING|windows.MOVEFILE_WRITE_THROUGH)
		if !IsBusy(err) || pause > 128*time.Millisecond {
			return err
		}
		time.Sleep(pause)
	}
}

// IsFull reports whether err means that the disk or a quota is exhausted.
func IsFull(err error) bool {
	return errors.Is(err, windows.ERROR_HANDLE_DISK_FULL) || errors.Is(err, windows.ERROR_DISK_FULL) ||
		errors.Is(err, windows.ERROR_DISK_QUOTA_EXCEEDED) || errors.Is(err, syscall.ENOSPC)
}

// IsBusy reports whether err may mean that a file cannot be renamed or replaced because it is open.
func IsBusy(err error) bool {
	return errors.Is(err, windows.ERROR_ACCESS_DENIED) || errors.Is(err, windows.ERROR_SHARING_VIOLATION) || errors.Is(err, syscall.EBUSY)
}
