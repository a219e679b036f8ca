package serve

import (
	"fmt"
	"os"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/docker/go-units"

	"weensydb"
	"weensydb/internal/engine"
	"weensydb/internal/sys/heaplimit"
)

// usableMemory is what the process may use, in bytes: the machine's memory, or
// its control group's limit if that is lower. 0 if neither can be told.
func usableMemory() int64 {
	machine, err := memlimit.FromSystem()
	if err != nil {
		machine = 0
	}
	group, err := memlimit.FromCgroup()
	if err == nil && (machine == 0 || group < machine) {
		machine = group
	}
	return int64(machine)
}

// defaultMemory is half of it. The other half is the collector's, which lets
// the heap grow before it runs, and the operating system's buffers'.
func defaultMemory(usable int64) int64 {
	const unknown = 1 << 30 // bytes; modest for any machine of today
	if usable == 0 {
		usable = unknown
	}
	return max(usable/2, weensydb.MinMemory)
}

// DefaultMemory returns the default of --memory.
func DefaultMemory() int64 { return defaultMemory(usableMemory()) }

// runtimeAllowance is what a process may use beyond --memory before the garbage collector works
// harder. It is below the documented 64 MiB because the collector's limit is soft.
const runtimeAllowance = 44 << 20

// memoryTarget returns the memory for the Go heap and the arenas together.
func (o *Options) memoryTarget(limit, usable int64) int64 {
	target := limit + runtimeAllowance
	if o.Config.MemoryForItems {
		total, _ := engine.MemoryFor(limit, o.Config.MaxItemSize)
		target = total + runtimeAllowance
	}
	if o.MemoryTarget != nil {
		target = o.MemoryTarget(limit)
	}
	if usable > 0 {
		target = min(target, usable-usable/32)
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

// warn collects what an operator should know although it is no mistake.
func (o *Options) warn(usable int64) {
	if usable > 0 && o.Config.Memory > usable/4*3 {
		o.Warnings = append(o.Warnings, fmt.Sprintf("the memory limit of %s exceeds three quarters of the %s available to the process",
			units.BytesSize(float64(o.Config.Memory)), units.BytesSize(float64(usable))))
	}
}
