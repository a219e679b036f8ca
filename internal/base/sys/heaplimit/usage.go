package heaplimit

import "runtime/metrics"

// usage describes the memory of the Go runtime, in bytes.
type usage struct {
	total    int64 // what the collector's limit applies to
	overhead int64 // the part of total that is neither objects nor free: stacks, metadata, fragmentation
	live     int64 // objects that the last collection has found reachable
	pointers int64 // the part of the heap that a collection scans
	stacks   int64
}

// The range of the headroom for a heap with few pointers, which is collected in about a millisecond.
const minHeadroom, ampleHeadroom = 2 << 20, 8 << 20

// headroom returns how much may always be allocated between two collections. It is proportional to
// the work of a collection, which bounds the collector's share of the CPU time.
func (u usage) headroom(target int64) int64 {
	least := min(max(target/32, minHeadroom), ampleHeadroom)
	return max(least, u.pointers/8+u.stacks/2)
}

// minLimit returns the lowest limit that leaves the headroom. The runtime aims 3% below its limit.
func (u usage) minLimit(target int64) int64 {
	heap := u.live + u.headroom(target)
	return u.overhead + heap + heap/32
}

// A gauge reads the usage without allocating or stopping the world.
type gauge []metrics.Sample

func newGauge() gauge {
	return gauge{
		{Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/gc/heap/live:bytes"},
		{Name: "/gc/scan/heap:bytes"},
		{Name: "/memory/classes/heap/stacks:bytes"},
	}
}

func (g gauge) read() usage {
	metrics.Read(g)
	value := func(i int) int64 { return int64(g[i].Value.Uint64()) }
	mapped, released, free, objects := value(0), value(1), value(2), value(3)
	total := mapped - released
	return usage{total: total, overhead: total - free - objects, live: value(4), pointers: value(5), stacks: value(6)}
}
