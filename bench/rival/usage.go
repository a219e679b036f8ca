//go:build linux

package rival

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"sort"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"weensydb/internal/clients/load"
)

// Usage is what a server has used since it started, with those of its children that have exited.
type Usage struct {
	CPU time.Duration

	// Written is in bytes. WeensyDB fills each log segment with zeros in advance. These count when the log
	// reaches them, so that a run pays for its share of a segment whether or not it creates one.
	Written int64
}

// Usage measures a server that is idle: see AwaitFiles.
func (s *Server) Usage() (Usage, error) {
	process, err := procfs.NewProc(s.PID())
	if err != nil {
		return Usage{}, err
	}
	counts, err := process.IO()
	if err != nil {
		return Usage{}, err
	}
	u := Usage{Written: int64(counts.WriteBytes)}
	for _, segment := range s.files("*.log") {
		unused, err := zeroTail(segment)
		if err != nil {
			return Usage{}, err
		}
		u.Written -= unused
	}
	u.CPU, err = load.ProcessorTime(s.PID())
	return u, err
}

// files returns those in WeensyDB's data directory that match a valid pattern. Other servers have none.
func (s *Server) files(pattern string) []string {
	names, _ := filepath.Glob(filepath.Join(s.dir, "weensydb", pattern))
	return names
}

// zeroTail returns the size of the blocks of zeros at the end of a file that has no others.
func zeroTail(name string) (int64, error) {
	f, err := os.Open(name)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	// Cached pages would slow the server's direct writes.
	unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_RANDOM)
	defer unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
	size, err := f.Seek(0, io.SeekEnd)
	const blockSize = 4096
	var block, zeros [blockSize]byte
	blocks := int(size / blockSize)
	used := sort.Search(blocks, func(i int) bool {
		_, readErr := f.ReadAt(block[:], int64(i)*blockSize)
		err = errors.Join(err, readErr)
		return bytes.Equal(block[:], zeros[:])
	})
	return int64(blocks-used) * blockSize, err
}
