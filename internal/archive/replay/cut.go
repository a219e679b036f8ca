package replay

import (
	"cmp"

	"weensydb/internal/archive"
	"weensydb/internal/backend/watch"
	"weensydb/internal/storage/store"
)

// tolerance is how much older than a target time an omitted record may be, in milliseconds. It is also how
// far a server lets its clock be ahead before it logs a reset.
const tolerance = 2000

// maxSkew is how far a shard's clock may be ahead of the slowest one at a target time, in milliseconds.
const maxSkew = 60_000

// A cut applies the records up to a target to a state, and omits the others.
type cut struct {
	*state
	options *Options
	after   uint64 // the position of the base
	through uint64 // no later record is applied
	first   uint64 // the position of the first record after the base, or 0
	next    record // a buffer

	// The rest is for a target time.
	settled        uint64          // by the slowest clock, the records up to here are more than maxSkew before the time
	stopped        [maxShards]bool // the shard's remaining records are omitted
	omitsHold      bool
	omittedCatalog uint64 // the first version that is omitted on shard 0, or 0
	ambiguous      bool
	crossing
}

// A crossing is where the times of records pass a target.
type crossing struct {
	firstLater  uint64 // the position of the first record that was logged after the time, or 0
	lastEarlier uint64 // the position of the last record with that time or an earlier one, or 0
}

func (c *crossing) note(r *record, target int64) {
	if c.firstLater == 0 && max(r.Now, r.resetFrom()) > target {
		c.firstLater = r.position
	}
	if r.Now <= target {
		c.lastEarlier = r.position
	}
}

// add takes the next record of the log.
func (c *cut) add(raw archive.Record) error {
	if raw.Position <= c.after || raw.Position > c.through && c.slots.catalog != nil {
		return nil
	}
	c.first = cmp.Or(c.first, raw.Position)
	r := &c.next
	if err := r.parse(raw); err != nil {
		return err
	}
	if r.position > c.through {
		return c.omit(r)
	}
	if c.options.Target.kind != byTime {
		return c.apply(r)
	}
	return c.addByTime(r)
}

// beforeDatabase is the detail of a refusal for precedesDatabase.
const beforeDatabase = "the database begins at a later position"

// precedesDatabase reports whether the target is a position from before the start of the database, other than 0.
// It belongs to another database, and would restore nothing.
func (c *cut) precedesDatabase() bool {
	target := c.options.Target
	return target.kind == byPosition && c.after == 0 && target.position > 0 && target.position+1 < c.first
}

func (c *cut) addByTime(r *record) error {
	target := c.options.Target.time
	later := r.Now > target
	repeats := !later && r.resetFrom() > target
	c.note(r, target)
	omitted := c.stopped[r.shard] || later || c.dependsOnOmitted(r)
	if !omitted {
		c.ambiguous = c.ambiguous || repeats && r.resetFrom() <= c.options.plausible()
		return c.apply(r)
	}
	c.stopped[r.shard] = true
	overdue := r.Now < target-tolerance || r.position <= c.settled
	c.ambiguous = c.ambiguous || repeats || overdue
	return c.omit(r)
}

// omit notes what later records can depend on.
func (c *cut) omit(r *record) error {
	c.omitsHold = c.omitsHold || r.annotation(watch.HoldKey) != nil
	if r.shard != 0 || c.omittedCatalog != 0 {
		return nil
	}
	catalog, err := r.catalog()
	if catalog != nil {
		c.omittedCatalog = catalog.Version
		c.slots.learnOwners(catalog)
	}
	return err
}

// dependsOnOmitted reports whether r was caused by an omitted record of another shard. Such a record always
// has a lower position.
func (c *cut) dependsOnOmitted(r *record) bool {
	switch r.Effects[0].Kind {
	case store.Promise, store.Aborted:
		return false
	case store.Committed:
		p := c.promises[r.promiseID()]
		return p != nil && (c.lacksDecision(p) || c.lacksVote(&p.record))
	}
	return c.lacksVote(r) || c.lacksCause(r)
}

// lacksDecision reports whether p is a vote whose decision is omitted.
func (c *cut) lacksDecision(p *promise) bool { return c.stopped[0] && p.awaitsDecision() }

// lacksVote reports whether r has a decision that lists an omitted promise.
func (c *cut) lacksVote(r *record) bool {
	for i := range r.Effects {
		e := &r.Effects[i]
		for shard, position := range votesOf(e) {
			if c.vote(e, shard, position) == nil && uint(shard) < maxShards && c.stopped[shard] {
				return true
			}
		}
	}
	return false
}

// lacksCause reports whether r installs a catalog too early. On shard 0, a catalog may complete a move or a
// flush, for which shards have held their slots. Any other shard has received it from shard 0.
func (c *cut) lacksCause(r *record) bool {
	catalog, _ := r.catalog() // apply reports the error
	switch {
	case catalog == nil:
		return false
	case r.shard == 0:
		return c.omitsHold && c.slots.mayMoveOrFlush(catalog)
	}
	return c.omittedCatalog != 0 && catalog.Version >= c.omittedCatalog
}
