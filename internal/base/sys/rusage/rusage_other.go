//go:build !unix && !windows

package rusage

import "time"

// CPU reports that the CPU time is not known on this system.
func CPU() (user, system time.Duration, ok bool) { return 0, 0, false }
