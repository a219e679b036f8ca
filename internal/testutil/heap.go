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

//lint:ignore U1000 it only counts toward the live heap, and its pages are never touched
var ballast []byte

// CollectLessOften is for a TestMain whose simulations allocate much and keep little, and would spend a
// quarter of their time in the garbage collector. Unlike a higher GOGC, it costs a fixed amount of memory.
func CollectLessOften() {
	ballast = make([]byte, 32<<20)
}
