package replay

import (
	"cmp"
	"fmt"
	"time"

	"weensydb/internal/archive"
)

// A Target is the moment to restore. The zero value is the latest one.
type Target struct {
	kind     targetKind
	time     int64
	position uint64
}

type targetKind uint8

const (
	latest targetKind = iota
	byTime
	byPosition
)

// AtTime selects the records up to a time in Unix milliseconds, inclusive.
func AtTime(ms int64) Target { return Target{kind: byTime, time: ms} }

// AtPosition selects the records up to a position, inclusive.
func AtPosition(position uint64) Target { return Target{kind: byPosition, position: position} }

// String names the target in a sentence.
func (t Target) String() string {
	switch t.kind {
	case byTime:
		return "the time " + archive.TimeText(t.time)
	case byPosition:
		return fmt.Sprintf("position %d", t.position)
	}
	return "the latest state"
}

// DefaultMemory is the default of Resources.Memory.
const DefaultMemory = 1 << 30

// Resources are what a replay may use.
type Resources struct {
	// Memory limits the bytes for items, including garbage. The rest go to a temporary file. The segment that
	// is being read and the open transactions are not counted.
	Memory  int64
	TempDir string // empty for the system's

	// Progress may be nil. The units of done and total depend on the step, and total is -1 if it is unknown.
	Progress func(step string, done, total int64)
}

func (r *Resources) newSpool() *spool { return newSpool(cmp.Or(r.Memory, DefaultMemory), r.TempDir) }

func (r *Resources) report(step string, done, total int64) {
	if r.Progress != nil {
		r.Progress(step, done, total)
	}
}

// Options say what to restore.
type Options struct {
	Target Target
	Run    uint64 // the only run to consider, or 0

	Prefix    string // of the keys to restore; with one, there are no messages
	Shard     *int   // the shard whose slots to restore, or nil; the messages belong to shard 0
	ExtendTTL bool   // give each item the lifetime that it had left at the target

	AfterToken uint64 // see wal.RestoreOptions

	Now time.Time // decides what has expired since the target; zero for the system's clock
	Resources
}

// withNow returns o with the current time, unless it has one.
func (o Options) withNow() *Options {
	if o.Now.IsZero() {
		o.Now = time.Now()
	}
	return &o
}

// plausible returns the latest reading that a server's clock can have reached without a jump. A clock that
// went from before the target to beyond this has never shown the target.
func (o *Options) plausible() int64 {
	return max(o.Now.UnixMilli(), o.Target.time+time.Hour.Milliseconds())
}

// A Result describes a restored backup. Times are Unix milliseconds.
type Result struct {
	Database string
	Base     uint64 // the position of the base or snapshot

	Position uint64 // the highest that the state includes
	Time     int64  // of the state
	Complete int64  // no write from before it is missing; only the latest state of shards has one before Time

	Items, Messages int64 // in the backup
	Expired         int64 // items that were alive at Time, and are omitted because they have expired since
	Prepared        int   // open transactions of clients, which are dropped
	FlushDue        int64 // of a pending delayed flush, which is dropped; or 0

	Warnings []string
}
