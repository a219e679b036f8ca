//go:build linux

package slow

import (
	"bytes"
	"context"
	"sync"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
)

// MountLimited is Mount for a Disk whose reads and writes share a bandwidth, in bytes per second, as
// those of a cloud volume do. They bypass the page cache, as in a container without spare memory.
func MountLimited(dir string, bandwidth int64) (*Disk, error) {
	return mount(dir, config{Bandwidth: bandwidth})
}

// MountLimitedWrites is Mount for a Disk on which only writes share a bandwidth, in bytes per second.
// Writes of zeros are free, so that the preallocation of a log does not make its capacity erratic.
func MountLimitedWrites(dir string, bandwidth int64) (*Disk, error) {
	return mount(dir, config{Bandwidth: bandwidth, DataOnly: true})
}

// burst is the unused time that a limiter credits, which makes up for imprecise sleeps.
const burst = 5 * time.Millisecond

// A limiter serves transfers in the order of their arrival.
type limiter struct {
	bandwidth int64 // bytes per second; 0 is unlimited
	dataOnly  bool  // reads, and writes of zeros, are free

	mu   sync.Mutex // guards idle
	idle time.Time  // when the last transfer ends
}

func (l *limiter) transfer(bytes int) {
	l.mu.Lock()
	if earliest := time.Now().Add(-burst); l.idle.Before(earliest) {
		l.idle = earliest
	}
	l.idle = l.idle.Add(time.Duration(bytes) * time.Second / time.Duration(l.bandwidth))
	end := l.idle
	l.mu.Unlock()
	time.Sleep(time.Until(end))
}

// A limitedFile is an open file whose reads and writes reach the helper.
type limitedFile struct {
	loopbackFile
	limiter *limiter
}

// loopbackFile is what a limitedFile needs of an open file. It leaves out the passthrough to the file below.
type loopbackFile interface {
	fs.FileReader
	fs.FileWriter
	fs.FileReleaser
	fs.FileFsyncer
	fs.FileGetattrer
	fs.FileSetattrer
}

func (f *limitedFile) Read(ctx context.Context, to []byte, offset int64) (fuse.ReadResult, syscall.Errno) {
	if !f.limiter.dataOnly {
		f.limiter.transfer(len(to))
	}
	return f.loopbackFile.Read(ctx, to, offset)
}

func (f *limitedFile) Write(ctx context.Context, data []byte, offset int64) (uint32, syscall.Errno) {
	free := f.limiter.dataOnly && bytes.Count(data, []byte{0}) == len(data)
	if !free {
		f.limiter.transfer(len(data))
	}
	return f.loopbackFile.Write(ctx, data, offset)
}

// limit returns file and its FUSE flags under the limit, if there is one. file may be nil.
func (l *limiter) limit(file fs.FileHandle, flags uint32) (fs.FileHandle, uint32) {
	if l.bandwidth == 0 || file == nil {
		return file, flags
	}
	if !l.dataOnly {
		flags = fuse.FOPEN_DIRECT_IO
	}
	return &limitedFile{file.(loopbackFile), l}, flags
}

// belowFlags removes O_DIRECT under a limit, because the helper's buffers are not aligned.
func (l *limiter) belowFlags(flags uint32) uint32 {
	if l.bandwidth == 0 {
		return flags
	}
	return flags &^ syscall.O_DIRECT
}

// Open opens a file, under the limit.
func (n *slowNode) Open(ctx context.Context, flags uint32) (fs.FileHandle, uint32, syscall.Errno) {
	file, open, errno := n.LoopbackNode.Open(ctx, n.limiter.belowFlags(flags))
	file, open = n.limiter.limit(file, open)
	return file, open, errno
}

// Create creates a file, under the limit.
func (n *slowNode) Create(ctx context.Context, name string, flags, mode uint32, out *fuse.EntryOut) (*fs.Inode, fs.FileHandle, uint32, syscall.Errno) {
	inode, file, open, errno := n.LoopbackNode.Create(ctx, name, n.limiter.belowFlags(flags), mode, out)
	file, open = n.limiter.limit(file, open)
	return inode, file, open, errno
}
