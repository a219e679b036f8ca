package disk

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// aioRequest is the kernel's struct iocb.
type aioRequest struct {
	tag, _                 uint64
	operation, _           uint16
	fd                     uint32
	buffer, length, offset uint64
	_                      uint64
	flags, eventFD         uint32
}

// aioEvent is the kernel's struct io_event.
type aioEvent struct {
	tag, _ uint64
	result int64 // bytes, or a negated errno
	_      int64
}

const (
	aioWrite  = 1 // IOCB_CMD_PWRITE
	aioSync   = 3 // IOCB_CMD_FDSYNC
	aioSignal = 1 // IOCB_FLAG_RESFD
)

// idleContexts holds AIO contexts for reuse, because io_destroy takes tens of milliseconds.
var idleContexts = make(chan uintptr, 64)

// completions runs one asynchronous write or sync at a time, and waits for it in the runtime's poller.
type completions struct {
	context uintptr
	eventFD int
	signal  *os.File // of eventFD; never read, since the poller is edge-triggered
	raw     syscall.RawConn
	step    func(uintptr) bool // advance, created once, which saves an allocation per write
	load    processLoad

	request   aioRequest
	requests  [1]*aioRequest
	submitted bool // the kernel has accepted request
	event     aioEvent
	errno     unix.Errno // of the last call of advance
}

func newCompletions() (*completions, error) {
	fd, err := unix.Eventfd(0, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC)
	if err != nil {
		return nil, err
	}
	c := &completions{eventFD: fd, signal: os.NewFile(uintptr(fd), "eventfd")}
	c.requests[0], c.step = &c.request, c.advance
	if c.raw, err = c.signal.SyscallConn(); err == nil {
		err = c.signal.SetReadDeadline(time.Time{}) // fails if the poller does not watch it
	}
	if err != nil {
		return nil, errors.Join(err, c.signal.Close())
	}
	select {
	case c.context = <-idleContexts:
	default:
		if _, _, errno := unix.Syscall(unix.SYS_IO_SETUP, 1, uintptr(unsafe.Pointer(&c.context)), 0); errno != 0 {
			return nil, errors.Join(errno, c.signal.Close())
		}
	}
	return c, nil
}

func (c *completions) close() error {
	if c.context != 0 {
		select {
		case idleContexts <- c.context:
		default:
			unix.Syscall(unix.SYS_IO_DESTROY, c.context, 0, 0)
		}
	}
	return c.signal.Close()
}

var errNotSubmitted = errors.New("the kernel has refused an asynchronous request")

// write returns when the kernel has finished writing b, which must not be on a stack.
func (c *completions) write(f *os.File, b []byte, at int64) (int, error) {
	defer runtime.KeepAlive(b)
	return c.run(aioRequest{
		operation: aioWrite, fd: uint32(f.Fd()),
		buffer: uint64(uintptr(unsafe.Pointer(unsafe.SliceData(b)))), length: uint64(len(b)), offset: uint64(at),
	})
}

// run submits a request, and returns its result.
func (c *completions) run(r aioRequest) (int, error) {
	r.flags, r.eventFD = aioSignal, uint32(c.eventFD)
	c.request, c.submitted = r, false
	switch err := c.await(); {
	case !c.submitted:
		return 0, errNotSubmitted
	case err != nil:
		// This waits for the write, whose result a later one must not take for its own.
		unix.Syscall(unix.SYS_IO_DESTROY, c.context, 0, 0)
		c.context = 0
		return 0, fmt.Errorf("waiting for the result: %w", err)
	}
	if c.event.result < 0 {
		return 0, unix.Errno(-c.event.result)
	}
	return int(c.event.result), nil
}

// recheck is how often await looks for the result by itself. While all processors are busy, the
// runtime consults its poller only every 10 ms, but it runs timers whenever a goroutine yields.
// A mostly idle process sets no timer, which would only wake its threads.
const recheck = 2 * time.Millisecond

func (c *completions) await() error {
	for {
		var deadline time.Time
		if now := time.Now(); !c.load.isLight(now, processTime) {
			deadline = now.Add(recheck)
		}
		c.signal.SetReadDeadline(deadline)
		switch err := c.raw.Read(c.step); {
		case errors.Is(err, os.ErrDeadlineExceeded):
		case err != nil:
			return err
		case c.errno == 0:
			return nil
		case c.errno != unix.EINTR || !c.submitted:
			return c.errno
		}
	}
}

// advance submits the request, or else looks for its result. It reports false if the caller should wait. The
// poller already watches for the signal during the submission, so no look is needed before the first wait.
func (c *completions) advance(uintptr) bool {
	if c.submitted {
		return c.tryReap()
	}
	// Not a raw call: it can block, for example while the file system is frozen. So can io_uring_enter,
	// unless it passes the request to a kernel thread, which costs as much as waking the runtime's monitor.
	_, _, c.errno = unix.Syscall(unix.SYS_IO_SUBMIT, c.context, 1, uintptr(unsafe.Pointer(&c.requests)))
	c.submitted = c.errno == 0
	return !c.submitted
}

// tryReap takes the result of the write if there is one. It does not wait.
func (c *completions) tryReap() bool {
	var noWait unix.Timespec
	n, _, errno := unix.RawSyscall6(unix.SYS_IO_GETEVENTS, c.context, 0, 1, uintptr(unsafe.Pointer(&c.event)), uintptr(unsafe.Pointer(&noWait)), 0)
	c.errno = errno
	return n == 1 || errno != 0
}
