package load

import (
	"errors"
	"io"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// epoll is the poller of Linux: no goroutine and no poller of the runtime is
// between the worker and its sockets. It belongs to one thread.
type epoll struct {
	fd      int
	sockets []socket
	events  []unix.EpollEvent
	ready   []int32
	exact   bool // the thread's timers are
}

type socket struct {
	fd      int
	blocked bool // there was no room for all of the last write
}

func newPoller(int) (poller, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, err
	}
	return &epoll{fd: fd, events: make([]unix.EpollEvent, 256)}, nil
}

// add takes the socket over from the runtime.
func (p *epoll) add(conn net.Conn) error {
	defer conn.Close() // it has been duplicated
	raw, err := conn.(syscall.Conn).SyscallConn()
	if err != nil {
		return err
	}
	var fd int
	var dupErr error
	err = raw.Control(func(f uintptr) { fd, dupErr = unix.FcntlInt(f, unix.F_DUPFD_CLOEXEC, 0) })
	if err := errors.Join(err, dupErr); err != nil {
		return err
	}
	p.sockets = append(p.sockets, socket{fd: fd})
	return p.watch(int32(len(p.sockets)-1), unix.EPOLL_CTL_ADD, unix.EPOLLIN)
}

func (p *epoll) watch(id int32, how int, events uint32) error {
	return unix.EpollCtl(p.fd, how, p.sockets[id].fd, &unix.EpollEvent{Events: events, Fd: id})
}

// exactly is the longest wait that has to end on time; others end on a
// millisecond, as epoll_wait does.
const exactly = 50 * time.Millisecond

func (p *epoll) wait(d time.Duration) ([]int32, error) {
	timeout := int(d.Milliseconds())
	if 0 < d && d < exactly {
		if err := p.sleep(d); err != nil {
			return nil, err
		}
		timeout = 0
	}
	n, err := unix.EpollWait(p.fd, p.events, timeout)
	if err != nil && err != unix.EINTR {
		return nil, err
	}
	p.ready = p.ready[:0]
	for _, e := range p.events[:max(n, 0)] {
		p.ready = append(p.ready, e.Fd)
	}
	return p.ready, nil
}

// sleep waits until something happens, or for d, to the microsecond.
func (p *epoll) sleep(d time.Duration) error {
	if !p.exact {
		if err := unix.Prctl(unix.PR_SET_TIMERSLACK, 1, 0, 0, 0); err != nil { // ns
			return err
		}
		p.exact = true
	}
	timeout := unix.NsecToTimespec(int64(d))
	_, err := unix.Ppoll([]unix.PollFd{{Fd: int32(p.fd), Events: unix.POLLIN}}, &timeout, nil)
	if err == unix.EINTR {
		return nil
	}
	return err
}

func (p *epoll) read(id int32, b []byte) (int, error) {
	n, err := unix.Read(p.sockets[id].fd, b)
	switch {
	case err == unix.EAGAIN || err == unix.EINTR:
		return 0, nil
	case err != nil:
		return 0, err
	case n == 0:
		return 0, io.EOF
	}
	return n, nil
}

func (p *epoll) write(id int32, b []byte) (int, error) {
	s := &p.sockets[id]
	n, err := unix.Write(s.fd, b)
	if err == unix.EAGAIN || err == unix.EINTR {
		n, err = 0, nil
	}
	if err != nil {
		return 0, err
	}
	if blocked := n < len(b); blocked != s.blocked {
		s.blocked = blocked
		events := uint32(unix.EPOLLIN)
		if blocked {
			events |= unix.EPOLLOUT
		}
		return n, p.watch(id, unix.EPOLL_CTL_MOD, events)
	}
	return n, nil
}

func (p *epoll) close() {
	for _, s := range p.sockets {
		unix.Close(s.fd)
	}
	unix.Close(p.fd)
}
