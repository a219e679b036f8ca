//go:build linux

package rival

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"weensydb/load"
)

const recoveryTimeout = 3 * time.Minute

// Recover starts r on the data in dir, checks that it has n items, and kills it.
// It returns the elapsed time and the CPU time until the first reply.
func (r Rival) Recover(dir string, n int) (elapsed, cpu time.Duration, err error) {
	began := time.Now()
	s, err := r.Start(dir, recoveryTimeout)
	if err != nil {
		return 0, 0, err
	}
	defer s.End(syscall.SIGKILL)
	elapsed = time.Since(began)
	cpu, err = load.ProcessorTime(s.PID())
	items, countErr := s.Items()
	if countErr == nil && items != n {
		countErr = fmt.Errorf("%s recovered %d of %d items", r.Name, items, n)
	}
	return elapsed, cpu, errors.Join(err, countErr)
}

// Uncache removes the files below dir from the page cache, and returns their size in bytes.
func Uncache(dir string) (size int64, err error) {
	err = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		info, err := f.Stat()
		if err != nil {
			return err
		}
		size += info.Size()
		return errors.Join(f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED))
	})
	return size, err
}
