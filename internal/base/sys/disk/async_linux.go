package disk

import (
	"errors"
	"os"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// useDirect switches to direct I/O if the file system supports it.
func (a *Async) useDirect() {
	direct, err := os.OpenFile(a.file.Name(), os.O_RDWR|unix.O_DIRECT, 0)
	if err != nil {
		return
	}
	want, _ := a.file.Stat()
	got, _ := direct.Stat()
	probe := Aligned(DirectBlock)
	if _, err := direct.ReadAt(probe, 0); err != nil || !os.SameFile(want, got) {
		direct.Close()
		return
	}
	a.file, a.direct, a.ReadBlock = direct, true, DirectBlock
	// Other file systems may serve asynchronous requests one at a time, or sectors from the page cache.
	var fs unix.Statfs_t
	if unix.Fstatfs(int(direct.Fd()), &fs) == nil && (fs.Type == unix.EXT4_SUPER_MAGIC || fs.Type == unix.XFS_SUPER_MAGIC) {
		if _, err := direct.ReadAt(probe[:512], 512); err == nil {
			a.ReadBlock = 512
		}
		a.kernel = newKernelQueue(direct)
	}
}

const (
	queueDepth = 256
	queueBatch = 32 // operations per system call
)

// A kernelQueue runs operations through Linux AIO. A goroutine in pread would keep its processor
// from the event loops until the runtime notices, which can take milliseconds.
type kernelQueue struct {
	context uintptr
	file    *os.File
	eventFD int
	signal  *os.File // of eventFD
	reaper  sync.WaitGroup

	mu      sync.Mutex // guards the rest
	running map[uint64]*Op
	tag     uint64
}

// newKernelQueue returns nil if AIO is unavailable.
func newKernelQueue(f *os.File) *kernelQueue {
	fd, err := unix.Eventfd(0, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC)
	if err != nil {
		return nil
	}
	q := &kernelQueue{file: f, eventFD: fd, signal: os.NewFile(uintptr(fd), "eventfd"), running: map[uint64]*Op{}}
	if raw, err := q.signal.SyscallConn(); err == nil && q.signal.SetReadDeadline(time.Time{}) == nil {
		if _, _, errno := unix.Syscall(unix.SYS_IO_SETUP, queueDepth, uintptr(unsafe.Pointer(&q.context)), 0); errno == 0 {
			q.reaper.Go(func() { q.reap(raw) })
			return q
		}
	}
	q.signal.Close()
	return nil
}

// submit returns the operations that the kernel has refused.
func (q *kernelQueue) submit(ops []*Op) []*Op {
	var requests [queueBatch]aioRequest
	var pointers [queueBatch]*aioRequest
	for len(ops) > 0 {
		n := min(len(ops), queueBatch)
		q.mu.Lock()
		for i, op := range ops[:n] {
			q.tag++
			q.running[q.tag], pointers[i] = op, &requests[i]
			requests[i] = aioRequest{
				tag: q.tag, fd: uint32(q.file.Fd()), flags: aioSignal, eventFD: uint32(q.eventFD),
				buffer: uint64(uintptr(unsafe.Pointer(&op.Data[0]))), length: uint64(len(op.Data)), offset: uint64(op.Offset),
			}
			if op.Write {
				requests[i].operation = aioWrite
			}
		}
		q.mu.Unlock()
		taken, _, errno := unix.Syscall(unix.SYS_IO_SUBMIT, q.context, uintptr(n), uintptr(unsafe.Pointer(&pointers)))
		if errno != 0 {
			taken = 0
		}
		for i := int(taken); i < n; i++ {
			q.take(requests[i].tag)
		}
		if ops = ops[taken:]; int(taken) < n {
			break
		}
	}
	return ops
}

func (q *kernelQueue) take(tag uint64) *Op {
	q.mu.Lock()
	defer q.mu.Unlock()
	op := q.running[tag]
	delete(q.running, tag)
	return op
}

// reap completes operations until signal is closed. While there are any, it also polls; see recheck.
func (q *kernelQueue) reap(raw syscall.RawConn) {
	events := new([queueBatch]aioEvent)
	polling, active := false, false
	collect := func(uintptr) bool {
		for n := uintptr(queueBatch); n == queueBatch; {
			var noWait unix.Timespec
			var errno unix.Errno
			if n, _, errno = unix.RawSyscall6(unix.SYS_IO_GETEVENTS, q.context, 0, queueBatch, uintptr(unsafe.Pointer(events)), uintptr(unsafe.Pointer(&noWait)), 0); errno != 0 {
				break // EINTR, which means that there was no event
			}
			for _, e := range events[:n] {
				active = true
				q.complete(q.take(e.tag), e.result)
			}
		}
		return active && !polling
	}
	for {
		if err := raw.Read(collect); err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			return
		}
		var deadline time.Time
		if polling, active = active, false; polling {
			deadline = time.Now().Add(recheck)
		}
		q.signal.SetReadDeadline(deadline)
	}
}

func (q *kernelQueue) complete(op *Op, result int64) {
	switch {
	case result < 0:
		op.Done(unix.Errno(-result))
	case result < int64(len(op.Data)):
		go op.run(q.file) // which finds the reason
	default:
		op.Done(nil)
	}
}

func (q *kernelQueue) close() error {
	err := q.signal.Close()
	q.reaper.Wait()
	unix.Syscall(unix.SYS_IO_DESTROY, q.context, 0, 0)
	return err
}
