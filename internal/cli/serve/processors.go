package serve

import "runtime"

// addSpareProcessor gives the runtime one processor more than the cache has event loops. Every loop can then
// block in epoll_wait between requests, which is cheaper than parking; see the type hold in package server.
// It does so only if the loops already use all CPUs, so that no more threads run at once than were allowed.
func addSpareProcessor() (remove func()) {
	loops := runtime.GOMAXPROCS(0)
	if runtime.GOOS != "linux" || loops < runtime.NumCPU() {
		return func() {}
	}
	runtime.GOMAXPROCS(loops + 1)
	return func() { runtime.GOMAXPROCS(loops) }
}
