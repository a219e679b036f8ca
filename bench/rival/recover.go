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
)

const recoveryTimeout = 3 * time.Minute

// Recover starts r on the data in dir, checks that it has n items, and kills it.
// It returns the time until the first reply.
func (r Rival) Recover(dir string, n int) (time.Duration, error) {
	began := time.Now()
	s, err := r.Start(dir, recoveryTimeout)
	if err != nil {
		return 0, err
	}
	defer s.End(syscall.SIGKILL)
	elapsed := time.Since(began)
	items, err := s.Items()
	if err == nil && items != n {
		err = fmt.Errorf("%s recovered %d of %d items", r.Name, items, n)
	}
	return elapsed, err
}

// Uncache removes the files below dir from the page cache.
func Uncache(dir string) error {
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		return errors.Join(f.Sync(), unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED))
	})
}
