package disk

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// nextData returns the first offset from at on that may not be in a hole, or false if there is none.
func nextData(f *os.File, at int64) (int64, bool) {
	next, err := f.Seek(at, unix.SEEK_DATA)
	if err != nil {
		return at, !errors.Is(err, unix.ENXIO)
	}
	return next, true
}

// withoutReadAhead turns off read-ahead until restore. Preallocated space is a hole only while it is not cached.
func withoutReadAhead(f *os.File) (restore func()) {
	unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_RANDOM)
	return func() { unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_NORMAL) }
}
