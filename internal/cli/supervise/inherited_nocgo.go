//go:build unix && !cgo

package supervise

import (
	"fmt"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
)

// seesAllDispositions reports whether inheritedIgnore is exact for every signal.
const seesAllDispositions = false

// inheritedIgnore sees only what the Go runtime leaves in place: SIGHUP, SIGINT and,
// on Linux, the job control signals. SIGQUIT is inferred from SIGINT, because shells
// ignore both in background commands.
func inheritedIgnore(sig syscall.Signal) bool {
	if sig == syscall.SIGQUIT {
		sig = syscall.SIGINT
	}
	return signal.Ignored(sig) || ignoredMask()>>(sig-1)&1 != 0
}

// ignoredMask has bit n-1 set if signal n is ignored. It is 0 without Linux's /proc.
// Package procfs does not parse this field.
var ignoredMask = sync.OnceValue(func() (mask uint64) {
	status, _ := os.ReadFile("/proc/self/status")
	_, rest, _ := strings.Cut(string(status), "\nSigIgn:")
	fmt.Sscanf(rest, "%x", &mask)
	return mask
})
