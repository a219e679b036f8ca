package arena

import "golang.org/x/sys/unix"

// On macOS, MADV_DONTNEED is only a paging hint. This advice, which the Go runtime
// also uses, removes the memory from the footprint of the process.
const discardAdvice = unix.MADV_FREE_REUSABLE

// reuse makes discarded memory resident again, and has it accounted for.
func reuse(b []byte) {
	_ = madvise(b, unix.MADV_FREE_REUSE)
	touch(b)
}

func adviseHugePages([]byte, bool) {}
