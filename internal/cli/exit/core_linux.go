package exit

import "golang.org/x/sys/unix"

// disableCoreDumps sets the size limit to 1. Linux ignores every other limit, including 0,
// if core_pattern names a program such as systemd-coredump.
func disableCoreDumps() {
	var limit unix.Rlimit
	unix.Getrlimit(unix.RLIMIT_CORE, &limit) // fails only for invalid arguments
	limit.Cur = 1
	if unix.Setrlimit(unix.RLIMIT_CORE, &limit) != nil {
		// The hard limit is 0. This is the second choice, because it also locks out debuggers and profilers.
		unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0)
	}
}
