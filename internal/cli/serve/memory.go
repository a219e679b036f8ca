package serve

import (
	"fmt"
	"os"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/docker/go-units"

	"weensydb"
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

// collectorLimit is where the collector begins to work harder rather than let
// the process be killed. 0, for no limit, if the operator has set his own.
func collectorLimit(usable int64) int64 {
	if os.Getenv("GOMEMLIMIT") != "" {
		return 0
	}
	return usable / 10 * 9
}

// warn collects what an operator should know although it is no mistake.
func (o *Options) warn(usable int64) {
	if usable > 0 && o.Config.Memory > usable/4*3 {
		o.Warnings = append(o.Warnings, fmt.Sprintf("the memory limit of %s exceeds three quarters of the %s available to the process",
			units.BytesSize(float64(o.Config.Memory)), units.BytesSize(float64(usable))))
	}
}
