package replay

import (
	"slices"
	"testing"
	"time"

	"weensydb/internal/archive"
	"weensydb/internal/backend"
	"weensydb/internal/backend/watch"
	"weensydb/internal/base/slot"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/storage/store"
)

// A cluster is the history of shards 0, 1 and 2. At first they own the keys a, b and c, in that order.
type cluster struct {
	*history
	catalog shard.Catalog
}

// newCluster has a base at position 10 and time 1000, in which each key is 0.
func newCluster(t *testing.T) *cluster {
	c := &cluster{history: newHistory(t), catalog: shard.Catalog{Shards: []shard.Shard{{ID: 0}, {ID: 1}, {ID: 2}}}}
	c.assign("b", 1)
	c.assign("c", 2)
	c.newRun(10)
	c.base(1000, 1000, put("a", "0"), put("b", "0"), put("c", "0"))
	c.publish(1000)
	c.seal(1000)
	return c
}

func (c *cluster) assign(key string, owner uint8) { c.catalog.Owners[slot.Of([]byte(key))] = owner }

func annotate(key string, value []byte) []byte { return encode(store.Annotation(key, value)) }

func (c *cluster) hold(id int, now int64) uint64 {
	return c.log(id, now, annotate(watch.HoldKey, []byte("slots")))
}

func (c *cluster) publish(now int64, effects ...[]byte) uint64 {
	c.catalog.Version++
	return c.install(0, now, effects...)
}

func (c *cluster) install(id int, now int64, effects ...[]byte) uint64 {
	catalog := [][]byte{annotate(shard.CatalogKey, c.catalog.Encode()), annotate(watch.HoldKey, nil)}
	return c.log(id, now, append(catalog, effects...)...)
}

func prepare(name string, effects ...[]byte) [][]byte {
	promise := append(named(store.Promise, name)[:2+len(name)], 0)
	return append([][]byte{promise}, effects...)
}

// decision lists the positions of the votes of shards 1, 2 and so on.
func decision(name string, votes ...uint64) []byte {
	var c backend.Codec
	id := 0
	backend.List(&c, &votes, shard.MaxShards, func(position *uint64) {
		id++
		backend.Number(&c, &id)
		backend.Number(&c, position)
	})
	return annotate(name, c.Data)
}

const attempt, clientAttempt = store.BriefPromise + "1", store.ClientPromise + "1"

func TestTransactionIsAppliedAtItsDecision(t *testing.T) {
	c := newCluster(t)
	b := c.log(1, 2000, prepare(attempt, put("b", "1"))...)
	last := c.log(2, 2000, prepare(attempt, named(store.Remove, "c"))...)
	decided := c.log(0, 2000, decision(attempt, b, last), put("a", "1"))
	c.log(1, 2000, named(store.Committed, attempt))
	c.log(1, 2000, put("b", "2"))
	c.log(2, 2000, named(store.Committed, attempt))
	c.log(0, 2000, annotate(attempt, nil))
	c.seal(3000)
	if r := c.want(AtPosition(last), "a=0 b=0 c=0"); r.Prepared != 0 {
		t.Errorf("%d votes count as transactions of clients", r.Prepared)
	}
	if r := c.want(AtPosition(decided), "a=1 b=1"); r.items["b"].CAS != b {
		t.Errorf("b has the token %d, and its promise the position %d", r.items["b"].CAS, b)
	}
	c.want(AtPosition(decided+1), "a=1 b=1")
	c.want(Target{}, "a=1 b=2")
}

func TestPreparedTransactionAcrossShards(t *testing.T) {
	for end, want := range map[store.Kind]string{store.Committed: "a=1 b=1 c=0", store.Aborted: "a=0 b=0 c=0"} {
		c := newCluster(t)
		vote := c.log(1, 2000, prepare(clientAttempt, put("b", "1"))...)
		open := c.log(0, 2000, prepare("tx", decision(clientAttempt, vote), put("a", "1"), named(store.Hold, "b"))...)
		c.log(0, 2000, named(end, "tx"))
		c.log(1, 2000, named(end, clientAttempt))
		c.seal(3000)
		if r := c.want(AtPosition(open), "a=0 b=0 c=0"); r.Prepared != 1 {
			t.Errorf("%d transactions are dropped, want 1", r.Prepared)
		}
		c.want(AtPosition(open+1), want)
		c.want(Target{}, want)
	}
}

