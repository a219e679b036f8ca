package server

import (
	"sync/atomic"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"

	"weensydb/internal/base/lockcheck"
)

// A ring is an io_uring instance that sends the replies of a round with one system call. Every
// send has MSG_DONTWAIT, so it completes during that call, as sendto would: the kernel starts no
// worker thread, and keeps no reference to a socket or a buffer.
type ring struct {
	fd                     int
	queues, entries        []byte // mapped
	sqTail, cqHead, cqTail *atomic.Uint32
	submissions            *[maxEvents]submission
	completions            *[2 * maxEvents]completion
}

// These are io_uring_params, io_uring_sqe and io_uring_cqe of linux/io_uring.h.
type (
	ringParams struct {
		sqEntries, cqEntries, flags uint32
		_                           [7]uint32
		_, sqTail, _, _, _, _       uint32 // from here on, offsets in queues
		sqArray                     uint32
		_                           [3]uint32
		cqHead, cqTail, _, _, _     uint32
		completions                 uint32
		_                           [4]uint32
	}
	submission struct {
		opcode           uint8
		_                [3]uint8
		fd               int32
		_, address       uint64
		length, msgFlags uint32
		userData         uint64
		_                [3]uint64
	}
	completion struct {
		userData uint64
		result   int32 // bytes, or a negated errno
		_        uint32
	}
)

const (
	ringSubmitAll     = 1 << 7     // IORING_SETUP_SUBMIT_ALL; kernels before 5.18 reject it
	ringEntriesOffset = 0x10000000 // IORING_OFF_SQES
	ringSend          = 26         // IORING_OP_SEND
)

// openRing returns nil if io_uring is not available, as under Docker's default seccomp profile.
func openRing() *ring {
	p := ringParams{flags: ringSubmitAll}
	fd, _, errno := syscall.Syscall(unix.SYS_IO_URING_SETUP, maxEvents, uintptr(unsafe.Pointer(&p)), 0)
	if errno != 0 {
		return nil
	}
	r := &ring{fd: int(fd)}
	size := max(p.sqArray+4*p.sqEntries, p.completions+uint32(unsafe.Sizeof(*r.completions)))
	const access = unix.PROT_READ | unix.PROT_WRITE
	r.queues, _ = unix.Mmap(r.fd, 0, int(size), access, unix.MAP_SHARED)
	r.entries, _ = unix.Mmap(r.fd, ringEntriesOffset, int(unsafe.Sizeof(*r.submissions)), access, unix.MAP_SHARED)
	if r.queues == nil || r.entries == nil || p.sqEntries != maxEvents || p.cqEntries != 2*maxEvents {
		r.close()
		return nil
	}
	word := func(offset uint32) *atomic.Uint32 { return (*atomic.Uint32)(unsafe.Pointer(&r.queues[offset])) }
	for i := range p.sqEntries {
		word(p.sqArray + 4*i).Store(i)
	}
	r.sqTail, r.cqHead, r.cqTail = word(p.sqTail), word(p.cqHead), word(p.cqTail)
	r.submissions = (*[maxEvents]submission)(unsafe.Pointer(&r.entries[0]))
	r.completions = (*[2 * maxEvents]completion)(unsafe.Pointer(&r.queues[p.completions]))
	return r
}

func (r *ring) close() {
	unix.Munmap(r.queues)
	unix.Munmap(r.entries)
	syscall.Close(r.fd)
}

// send sends up to maxEvents replies and sets their results. It returns how many of them, from
// the first, it has tried. If that is not all, the ring must not be used again.
func (r *ring) send(replies []reply) (tried int) {
	lockcheck.NoneHeld("write")
	tail := r.sqTail.Load()
	for i := range replies {
		reply := &replies[i]
		reply.errno = syscall.EIO // unless it completes
		r.submissions[(tail+uint32(i))%maxEvents] = submission{
			opcode: ringSend, fd: int32(reply.to.fd), msgFlags: syscall.MSG_DONTWAIT | syscall.MSG_NOSIGNAL,
			address: uint64(uintptr(unsafe.Pointer(&reply.bytes[0]))), length: uint32(len(reply.bytes)), userData: uint64(i),
		}
	}
	r.sqTail.Store(tail + uint32(len(replies)))
	n, _, errno := syscall.RawSyscall6(unix.SYS_IO_URING_ENTER, uintptr(r.fd), uintptr(len(replies)), 0, 0, 0, 0)
	if errno != 0 {
		return 0
	}
	head, end := r.cqHead.Load(), r.cqTail.Load()
	for ; head != end; head++ {
		c := r.completions[head%(2*maxEvents)]
		reply := &replies[c.userData]
		reply.sent, reply.errno = int(max(0, c.result)), syscall.Errno(max(0, -c.result))
	}
	r.cqHead.Store(head)
	return int(n)
}
