package arena

import "golang.org/x/sys/unix"

const discardAdvice = unix.MADV_DONTNEED

// reuse makes discarded memory resident again.
func reuse(b []byte) { touch(b) }

// adviseHugePages asks for or declines huge pages, which reduce TLB misses. They
// are always declined with system pages of 16 or 64 KiB: a huge page then has 32
// or 512 MiB, so that touching one extent could exceed the memory limit.
func adviseHugePages(b []byte, on bool) {
	advice := unix.MADV_NOHUGEPAGE
	if on && systemPageSize == 4<<10 {
		advice = unix.MADV_HUGEPAGE
	}
	_ = madvise(b, advice)
}