func TestInconsistentRecords(t *testing.T) {
	c := newCluster(t)
	c.log(1, 2000, prepare(attempt, named(store.Hold, "b"))...)
	c.log(1, 2000, named(store.Committed, attempt)) // the decision of a read may be lost
	c.seal(2000)
	c.want(Target{}, "a=0 b=0 c=0")
	c.log(1, 3000, prepare(attempt, put("b", "1"))...)
	c.log(1, 3000, named(store.Committed, attempt))
	c.seal(3000)
	c.wantError(Options{}, ErrInconsistent)

	c = newCluster(t)
	c.log(0, 2000, decision(attempt, 5))
	c.seal(2000)
	c.wantError(Options{Target: AtTime(2000)}, ErrInconsistent)
}

func TestEachShardStopsByItsOwnTimes(t *testing.T) {
	c := newCluster(t)
	c.log(1, 2001, put("b", "1"))
	c.log(1, 2000, put("b", "2"))
	c.log(2, 2000, put("c", "1"))
	c.publish(2000) // it needs nothing of shard 1
	c.log(0, 2000, put("a", "1"))
	c.seal(3000)
	c.want(AtTime(2000), "a=1 b=0 c=1")
	c.want(AtTime(2001), "a=1 b=2 c=1")
}

func TestDecisionNeedsItsPromises(t *testing.T) {
	c := newCluster(t)
	b := c.log(1, 2000, prepare(attempt, put("b", "1"))...)
	late := c.log(2, 2300, prepare(attempt, put("c", "1"))...)
	c.log(0, 2000, decision(attempt, b, late), put("a", "1"))
	c.log(0, 2000, put("a", "2"))
	c.seal(3000)
	c.want(AtTime(2100), "a=0 b=0 c=0")
	c.want(AtTime(2300), "a=2 b=1 c=1")

	c = newCluster(t)
	late = c.log(1, 2300, prepare(clientAttempt, put("b", "1"))...)
	c.log(0, 2000, prepare("tx", decision(clientAttempt, late), put("a", "1"))...)
	c.log(0, 2000, named(store.Committed, "tx"))
	c.seal(3000)
	c.want(AtTime(2100), "a=0 b=0 c=0")
}

func TestCommitNeedsItsDecision(t *testing.T) {
	c := newCluster(t)
	vote := c.log(1, 2000, prepare(attempt, put("b", "1"))...)
	c.log(0, 2300, decision(attempt, vote), put("a", "1"))
	c.log(1, 2000, named(store.Committed, attempt))
	c.log(1, 2000, put("b", "2"))
	c.seal(3000)
	c.want(AtTime(2100), "a=0 b=0 c=0")
	c.want(AtTime(2300), "a=1 b=2 c=0")
}

// move gives the key b to shard 2, which then changes it. The clocks of shards 0 and 1 are given.
func (c *cluster) move(clock0, clock1 int64) {
	c.log(1, clock1, put("b", "1"), put("{b}", "1"))
	c.hold(1, clock1)
	c.assign("b", 2)
	c.publish(clock0)
	c.install(1, clock1)
	c.install(2, 2000)
	c.log(2, 2000, put("b", "2"))
	c.seal(3000)
}

func TestCatalogNeedsItsHolds(t *testing.T) {
	c := newCluster(t)
	c.move(2000, 2300)
	c.want(AtTime(2100), "a=0 b=0 c=0")
	c.want(AtTime(2300), "a=0 b=2 c=0 {b}=1")
}

// Shard 1 crashes during a backup, and logs its hold only after its restart.
func TestAbandonedBackupNeedsNoHold(t *testing.T) {
	c := newCluster(t)
	c.hold(0, 1500)
	c.hold(1, 8000)
	c.publish(2000)
	c.log(0, 2500, put("a", "1"))
	c.seal(9000)
	c.want(AtTime(3000), "a=1 b=0 c=0")
	c.want(AtTime(7000), "a=1 b=0 c=0")
}

func TestFlushNeedsItsHolds(t *testing.T) {
	c := newCluster(t)
	c.log(1, 2300, put("b", "1"))
	c.hold(1, 2300)
	c.catalog.Flushes++
	c.publish(2000, flushNow)
	c.seal(3000)
	c.want(AtTime(2100), "a=0 b=0 c=0")
	c.want(AtTime(2300), "")
}

