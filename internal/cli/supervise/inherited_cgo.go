//go:build unix && cgo

package supervise

// The Go runtime replaces most inherited dispositions before any Go code runs, and
// has no API to read them. A C constructor runs earlier.

/*
#include <signal.h>

static char ignored[NSIG];

__attribute__((constructor)) static void record_ignored(void) {
	for (int sig = 1; sig < NSIG; sig++) {
		struct sigaction action;
		ignored[sig] = sigaction(sig, 0, &action) == 0 && action.sa_handler == SIG_IGN;
	}
}

static int was_ignored(int sig) { return sig > 0 && sig < NSIG && ignored[sig]; }
*/
import "C"

import "syscall"

// seesAllDispositions reports whether inheritedIgnore is exact for every signal.
const seesAllDispositions = true

func inheritedIgnore(sig syscall.Signal) bool { return C.was_ignored(C.int(sig)) != 0 }
