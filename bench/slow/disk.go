//go:build linux

package slow

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"
)

// A Disk is a FUSE file system that shows a directory as it is, except that an fsync takes longer.
// For root, reads and writes pass through the kernel to the file below, and only fsyncs and names
// reach the helper. FUSE locks a file during its fsync: writes and other fsyncs of it wait.
type Disk struct {
	*helper
	Dir string // the mount point
}

// Mount mounts a Disk at dir/slow that keeps its files in dir/below. Close unmounts it.
func Mount(dir string, sync time.Duration) (*Disk, error) {
	return mount(dir, config{Delay: sync})
}

func mount(dir string, c config) (*Disk, error) {
	c.Below, c.Mount = filepath.Join(dir, "below"), filepath.Join(dir, "slow")
	for _, name := range []string{c.Below, c.Mount} {
		if err := os.Mkdir(name, 0o700); err != nil {
			return nil, err
		}
	}
	h, err := startHelper(c)
	if err != nil {
		return nil, err
	}
	d := &Disk{h, c.Mount}
	if _, err := d.Syncs(); err != nil {
		d.Close()
		return nil, fmt.Errorf("cannot mount the slow disk (it needs /dev/fuse, and root or the Debian package fuse3): %w", err)
	}
	return d, nil
}

// Syncs returns the number of fsyncs so far.
func (d *Disk) Syncs() (int64, error) {
	line, err := d.ask("")
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(line, 10, 64)
}

// SetSync changes the minimum duration of the fsyncs that begin from now on.
func (d *Disk) SetSync(sync time.Duration) error {
	_, err := d.ask(sync.String())
	return err
}

// serveDisk mounts a Disk, answers each line of standard input with the number of fsyncs so far,
// and unmounts at its end. A line may hold a new duration for fsyncs.
func serveDisk(c config) error {
	runtime.GOMAXPROCS(16) // each fsync in progress blocks a thread, and must not delay the next
	root, err := fs.NewLoopbackRoot(c.Below)
	if err != nil {
		return err
	}
	var sync, syncs atomic.Int64
	sync.Store(int64(c.Delay))
	node := &slowNode{root.(*fs.LoopbackNode), &sync, &syncs, &limiter{bandwidth: c.Bandwidth, dataOnly: c.DataOnly}}
	node.RootData.RootNode = node
	forever := time.Hour // nobody else changes what is below
	server, err := fs.Mount(c.Mount, node, &fs.Options{
		EntryTimeout: &forever,
		AttrTimeout:  &forever,
		MountOptions: fuse.MountOptions{FsName: "slow", DisableXAttrs: true, DirectMount: os.Getuid() == 0},
	})
	if err != nil {
		return err
	}
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		if d, err := time.ParseDuration(lines.Text()); err == nil {
			sync.Store(int64(d))
		}
		fmt.Println(syncs.Load())
	}
	return server.Unmount()
}

// slowNode is a file or directory of a slow disk.
type slowNode struct {
	*fs.LoopbackNode
	sync    *atomic.Int64 // a time.Duration
	syncs   *atomic.Int64
	limiter *limiter
}

// WrapChild makes the children of a slow node slow.
func (n *slowNode) WrapChild(_ context.Context, child fs.InodeEmbedder) fs.InodeEmbedder {
	return &slowNode{child.(*fs.LoopbackNode), n.sync, n.syncs, n.limiter}
}

const fdatasync = 1 // FUSE_FSYNC_FDATASYNC of linux/fuse.h

// Fsync syncs a file. The loopback file's own knows no fdatasync.
func (n *slowNode) Fsync(ctx context.Context, file fs.FileHandle, flags uint32) syscall.Errno {
	return n.slowly(func() syscall.Errno {
		if limited, ok := file.(*limitedFile); ok {
			return limited.Fsync(ctx, flags)
		}
		fd, _ := file.(fs.FilePassthroughFder).PassthroughFd()
		if flags&fdatasync != 0 {
			return fs.ToErrno(unix.Fdatasync(fd))
		}
		return fs.ToErrno(unix.Fsync(fd))
	})
}

// OpendirHandle opens a directory, whose syncs are slow too.
func (n *slowNode) OpendirHandle(ctx context.Context, flags uint32) (fs.FileHandle, uint32, syscall.Errno) {
	h, open, errno := n.LoopbackNode.OpendirHandle(ctx, flags)
	if errno != 0 {
		return nil, 0, errno
	}
	return &slowDir{h.(directory), n}, open, 0
}

// directory is what an open directory of the loopback file system can do.
type directory interface {
	fs.FileReaddirenter
	fs.FileSeekdirer
	fs.FileReleasedirer
	fs.FileFsyncdirer
}

type slowDir struct {
	directory
	node *slowNode
}

// Fsyncdir syncs a directory.
func (d *slowDir) Fsyncdir(ctx context.Context, flags uint32) syscall.Errno {
	return d.node.slowly(func() syscall.Errno { return d.directory.Fsyncdir(ctx, flags) })
}

// slowly syncs what is below, and then waits until the whole has taken as long
// as a sync takes here.
func (n *slowNode) slowly(sync func() syscall.Errno) syscall.Errno {
	end := time.Now().Add(time.Duration(n.sync.Load()))
	errno := sync()
	n.syncs.Add(1)
	if errno != 0 {
		return errno
	}
	blockUntil(end)
	return 0
}

// blockUntil sleeps in a system call. A Timer needs the runtime's poller, which can go unattended for 10 ms
// while threads block in system calls.
func blockUntil(end time.Time) {
	for left := time.Until(end); left > 0; left = time.Until(end) {
		pause := unix.NsecToTimespec(int64(left))
		_ = unix.Nanosleep(&pause, nil) // a signal only ends it early
	}
}
