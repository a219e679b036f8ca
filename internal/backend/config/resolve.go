package config

import (
	"log/slog"
	"runtime"

	"weensydb/internal/backend/admission"
	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/config/quotafile"
	"weensydb/internal/base/lockcheck"
	"weensydb/internal/base/sys/rlimit"
	"weensydb/internal/storage/store"
)

// Resolved is the configuration with which a node runs: Settings in which no zero value stands for a default and
// Memory is the total, together with what follows from them.
type Resolved struct {
	Settings

	ItemMemory int64           // if not 0, Memory came from MemoryFor, and limits are reported as memory for items
	Eviction   store.Eviction  // Settings.Evict; for a member, the policy of a cluster that it founds
	Guard      *auth.Guard     // Settings.Security; nil without TLS and users
	QuotaFile  *quotafile.File // Settings.Quotas; may be nil
	Threads    int

	SystemClock bool // Now is time.Now
	DoubtsSteps bool // a step of Now is compared with a monotonic clock; false in a test that sets only Now

	// Dedicated says that the process does little else than serve. The owner may set it after Resolve. The event
	// loops of a cache may then keep their threads while they wait for requests, and delay other goroutines by up to
	// 4 ms. See also engine.ProcessMemory.
	Dedicated bool

	// All listeners of the node share Gate and its budget, which outlive a reloaded engine.
	Gate    *admission.Gate
	Buffers *admission.Budget // Gate.Budget
}

// Resolve returns the configuration for valid Settings. It logs the limits that cannot apply as they are.
func (c Settings) Resolve() Resolved {
	r := Resolved{
		Guard: c.Security.guard(), QuotaFile: c.Quotas.file(), Threads: runtime.GOMAXPROCS(0),
		SystemClock: c.Now == nil, DoubtsSteps: c.Now == nil || c.Elapsed != nil,
	}
	r.Eviction, _ = c.eviction()
	c, r.ItemMemory = c.withTotalMemory()
	c = c.WithDefaults()
	c.Logger = lockcheck.Logger(c.Logger)
	c.ShortTouches = c.ShortTouches && !c.Cache
	descriptors := c.lowerMaxConns()
	c.warnOfUserLimit()
	r.Settings = c

	// A cluster node that has joined serves clients before it has an engine, which would set this limit.
	r.Buffers = admission.NewBudget(c.Memory - ItemsMemory(c.Memory, c.MaxItemSize))
	r.Gate = admission.NewGate(admission.Limits{
		MaxConns: c.MaxConns, MaxConnsPerAddr: c.MaxConnsPerAddr, MaxConnsPerUser: c.MaxConnsPerUser,
		Allow: c.Allow, Descriptors: descriptors, UserExists: r.Guard.HasUser,
	}, r.Buffers)
	return r
}

const (
	reservedDescriptors = 64 // for listeners, files and what the runtime needs
	loopDescriptors     = 4  // of each event loop: an epoll instance, its duplicate, a timer and an io_uring instance
)

// lowerMaxConns makes sure that no connection takes the descriptor that another, or a
// segment of the log, needs: without one the log would fail. It returns the number of descriptors that
// connections may use, or 0 if the system has no limit.
func (c *Settings) lowerMaxConns() int {
	limit := rlimit.Descriptors()
	if limit <= 0 {
		return 0
	}
	available := max(1, limit-reservedDescriptors-admission.MaxRefusals-loopDescriptors*runtime.GOMAXPROCS(0))
	if c.MaxConns > available {
		c.Logger.Warn("max conns lowered to fit the file descriptor limit",
			slog.Int("max_conns", available), slog.Int("descriptors", limit))
		c.MaxConns = available
	}
	return available
}

// warnOfUserLimit logs a MaxConnsPerUser that protects nobody. MaxConns must have been lowered already.
func (c *Settings) warnOfUserLimit() {
	switch {
	case c.MaxConnsPerUser == 0:
	case !c.Security.guard().HasUsers():
		c.Logger.Warn("--max-conns-per-user has no effect: it needs --auth-file")
	case c.MaxConnsPerUser >= c.MaxConns:
		c.Logger.Warn("--max-conns-per-user is not below --max-conns: one user can still take all connections",
			slog.Int("max_conns_per_user", c.MaxConnsPerUser), slog.Int("max_conns", c.MaxConns))
	}
}
