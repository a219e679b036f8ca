//go:build !linux

package load

func newPoller(conns int) (poller, error) { return newGoPoller(conns) }
