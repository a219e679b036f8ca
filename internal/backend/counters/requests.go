package counters

import (
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"weensydb/internal/base/lockcheck"
	"weensydb/internal/wire"
)

// Epoch is the origin of the monotonic times in statistics.
var Epoch = time.Now()

// A Class selects a latency histogram. The slow log shows the key of every class but Other.
type Class uint8

// The classes.
const (
	Other Class = iota
	Read
	Write
	Coordination
	Classes // their number
)

var classNames = [Classes]string{Other: "other", Read: "read", Write: "write", Coordination: "coordination"}

// Requests holds the statistics of the requests of all front ends. It is safe for concurrent use.
type Requests struct {
	Started       time.Time
	SlowThreshold time.Duration

	Watchers     atomic.Int64
	SlowWatchers atomic.Uint64
	Slow         SlowLog
	Hot          HotKeys

	next    atomic.Uint32
	tallies [64]Tally
}

// A Tally holds request counts and latencies. There are many, and each session adds to one of them,
// so that two threads rarely write to the same cache line.
type Tally struct {
	Commands [MaxOps]atomic.Uint64
	Latency  [Classes]Histogram
}

// NextTally returns the Tally for a new session.
func (r *Requests) NextTally() *Tally { return &r.tallies[r.next.Add(1)%uint32(len(r.tallies))] }

// An Observation describes a request that had no session, and has just been answered.
type Observation struct {
	Op                wire.Op
	Class             Class
	Key               []byte // its first name, or nil
	Arrived, Executed time.Time
	ForwardWait       time.Duration // see SlowEntry
	Remote, User      string
}

// Observe adds a request to the counts, the hot keys and the slow log.
func (r *Requests) Observe(o *Observation) {
	now := time.Now()
	took, t := now.Sub(o.Arrived), &r.tallies[rand.N(len(r.tallies))]
	t.Commands[o.Op%MaxOps].Add(1)
	t.Latency[o.Class].Observe(took, 1)
	if (o.Class == Read || o.Class == Write) && len(o.Key) > 0 && rand.N(SampleInterval) == 0 {
		r.Hot.Add(o.Key, now.Sub(Epoch))
	}
	if took >= r.SlowThreshold {
		e := SlowEntry{Ended: now, Duration: took, FsyncWait: now.Sub(o.Executed), Requests: 1, Remote: o.Remote, User: o.User}
		e.AddForwardWait(o.ForwardWait)
		e.Ops.Add(o.Op)
		if o.Class != Other {
			e.Key = string(o.Key[:min(len(o.Key), wire.MaxKeyLen)])
		}
		r.Slow.Add(e)
	}
}

// Totals returns c with the totals of r added.
func (r *Requests) Totals(c Server) Server {
	c.Commands, c.Latency = map[string]uint64{}, map[string]Distribution{}
	c.SlowRequests, c.Watchers, c.SlowWatchers = r.Slow.Requests.Load(), r.Watchers.Load(), r.SlowWatchers.Load()
	for op := wire.Op(0); op.Valid(); op++ {
		for i := range r.tallies {
			c.Commands[commandName(op)] += r.tallies[i].Commands[op].Load()
		}
	}
	for class, name := range classNames {
		var d Distribution
		for i := range r.tallies {
			d.Add(&r.tallies[i].Latency[class])
		}
		c.Latency[name] = d
	}
	return c
}

// commandName names an operation in statistics.
func commandName(op wire.Op) string {
	switch op {
	case wire.CompareSet:
		return wire.CAS.String()
	case wire.Nothing, wire.Error, wire.Hangup:
		return "invalid"
	}
	return op.String()
}

// SlowEntries is how many entries a SlowLog keeps.
const SlowEntries = 128

// A SlowEntry describes requests that were timed together, and took at least the threshold.
type SlowEntry struct {
	Ended               time.Time
	Duration, FsyncWait time.Duration
	Requests            uint32
	Ops                 OpSet
	Key, Remote, User   string

	// ForwardWait is the part of FsyncWait in which another node had the requests, or was awaited. This node
	// cannot tell that node's fsync from the round trip.
	ForwardWait time.Duration
}

// AddForwardWait adds to both waits. Duration and the local FsyncWait must be set.
func (e *SlowEntry) AddForwardWait(d time.Duration) {
	d = min(d, e.Duration-e.FsyncWait)
	e.ForwardWait += d
	e.FsyncWait += d
}

// Commands returns the names of the commands in e.
func (e *SlowEntry) Commands() (names []string) {
	for op := wire.Op(0); op.Valid(); op++ {
		if e.Ops.Has(op) && !slices.Contains(names, commandName(op)) {
			names = append(names, commandName(op))
		}
	}
	return names
}

// A SlowLog keeps the newest slow entries. They are numbered from 1.
type SlowLog struct {
	Requests atomic.Uint64 // in all entries that were ever added

	mu      lockcheck.Mutex
	newest  int
	cleared int // the newest at the last Clear
	entries [SlowEntries]SlowEntry
}

// Add appends an entry.
func (l *SlowLog) Add(e SlowEntry) {
	l.Requests.Add(uint64(e.Requests))
	l.mu.Lock()
	defer l.mu.Unlock()
	l.newest++
	l.entries[l.newest%SlowEntries] = e
}

// Clear removes all entries.
func (l *SlowLog) Clear() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cleared = l.newest
	clear(l.entries[:])
}

// UpTo returns the newest entry whose number is at most n. The number is 0 if there is none.
func (l *SlowLog) UpTo(n int) (e SlowEntry, number int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if n = min(n, l.newest); n <= max(l.cleared, l.newest-SlowEntries) {
		return e, 0
	}
	return l.entries[n%SlowEntries], n
}
