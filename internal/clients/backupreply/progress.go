package backupreply

import (
	"fmt"
	"time"
)

// Progress is a line that can precede the reply to a request from WithProgress.
const Progress = "PROGRESS"

// WithProgress extends "snapshot" or "backup stream", so that the server is silent for the timeout only if its work
// stands still.
func WithProgress(request string, timeout time.Duration) string {
	interval := min(timeout/4, time.Minute) // a proxy may have a shorter timeout
	return fmt.Sprintf("%s progress %d", request, max(interval.Milliseconds(), 1))
}
