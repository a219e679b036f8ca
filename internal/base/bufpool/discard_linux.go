package bufpool

import (
	"unsafe"

	"golang.org/x/sys/unix"
)

// discard returns the whole system pages of buf to the system, and reports whether it could. The
// buffer stays valid. That is cheaper than garbage, which stays resident until a collection.
func discard(buf []byte) bool {
	page := unix.Getpagesize()
	skip := int(-uintptr(unsafe.Pointer(&buf[0])) % uintptr(page))
	length := (len(buf) - skip) / page * page
	return length > 0 && unix.Madvise(buf[skip:skip+length], unix.MADV_DONTNEED) == nil
}
