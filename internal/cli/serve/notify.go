package serve

import (
	"cmp"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/docker/go-units"

	"weensydb/internal/base/textio"
)

// progressTimeout is how long systemd should wait for the next sign of progress.
const progressTimeout = 90 * time.Second

// A notifier reports the server's state to systemd, if $NOTIFY_SOCKET is set.
type notifier struct {
	mu      sync.Mutex // orders the messages, and guards the rest
	serving bool       // between ready and stopping
	told    time.Time  // of the last progress message
}

// notify ignores errors: if systemd misses a message that it needs, it reports a timeout.
func notify(lines ...string) { daemon.SdNotify(false, strings.Join(lines, "\n")) }

func extendTimeout(d time.Duration) string {
	return fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", d.Microseconds())
}

// progress reports at most once a second. A start or stop times out only if it stalls.
func (n *notifier) progress(doing string, done, total int64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if time.Since(n.told) >= time.Second {
		n.told = time.Now()
		notify(fmt.Sprintf("STATUS=%s %s of %s", doing, units.BytesSize(float64(done)), units.BytesSize(float64(total))), extendTimeout(progressTimeout))
	}
}

// waiting reports what a new member waits for. The start does not time out meanwhile.
func (n *notifier) waiting(reason string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	notify("STATUS="+textio.Line(cmp.Or(reason, "starting")), extendTimeout(progressTimeout))
}

func (n *notifier) ready() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.serving = true
	notify(daemon.SdNotifyReady, "STATUS=serving")
}

// reloading is followed by reloaded. Both are silent during recovery and shutdown, when
// READY=1 would be false.
func (n *notifier) reloading() {
	n.whileServing(daemon.SdNotifyReloading, "STATUS=reloading", daemon.SdNotifyMonotonicUsec())
}

func (n *notifier) reloaded(failed bool) {
	status := "STATUS=serving"
	if failed {
		status += "; the last reload failed, see the log"
	}
	n.whileServing(daemon.SdNotifyReady, status)
}

func (n *notifier) whileServing(lines ...string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.serving {
		notify(lines...)
	}
}

func (n *notifier) stopping(drain time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.serving = false
	notify(daemon.SdNotifyStopping, "STATUS=stopping", extendTimeout(drain+progressTimeout))
}