func TestDelayedFlushNeedsItsHolds(t *testing.T) {
	c := newCluster(t)
	c.hold(1, 2300)
	c.catalog.FlushDue = 2050
	c.publish(2000)
	c.log(0, 2050, flushNow)
	c.seal(3000)
	c.want(AtTime(2100), "a=0 b=0 c=0")
	c.want(AtTime(2300), "b=0 c=0")
}

func TestCatalogNeedsThatOfShard0(t *testing.T) {
	c := newCluster(t)
	c.hold(1, 2000)
	c.publish(2300, flushNow)
	c.install(1, 2000, flushNow)
	c.log(1, 2000, put("b", "1"))
	c.seal(3000)
	c.want(AtTime(2100), "a=0 b=0 c=0")
	c.want(AtTime(2300), "b=1")
}

func TestLargeSkewIsAmbiguous(t *testing.T) {
	c := newCluster(t)
	vote := c.log(1, 9000, prepare(attempt, put("b", "1"))...)
	c.log(0, 2000, decision(attempt, vote))
	last := c.log(0, 3000, put("a", "1"))
	c.seal(10_000)
	c.wantAmbiguous(5000, Candidate{1, vote - 1}, Candidate{1, last})

	c = newCluster(t)
	ahead := c.log(1, year, put("b", "1"))
	c.seal(2000)
	c.seal(90_000)
	c.wantAmbiguous(80_000, Candidate{1, ahead - 1}, Candidate{1, ahead})
}

func TestImmediateFlushEmptiesAllShards(t *testing.T) {
	c := newCluster(t)
	c.log(0, 2000, send("kept"))
	flushed := c.publish(2000, flushNow)
	c.install(1, 2000, flushNow)
	c.log(1, 2000, put("b", "1"))
	c.log(0, 2000, put("a", "1"))
	c.install(2, 2000, flushNow)
	c.seal(3000)
	c.want(AtPosition(flushed-1), "a=0 b=0 c=0 #kept")
	c.want(AtPosition(flushed), "#kept")
	c.want(Target{}, "a=1 b=1 #kept")
}

func TestDelayedFlushEmptiesItsShard(t *testing.T) {
	c := newCluster(t)
	c.catalog.FlushDue = 2000
	c.publish(1500, timed(store.FlushAt, 2000))
	vote := c.log(1, 1900, prepare(attempt, put("b", "1"))...)
	first := c.log(1, 2000, flushNow)
	c.log(0, 1990, decision(attempt, vote), put("a", "1"))
	c.log(1, 2000, named(store.Committed, attempt))
	c.log(1, 2000, put("{b}", "1"))
	c.log(0, 2000, flushNow)
	c.log(2, 2000, flushNow)
	c.catalog.FlushDue = 0
	c.publish(2000)
	c.seal(3000)
	if r := c.want(AtPosition(first-1), "a=0 b=0 c=0"); r.FlushDue != 2000 || r.image.FlushDue != 0 {
		t.Errorf("the result has a flush at %d, and the backup at %d", r.FlushDue, r.image.FlushDue)
	}
	c.want(AtPosition(first), "a=0 c=0")
	c.want(AtPosition(first+1), "a=1 c=0") // the flush has overtaken the promise
	c.want(Target{}, "{b}=1")
}

func TestDelayedFlushDuringMove(t *testing.T) {
	for flushing, want := range map[int]string{1: "a=0 b=0 c=0", 2: "a=0"} {
		c := newCluster(t)
		c.hold(1, 2000)
		c.log(flushing, 2000, flushNow)
		c.assign("b", 2)
		c.publish(2000)
		c.seal(3000)
		c.want(Target{}, want)
	}
}

func TestAbandonedShardLosesItsItems(t *testing.T) {
	c := newCluster(t)
	c.assign("c", 0)
	c.catalog.Shards = c.catalog.Shards[:2]
	c.publish(2000)
	c.seal(3000)
	c.want(Target{}, "a=0 b=0")
}

