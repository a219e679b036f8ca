package testutil

import "runtime"

// LiveHeap returns the bytes of all reachable objects.
func LiveHeap() int64 {
	runtime.GC()
	runtime.GC() // what is in a sync.Pool outlives one collection
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}
