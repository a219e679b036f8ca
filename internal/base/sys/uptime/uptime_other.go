//go:build !linux && !darwin

package uptime

import "time"

var began = time.Now()

// Now returns the time since the process started. On Windows, Go's clock includes sleep. Other
// systems may not count it.
func Now() time.Duration { return time.Since(began) }