func TestOneShard(t *testing.T) {
	c := newCluster(t)
	sent := c.log(0, 2000, send("m"))
	c.move(2000, 2000)
	for _, test := range []struct {
		target Target
		want   [3]string
	}{
		{AtPosition(10), [3]string{"a=0", "b=0", "c=0"}}, // before the first catalog
		{AtPosition(sent), [3]string{"a=0 #m", "b=0", "c=0"}},
		{Target{}, [3]string{"a=0 #m", "", "b=2 c=0 {b}=1"}},
	} {
		for id, want := range test.want {
			c.wantWith(Options{Target: test.target, Shard: &id}, want)
		}
		c.wantError(Options{Target: test.target, Shard: new(3)}, ErrNoShard)
	}

	h := newHistory(t)
	h.base(1000, 1000)
	h.log(0, 2000, put("b", "0"))
	h.seal(3000)
	h.wantWith(Options{Shard: new(0)}, "b=0")
	h.wantError(Options{Shard: new(1)}, ErrNoShard)
}

func TestShardsShareAPosition(t *testing.T) {
	c := newCluster(t)
	position := c.log(1, 2000, put("b", "1"))
	c.add(archive.Record{Position: position, Shard: 2, Data: recordAt(2000, put("c", "1"))})
	c.seal(3000)
	c.want(AtPosition(position), "a=0 b=1 c=1")
}

func TestWrongClockExpiresOnlyItsShard(t *testing.T) {
	c := newCluster(t)
	for id, key := range []string{"a", "b", "c"} {
		c.log(id, 2000, putUntil(key, "1", 2*present))
	}
	wrong := c.log(1, year, put("{b}", "1"))
	c.log(1, 2000, timed(store.ClockReset, year))
	c.log(1, 2000, putUntil("{b}", "2", 2*present))
	c.seal(3000)
	if r := c.want(AtPosition(wrong), "a=1 c=1 {b}=1"); len(r.Warnings) != 1 || r.image.Clock != present {
		t.Errorf("the backup has the clock %d, with the warnings %q", r.image.Clock, r.Warnings)
	}
	if r := c.want(AtPosition(c.position), "a=1 c=1 {b}=2"); r.Time != 2000 {
		t.Errorf("the time after the reset is %d", r.Time)
	}
}

// A vote is applied at its decision, but its shard stores the items only at its own commit.
func TestResetSparesOpenPromises(t *testing.T) {
	for stepsBefore, want := range []string{"a=0 b=1 c=0", "a=0 b=1 c=0", "a=0 b=1 c=0", "a=0 c=0"} {
		c := newCluster(t)
		c.log(1, 2000, putUntil("{b}", "1", 2*present))
		var vote uint64
		steps := []func(){
			func() { vote = c.log(1, 2000, prepare(attempt, putUntil("b", "1", 2*present))...) },
			func() { c.log(0, 2000, decision(attempt, vote)) },
			func() { c.log(1, 2000, named(store.Committed, attempt)) },
		}
		setBack := func() { c.log(1, 2000, timed(store.ClockReset, year)) }
		for _, step := range slices.Insert(steps, stepsBefore, setBack) {
			step()
		}
		c.seal(3000)
		c.want(Target{}, want)
	}
}

func TestResetRemovesMovedItemAtThePositionOfAPromise(t *testing.T) {
	c := newCluster(t)
	position := c.log(1, 2000, putUntil("b", "1", 2*present))
	c.add(archive.Record{Position: position, Shard: 2, Data: recordAt(2000, prepare(clientAttempt, put("c", "1"))...)})
	c.hold(1, 2000)
	c.assign("b", 2)
	c.publish(2000)
	c.log(2, 2000, timed(store.ClockReset, year))
	c.seal(3000)
	c.want(Target{}, "a=0 c=0")
}

func TestShardIDIsReused(t *testing.T) {
	c := newCluster(t)
	c.hold(2, year)
	c.assign("c", 0)
	c.publish(2000)
	c.catalog.Shards = c.catalog.Shards[:2]
	removed := c.publish(2000)
	c.catalog.Shards = append(c.catalog.Shards, shard.Shard{ID: 2})
	c.publish(2000)
	c.assign("b", 2)
	c.publish(2000)
	c.log(2, 2000, putUntil("b", "1", 2*present))
	c.seal(3000)
	if r := c.want(AtPosition(removed), "a=0 b=0 c=0"); r.Time != 2000 {
		t.Errorf("the time after the removal is %d", r.Time)
	}
	c.wantWith(Options{Shard: new(2)}, "b=1")
}

var year = (365 * 24 * time.Hour).Milliseconds()
