package disk

import (
	"errors"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// maxDirect is the size of the largest direct write, in bytes.
const maxDirect = 2 << 20

// An Appender writes durably to a file that was filled with zeros in advance. It uses direct I/O
// with O_DSYNC, which takes less CPU time than a write and an fdatasync: it bypasses the page cache,
// and no thread needs to wait for the disk. It is not safe for concurrent use.
type Appender struct {
	file   *os.File // the caller's
	direct *os.File
	size   int64
	waiter *completions

	buffer  []byte // aligned; begins with a copy of the block at last
	last    int64  // offset of the last block written, or -1
	refused bool   // the file system or the device does not take these writes
}

// NewAppender returns an Appender for f, or nil if the system does not support one. Only ext4 qualifies:
// on other file systems, direct writes may be slower, need new space or not be coherent with reads.
func NewAppender(f *os.File) *Appender {
	direct, err := os.OpenFile(f.Name(), os.O_RDWR|unix.O_DIRECT|unix.O_DSYNC, 0)
	if err != nil {
		return nil
	}
	var fs unix.Statfs_t
	want, wantErr := f.Stat()
	got, gotErr := direct.Stat()
	if errors.Join(wantErr, gotErr, unix.Fstatfs(int(direct.Fd()), &fs)) == nil && os.SameFile(want, got) && fs.Type == unix.EXT4_SUPER_MAGIC {
		if waiter, err := newCompletions(); err == nil {
			return &Appender{file: f, direct: direct, size: got.Size(), waiter: waiter, last: -1}
		}
	}
	direct.Close()
	return nil
}

// Write writes b at an offset, and zeros up to the next multiple of 4 KiB. If it reports done without
// an error, b is durable. If it does not report done, the caller must write and sync b itself. No other
// write to the file is allowed. Unless blocking is set, the write is asynchronous.
func (a *Appender) Write(b []byte, at int64, blocking bool) (done bool, err error) {
	head := int(at % DirectBlock)
	start, end := at-int64(head), head+len(b)
	buffered := start == a.last
	length := (end + DirectBlock - 1) / DirectBlock * DirectBlock
	if a.last = -1; a.refused || len(b) == 0 || length > maxDirect || start+int64(length) > a.size {
		return false, nil
	}
	if length > len(a.buffer) {
		grown := Aligned(min(2*length, maxDirect))
		copy(grown[:head], a.buffer)
		a.buffer = grown
	}
	if !buffered {
		if _, err := a.file.ReadAt(a.buffer[:head], start); err != nil {
			return true, err
		}
	}
	copy(a.buffer[head:], b)
	clear(a.buffer[end:length])
	switch n, err := a.write(a.buffer[:length], start, blocking); {
	case err == errNotSubmitted, err == unix.EINVAL: // the latter if the device has larger blocks
		a.refused = true
		return false, nil
	case err != nil:
		return true, &os.PathError{Op: "write", Path: a.file.Name(), Err: err}
	case n < length:
		return true, &os.PathError{Op: "write", Path: a.file.Name(), Err: io.ErrShortWrite}
	}
	copy(a.buffer, a.buffer[length-DirectBlock:length])
	a.last = start + int64(length) - DirectBlock
	return true, nil
}

func (a *Appender) write(blocks []byte, at int64, blocking bool) (int, error) {
	if !blocking {
		return a.waiter.write(a.direct, blocks, at)
	}
	for {
		if n, err := unix.Pwrite(int(a.direct.Fd()), blocks, at); err != unix.EINTR {
			return n, err
		}
	}
}

// Close releases a. It does not close the caller's file.
func (a *Appender) Close() error { return errors.Join(a.direct.Close(), a.waiter.close()) }
