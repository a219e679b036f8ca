package disk

import (
	"os"

	"golang.org/x/sys/unix"
)

// LockDir locks a directory with an open file description lock, which is
// independent of any flock that another program holds on it. It returns EWOULDBLOCK
// if there is a conflict.
//
// A directory can take only read locks, so a writer marks byte 0, a reader marks
// byte 1, and each looks for conflicting marks first. The caller needs a lock file for
// two processes that do so at the same moment.
func LockDir(directory *os.File, exclusive bool) error {
	conflict := unix.Flock_t{Type: unix.F_WRLCK, Len: 1}
	mark := unix.Flock_t{Type: unix.F_RDLCK, Start: 1, Len: 1}
	if exclusive {
		conflict.Len, mark.Start = 2, 0
	}
	if err := unix.FcntlFlock(directory.Fd(), unix.F_OFD_GETLK, &conflict); err != nil {
		return err
	}
	if conflict.Type != unix.F_UNLCK {
		return unix.EWOULDBLOCK
	}
	return unix.FcntlFlock(directory.Fd(), unix.F_OFD_SETLK, &mark)
}

// UnlockDir releases the lock of LockDir, also if the descriptor has been duplicated.
func UnlockDir(directory *os.File) error {
	return unix.FcntlFlock(directory.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_UNLCK})
}
