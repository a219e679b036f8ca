package server

import (
	"syscall"
	"unsafe"

	"weensydb/internal/base/lockcheck"
)

// A vector is what one system call sends from several places. A loop has one.
type vector []syscall.Iovec

func (v *vector) add(b []byte) {
	if len(b) > 0 {
		*v = append(*v, syscall.Iovec{Base: &b[0], Len: uint64(len(b))})
	}
}

// send sends the output of a session that streams a value. It also returns how much it tried to send.
func (v *vector) send(fd int, s *Session) (sent, offered int, _ syscall.Errno) {
	lockcheck.NoneHeld("write")
	s.out.pieces(maxPiece, func(b []byte) {
		v.add(b)
		offered += len(b)
	})
	msg := syscall.Msghdr{Iov: &(*v)[0], Iovlen: uint64(len(*v))}
	n, _, err := syscall.RawSyscall(syscall.SYS_SENDMSG, uintptr(fd), uintptr(unsafe.Pointer(&msg)), syscall.MSG_NOSIGNAL)
	clear(*v) // it keeps nothing in memory
	*v = (*v)[:0]
	return int(n), offered, err
}
