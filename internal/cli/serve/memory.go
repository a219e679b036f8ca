package serve

import (
	"cmp"
	"fmt"
	"os"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/docker/go-units"

	"weensydb"
	"weensydb/internal/backend/config"
	"weensydb/internal/base/sys/heaplimit"
	"weensydb/internal/server/endpoint"
)

// memoryLimits are the limits of the process, in bytes. 0 means none or unknown.
type memoryLimits struct {
	hard int64 // the machine's memory, or the cgroup's limit if that is lower
	high int64 // the cgroup's memory.high, beyond which the kernel throttles the process
}

func readMemoryLimits() memoryLimits {
	machine, err := memlimit.FromSystem()
	if err != nil {
		machine = 0
	}
	group, err := memlimit.FromCgroup()
	if err == nil && (machine == 0 || group < machine) {
		machine = group
	}
	return memoryLimits{hard: int64(machine), high: memoryHigh(os.DirFS("/"))}
}

// usable returns the lower limit.
func (l memoryLimits) usable() int64 { return lowerLimit(l.hard, l.high) }

// lowerLimit returns the lower of two limits, where 0 means none.
func lowerLimit(a, b int64) int64 {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

func usableMemory() int64 { return readMemoryLimits().usable() }

const (
	// socketReserve is left for socket buffers, which the kernel charges to the cgroup.
	socketReserve = 32 << 20

	// minReserve is what --memory should leave for socket buffers and the Go runtime together.
	minReserve = socketReserve + 32<<20

	// minUsable is the lowest limit that causes no warning.
	minUsable = 2 * minReserve

	// maxSmall is the highest limit under which receive buffers are kept small.
	maxSmall = 2 * minUsable
)

// limitReceiveBuffers keeps clients that write faster than the server reads from exhausting a small limit.
// It lowers the throughput of a connection on a long path, so larger limits leave the buffers to the kernel.
func limitReceiveBuffers(usable int64) {
	endpoint.SmallReceiveBuffers.Store(usable > 0 && usable <= maxSmall)
}

// halfOf returns half of a limit. The other half is the collector's, which lets
// the heap grow before it runs, and the operating system's buffers'.
func halfOf(limit int64) int64 {
	const unknown = 1 << 30 // bytes; modest for any machine of today
	return max(cmp.Or(limit, unknown)/2, weensydb.MinMemory)
}

// defaultMemory returns the default of --memory for a node without data.
func defaultMemory(usable int64) int64 {
	if usable > 0 && usable < minUsable {
		return max(usable-minReserve, weensydb.MinMemory)
	}
	return halfOf(usable)
}

// DefaultMemory returns the default of --memory for a node without data.
func DefaultMemory() int64 { return defaultMemory(usableMemory()) }

// MaxDefaultMemory returns the limit up to which the default of --memory rises for existing data.
// It was the default before version 0.6.0.
func MaxDefaultMemory() int64 { return halfOf(readMemoryLimits().hard) }

// setDefaultMemory sets the memory limit of a server without --memory. The data and the maximum item
// size that fit in half of the hard limit remain valid.
func (o *Options) setDefaultMemory(limits memoryLimits) {
	o.maxMemory = halfOf(limits.hard)
	forItemSize := 8 * min(o.Config.MaxItemSize, o.maxMemory)
	wanted := max(defaultMemory(limits.usable()), forItemSize)
	o.Config.Memory = min(wanted, o.maxMemory)
}

// runtimeAllowance is what a process may use beyond --memory before the garbage collector works
// harder. It is below the documented 64 MiB because the collector's limit is soft.
const runtimeAllowance = 44 << 20

// memoryTarget returns the memory for the Go heap and the arenas together.
func (o *Options) memoryTarget(limit, usable int64) int64 {
	target := limit + runtimeAllowance
	if o.Config.MemoryForItems {
		total, _ := config.MemoryFor(limit, o.Config.MaxItemSize)
		target = total + runtimeAllowance
	}
	if o.MemoryTarget != nil {
		target = o.MemoryTarget(limit)
	}
	if usable > 0 {
		forKernel := max(usable/32, min(usable/4, socketReserve))
		target = min(target, usable-forKernel)
	}
	return target
}

// limitHeap makes the garbage collector follow the memory limit, unless GOMEMLIMIT is "off".
func (p *process) limitHeap(usable int64) (stop func()) {
	if os.Getenv("GOMEMLIMIT") == "off" {
		p.resized = func(int64) {}
		return func() {}
	}
	limiter := heaplimit.Start(p.memoryTarget(p.Config.Memory, usable))
	p.resized = func(limit int64) { limiter.SetTarget(p.memoryTarget(limit, usable)) }
	return limiter.Stop
}

// warn collects what an operator should know although it is no mistake. memory is the limit in effect.
func (o *Options) warn(memory, usable int64) {
	add := func(format string, args ...any) { o.Warnings = append(o.Warnings, fmt.Sprintf(format, args...)) }
	size := func(n int64) string { return units.BytesSize(float64(n)) }
	if memory > o.Config.Memory {
		add("the memory limit is %s instead of the default of %s, to keep room for the existing data; "+
			"set --memory to choose a limit", size(memory), size(o.Config.Memory))
	}
	switch advised := max(minUsable, memory+minReserve); {
	case usable == 0:
	case memory > usable/4*3:
		add("the memory limit of %s exceeds three quarters of the %s available to the process",
			size(memory), size(usable))
	case usable < advised:
		add("the %s available to the process leave little room for socket buffers, so the kernel may kill it "+
			"under load; allow at least %s", size(usable), size(advised))
	}
}
