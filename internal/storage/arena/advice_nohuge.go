//go:build unix && !linux && !darwin

package arena

import "golang.org/x/sys/unix"

const discardAdvice = unix.MADV_DONTNEED

// reuse makes discarded memory resident again.
func reuse(b []byte) { touch(b) }

func adviseHugePages([]byte, bool) {}
