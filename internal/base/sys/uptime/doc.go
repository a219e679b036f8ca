// Package uptime reads a monotonic clock that keeps running while the machine is suspended. Go's own
// monotonic clock stops then on Linux and macOS, so a leader's lease would outlast its promises.
package uptime
