package server

import (
	"os"
	"syscall"
	"time"
	"unsafe"

	"weensydb/lockcheck"
)

// A poller tells a loop which of its sockets can go on. It is an epoll instance
// that the runtime's own poller watches: while a loop waits, its thread is free for
// other goroutines, and a deadline ends the wait like that of any file.
//
// docs/dev/architecture.md explains why it does not block in epoll_wait.
type poller struct {
	file   *os.File
	raw    syscall.RawConn
	fd     int
	found  int // how many of events are new
	events [maxEvents]syscall.EpollEvent
	look   func(uintptr) bool // lookOnce, made once

	deadline time.Duration // the one that is set, by the loop's clock; 0: none
	dirty    bool          // somebody has set another
}

// maxEvents is how many sockets are told of at a time. The last of them has waited
// for the others.
const maxEvents = 32

// edgeTriggered is EPOLLET, which syscall declares as a negative number.
const edgeTriggered = 1 << 31

func openPoller() (*poller, error) {
	fd, err := syscall.EpollCreate1(syscall.EPOLL_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("epoll_create1", err)
	}
	if err := syscall.SetNonblock(fd, true); err != nil { // or the runtime would not watch it
		syscall.Close(fd)
		return nil, os.NewSyscallError("fcntl", err)
	}
	p := &poller{fd: fd, file: os.NewFile(uintptr(fd), "epoll")}
	p.look = p.lookOnce
	if p.raw, err = p.file.SyscallConn(); err == nil {
		err = p.file.SetReadDeadline(time.Time{})
	}
	if err != nil {
		p.file.Close()
		return nil, err
	}
	return p, nil
}

func (p *poller) close() { p.file.Close() }

// add has p tell of a socket whenever it becomes readable or writable, and only
// then: who is told must remember it.
func (p *poller) add(fd int) error {
	event := syscall.EpollEvent{Events: syscall.EPOLLIN | syscall.EPOLLPRI | syscall.EPOLLOUT | syscall.EPOLLRDHUP | edgeTriggered, Fd: int32(fd)}
	return os.NewSyscallError("epoll_ctl", syscall.EpollCtl(p.fd, syscall.EPOLL_CTL_ADD, fd, &event))
}

// poll returns what has happened since, without waiting.
func (p *poller) poll() []syscall.EpollEvent {
	p.lookOnce(0)
	return p.events[:p.found]
}

// wait returns what has happened since. If nothing has, it waits until something
// does, for the deadline, or for interrupt.
func (p *poller) wait() []syscall.EpollEvent {
	lockcheck.NoneHeld("wait")
	p.found = 0
	if err := p.raw.Read(p.look); err != nil {
		p.dirty = true // it is over, or interrupt has set it
	}
	return p.events[:p.found]
}

func (p *poller) lookOnce(uintptr) bool {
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
		p.file.SetReadDeadline(time.Time{})
		return
	}
	p.file.SetReadDeadline(began.Add(at))
}

// interrupt ends the wait that is under way, or the next if there is none. It may
// be called from any goroutine, and makes no system call.
func (p *poller) interrupt() { p.file.SetReadDeadline(longAgo) }
