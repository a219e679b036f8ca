package server

import (
	"os"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"weensydb/internal/base/lockcheck"
)

// A poller tells a loop which of its sockets can go on. It is an epoll instance
// that the runtime's own poller watches: while a loop waits, its thread is free for
// other goroutines, and a deadline ends the wait like that of any file.
// During a hold, the loop blocks in epoll_wait instead.
type poller struct {
	fd     int
	file   atomic.Pointer[os.File] // a duplicate of fd that the runtime watches; nil during some holds
	raw    syscall.RawConn         // of file
	found  int                     // how many of events are new
	events [maxEvents]syscall.EpollEvent
	look   func(uintptr) bool // lookBeforeParking, made once

	deadline time.Duration // the one that is set, by the loop's clock; 0: none
	dirty    bool          // somebody has set another

	timer  *os.File      // a timerfd, which ends a block; nil if there are no holds
	blocks atomic.Bool   // a hold is in progress
	parked time.Duration // with a timer: when the last wait parked, since epoch; 0 if it did not
}

// timerEvent is the Fd of the timer's events.
const timerEvent = -1

// maxEvents is how many sockets are told of at a time. The last of them has waited
// for the others.
const maxEvents = 32

// edgeTriggered is EPOLLET, which syscall declares as a negative number.
const edgeTriggered = 1 << 31

func openPoller(holds bool) (*poller, error) {
	fd, err := syscall.EpollCreate1(syscall.EPOLL_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("epoll_create1", err)
	}
	p := &poller{fd: fd}
	p.look = p.lookBeforeParking
	syscall.SetNonblock(fd, true) // or the runtime would not watch it
	if err = p.register(); err == nil && holds {
		err = p.openTimer()
	}
	if err != nil {
		p.close()
		return nil, err
	}
	return p, nil
}

// register makes the runtime watch p.
func (p *poller) register() error {
	fd, err := unix.FcntlInt(uintptr(p.fd), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return os.NewSyscallError("fcntl", err)
	}
	file := os.NewFile(uintptr(fd), "epoll")
	if err := file.SetReadDeadline(time.Time{}); err != nil {
		file.Close()
		return err
	}
	p.raw, _ = file.SyscallConn()
	p.deadline = 0
	p.file.Store(file)
	return nil
}

func (p *poller) unregister() { p.file.Swap(nil).Close() }

func (p *poller) openTimer() error {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_CLOEXEC)
	if err != nil {
		return os.NewSyscallError("timerfd_create", err)
	}
	p.timer = os.NewFile(uintptr(fd), "timer")
	return p.control(syscall.EPOLL_CTL_ADD, fd, syscall.EPOLLIN|edgeTriggered, timerEvent)
}

// ringAfter makes the timer expire after d, which is positive. Any goroutine may call it, also
// after close.
func (p *poller) ringAfter(d time.Duration) {
	raw, _ := p.timer.SyscallConn()
	raw.Control(func(fd uintptr) {
		unix.TimerfdSettime(int(fd), 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(d))}, nil)
	})
}

func (p *poller) close() {
	p.unregister()
	p.timer.Close()
	syscall.Close(p.fd)
}

// add has p tell of a socket whenever it becomes readable or writable, and only
// then: who is told must remember it.
func (p *poller) add(fd int) error {
	return p.control(syscall.EPOLL_CTL_ADD, fd, syscall.EPOLLIN|syscall.EPOLLPRI|syscall.EPOLLOUT|syscall.EPOLLRDHUP|edgeTriggered, int32(fd))
}

// control is epoll_ctl. id is the Fd of the events: the descriptor of a connection, or negative.
func (p *poller) control(op, fd int, events uint32, id int32) error {
	return os.NewSyscallError("epoll_ctl", syscall.EpollCtl(p.fd, op, fd, &syscall.EpollEvent{Events: events, Fd: id}))
}

// poll returns what has happened since, without waiting.
func (p *poller) poll() []syscall.EpollEvent {
	p.lookOnce()
	return p.events[:p.found]
}

// wait returns what has happened since. If nothing has, it waits until something
// does, for the deadline, or for interrupt.
func (p *poller) wait() []syscall.EpollEvent {
	lockcheck.NoneHeld("wait")
	p.found, p.parked = 0, 0
	if err := p.raw.Read(p.look); err != nil {
		p.dirty = true // it is over, or interrupt has set it
	}
	return p.events[:p.found]
}

func (p *poller) canBlock() bool { return p.timer != nil }

// block is wait during a hold. The timer takes the place of the deadline.
func (p *poller) block() []syscall.EpollEvent {
	lockcheck.NoneHeld("wait")
	n, _ := syscall.EpollWait(p.fd, p.events[:], -1)
	return p.events[:max(n, 0)]
}

func (p *poller) lookBeforeParking(uintptr) bool {
	found := p.lookOnce()
	if !found && p.canBlock() && p.parked == 0 {
		p.parked = time.Since(epoch)
	}
	return found
}

func (p *poller) lookOnce() bool {
	// It returns at once, so that the scheduler need not know.
	n, _, err := syscall.RawSyscall6(syscall.SYS_EPOLL_PWAIT, uintptr(p.fd), uintptr(unsafe.Pointer(&p.events)), maxEvents, 0, 0, 0)
	if p.found = int(n); err != 0 {
		p.found = 0
	}
	return p.found > 0
}

// setDeadline makes waits end at that time of a clock that began to count at
// began. Only the loop calls it.
func (p *poller) setDeadline(began time.Time, at time.Duration) {
	if at == p.deadline && !p.dirty {
		return
	}
	p.deadline, p.dirty = at, false
	if at == 0 {
		p.file.Load().SetReadDeadline(time.Time{})
		return
	}
	p.file.Load().SetReadDeadline(began.Add(at))
}

// interrupt ends the wait that is under way, or the next if there is none. It may
// be called from any goroutine, and makes a system call only during a hold.
func (p *poller) interrupt() {
	if p.blocks.Load() {
		p.ringAfter(1)
	} else {
		p.file.Load().SetReadDeadline(longAgo) // the methods of a nil file only fail
	}
}
