package engine

import (
	"log/slog"
	"sync"
	"time"

	"weensydb/internal/base/idle"
	"weensydb/internal/base/lockcheck"
	"weensydb/internal/storage/store"
)

const (
	// clockTolerance is how far the wall clock may be behind the Table's, in ms.
	// Up to there, expiry waits for it to catch up; beyond, the Table's is reset.
	clockTolerance = 2000

	clockSaveInterval = time.Second
)

// A wallClock reads Config.Now, and resets the Table's clock when it finds that
// the time was set back.
type wallClock struct {
	source  func() time.Time
	system  *systemClock  // replaces source for requests; may be nil
	trusted *TrustedClock // nil if source is always trusted
	pace    *idle.Pace
	table   *store.Table
	logger  *slog.Logger
	quit    chan struct{}
	running sync.WaitGroup

	mu       lockcheck.Mutex // guards the rest; held during a reset, before the Table's locks
	stopped  bool
	deferred bool // a reset has found no room in the log
}

func newWallClock(c *Config, table *store.Table) *wallClock {
	clock := &wallClock{source: c.Now, trusted: c.Trusted, pace: c.Pace, table: table, logger: c.Logger, stopped: true}
	if c.SystemClock {
		clock.system = &systemClock{began: time.Now()}
	}
	clock.mu.SetRank(lockcheck.Outermost + 1)
	return clock
}

// read returns the node's time. It resets the Table's clock before it returns, so that the first request after
// a correction does not find an absolute expiry time in the past.
func (c *wallClock) read() clockReading {
	var ms int64
	if c.system != nil {
		ms = c.system.now()
	} else {
		ms = c.source().UnixMilli()
	}
	r := c.judge(ms)
	if c.table.Clock(0)-r.ceiling > clockTolerance {
		c.correct()
	}
	return r
}

func (c *wallClock) judge(wall int64) clockReading {
	if c.trusted == nil {
		return trustedReading(wall)
	}
	return c.trusted.read(wall)
}

// millis returns the time that the Table's clock must not pass.
func (c *wallClock) millis() int64 { return max(0, c.judge(c.source().UnixMilli()).ceiling) }

// lead returns how far the origin of a new TTL or delay is ahead of the time by which it ends, in ms.
func (c *wallClock) lead() int64 {
	if c.trusted == nil {
		return 0
	}
	r := c.judge(c.source().UnixMilli())
	return c.table.Clock(r.origin) - c.table.Clock(r.present)
}

// reportTrust logs when the wall clock has lost or regained its trust. It returns whether it is trusted now.
func (c *wallClock) reportTrust(before bool) bool {
	wall := c.source().UnixMilli()
	r := c.judge(wall)
	trusted := near(wall, r.present) && near(wall, r.origin)
	switch {
	case r.ceiling >= unknownTime:
		return before
	case before && !trusted:
		c.logger.Warn("the system clock has jumped, or disagrees with other nodes; it will not expire items early",
			"system_clock", clockText(wall), "expiring_by", clockText(r.present))
	case trusted && !before:
		c.logger.Info("items expire by the system clock again")
	}
	return trusted
}

func clockText(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }

// correct logs from another goroutine, because its caller may be an event loop.
func (c *wallClock) correct() {
	c.mu.Lock()
	defer c.mu.Unlock()
	// The Table's clock is read first here. In the other order, a goroutine that
	// is paused between the two readings would look like a step back.
	if c.stopped || c.table.Clock(0)-c.millis() <= clockTolerance {
		return
	}
	reset, ok := c.table.ResetClock(c.millis)
	switch {
	case ok:
		c.running.Go(func() { c.report(reset) })
	case !c.deferred:
		c.running.Go(func() {
			c.logger.Warn("the system clock is behind the database clock; expiry is suspended until the log accepts writes")
		})
	}
	c.deferred = !ok
}

func (c *wallClock) report(r store.Reset) {
	logger := c.logger.With("from", clockText(r.From), "to", clockText(r.To), "items_with_expiry", r.Expiring)
	if r.FlushDue != 0 {
		logger = logger.With("flush_all_at", clockText(r.FlushDue))
	}
	logger.Warn("the system clock was set back; the database clock follows it, expired items stay expired, and other expiry times keep their dates")
}

// start is called after recovery.
func (c *wallClock) start() {
	c.mu.Lock()
	c.stopped, c.quit = false, make(chan struct{})
	c.mu.Unlock()
	c.correct()
	c.running.Wait() // for its log line
	c.running.Go(func() {
		trusted := true
		for tick := c.pace.Tick(clockSaveInterval); ; {
			select {
			case <-tick:
				c.table.SaveClock()
				trusted = c.reportTrust(trusted)
			case <-c.quit:
				return
			}
		}
	})
}

// stop is called before the log is closed. Afterwards, read only reads the time.
func (c *wallClock) stop() {
	c.mu.Lock()
	c.stopped = true
	c.mu.Unlock()
	close(c.quit)
	c.running.Wait()
	c.table.SaveClock()
}
