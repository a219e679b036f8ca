package watch

import (
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/base/slot"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

func withShortTouches(t *testing.T, test func(f *fixture)) {
	withHub(t, 16<<20, func(f *fixture) {
		f.config.Table.SetShortTouches(true)
		test(f)
	})
}

// storeSession stores the key "s" until the time 1000.
func (f *fixture) storeSession(size int) uint64 {
	session := setRequest("s", size)
	session.Expiry = 1000
	return f.execute(session)
}

func (f *fixture) touchSession(expiry int64) uint64 {
	return f.execute(store.Request{Op: store.Touch, Key: []byte("s"), Expiry: expiry})
}

// resume starts a watch of all keys after a position, and takes its first event.
func (f *fixture) resume(after uint64) *consumer {
	c := f.watch(Request{Resume: true, After: after})
	c.want(after, 0)
	return c
}

// loadLate loads the event of "s" at a position, as a consumer does whose stub has left the Cache.
func (f *fixture) loadLate(position uint64) (Event, error) {
	stub := Stub{StubID: StubID{Position: position, Key: "s"}, Size: 1, Source: f.Hub, Cache: NewCache(f.budget)}
	event, loan, err := stub.Event().Await(f.t.Context())
	loan.Release()
	return event, err
}

// moveIn imports a key silently, as a move between shards does.
func (f *fixture) moveIn(key string) {
	shard := f.config.Table.Shard()
	f.execute(setRequest("other", 1))
	block := shard.Export(nil, []byte(key))
	shard.Restrict(&store.Access{Owned: new(slot.Set), Served: new(slot.Set)})
	defer shard.Restrict(nil)
	if _, status := shard.Import(block, func([]byte) bool { return true }); status != store.OK {
		f.t.Fatalf("the import ends with %v", status)
	}
}

// restart replaces the Hub, as a new term does.
func (f *fixture) restart(c Config) {
	f.Stop()
	f.Hub = Start(c)
}

func TestShortTouchBeforeSuppliedTokens(t *testing.T) {
	withShortTouches(t, func(f *fixture) {
		write := func(token uint64, size int) uint64 {
			req := setRequest("s", size)
			req.Expiry, req.HasNewCAS, req.NewCAS = 1000, true, token
			return f.execute(req)
		}
		for range 3 {
			f.set("filler", 1)
		}
		stored, touched := write(1, 10), f.touchSession(2000)
		large := f.set("filler", pageSize)
		second, third, last := write(2, 20), write(3, 30), f.touchSession(3000)
		resumed := f.resume(stored)
		resumed.want(touched, 0)
		for _, position := range []uint64{large, second, third, last} {
			resumed.want(position, 1)
		}
		if got, err := f.loadLate(touched); err != nil || len(got.Changes) > 0 {
			f.t.Errorf("a late stub gets %v and %v", got, err)
		}
	})
}

func TestShortTouchBeforeRecoveredToken(t *testing.T) {
	withShortTouches(t, func(f *fixture) {
		stored, touched := f.storeSession(10), f.touchSession(2000)
		put := store.Record{Now: 1, Effects: []store.Effect{{Kind: store.Put, Key: []byte("s"), Item: store.Item{ID: 1, CAS: stored}}}}
		testutil.Must(f.t, f.config.Table.Apply(f.log.Append(store.Reservation{}, &put), put.AppendTo(nil)))
		f.restart(f.config)
		defer f.Stop()
		if got, err := f.loadLate(touched); err != nil || len(got.Changes) > 0 {
			f.t.Errorf("a late stub gets %v and %v", got, err)
		}
	})
}

func TestShortTouchOfItemThatHasMovedBack(t *testing.T) {
	withShortTouches(t, func(f *fixture) {
		stored, touched := f.storeSession(10), f.touchSession(2000)
		f.moveIn("s")
		f.resume(stored).want(touched, 1)
	})
}

func TestUnavailableShardDelaysNoOtherTouch(t *testing.T) {
	withShortTouches(t, func(f *fixture) {
		config, unavailable := f.config, make(chan struct{})
		config.ReadMoved = func(context.Context, []byte) ([]byte, error) {
			<-unavailable
			return nil, ErrStopped
		}
		f.restart(config)
		defer f.Stop()
		defer close(unavailable)
		f.storeSession(10)
		touched := f.touchSession(2000)
		f.config.Table.Shard().Restrict(&store.Access{Served: new(slot.Set)})
		for range maxReaders {
			go f.single(f.t.Context(), selector{}, touched)
		}
		synctest.Wait()
		f.config.Table.Shard().Restrict(nil)
		ctx, cancel := context.WithTimeout(f.t.Context(), time.Second)
		defer cancel()
		if got, err := f.single(ctx, selector{}, touched); err != nil || len(got.Changes) != 1 {
			f.t.Errorf("the touch of a served key gives %v and %v", got, err)
		}
	})
}

func TestShortTouchIsAPut(t *testing.T) {
	for _, size := range []int{10, 2 * SmallEvent} {
		withShortTouches(t, func(f *fixture) {
			stored := f.storeSession(size)
			live := f.follow("s")
			first, second := f.touchSession(2000), f.touchSession(3000)
			want := []Event{live.want(first, 1), live.want(second, 1)}
			f.transact("holder", setRequest("s", 1))
			before := f.config.Table.Stats()
			time.Sleep(2 * longLinger)

			resumed := f.resume(stored)
			for _, want := range want {
				if got := resumed.want(want.Position, 1); !reflect.DeepEqual(got, want) {
					f.t.Errorf("a resumed watcher gets %.20v, and a live one %.20v", got, want)
				}
				if got, err := f.loadLate(want.Position); err != nil || !reflect.DeepEqual(got, want) {
					f.t.Errorf("a late stub gets %.20v and %v", got, err)
				}
			}
			if after := f.config.Table.Stats(); !reflect.DeepEqual(after, before) {
				f.t.Errorf("the watch has changed the statistics from %+v to %+v", before, after)
			}
		})
	}
}

func TestShortTouchOfChangedItemIsProgress(t *testing.T) {
	lowToken := setRequest("s", 1)
	lowToken.HasNewCAS, lowToken.NewCAS = true, 1
	for _, change := range []store.Request{setRequest("s", 1), {Op: store.Delete, Key: []byte("s")}, {Op: store.Flush}, lowToken} {
		withShortTouches(t, func(f *fixture) {
			stored, touched, changed := f.storeSession(10), f.touchSession(2000), f.execute(change)
			f.moveIn("other") // so that only the token and the page tell
			resumed := f.resume(stored)
			resumed.want(touched, 0)
			resumed.want(changed, 1)
			if got, err := f.loadLate(touched); !change.HasNewCAS && (err != nil || len(got.Changes) > 0) {
				f.t.Errorf("a late stub gets %v and %v", got, err)
			}
		})
	}
}

func TestShortTouchOfRestoredItemIsProgress(t *testing.T) {
	withShortTouches(t, func(f *fixture) {
		restored := setRequest("s", 1)
		restored.HasNewCAS, restored.NewCAS = true, f.storeSession(10)
		touched := f.touchSession(2000)
		f.execute(store.Request{Op: store.Flush})
		f.execute(restored)
		f.moveIn("other")
		_, err := f.Position(f.t.Context())
		testutil.Must(f.t, err)
		if got, err := f.loadLate(touched); err != nil || len(got.Changes) > 0 {
			f.t.Errorf("a late stub gets %v and %v", got, err)
		}
	})
}

func TestShortTouchRestsOnDurableState(t *testing.T) {
	withShortTouches(t, func(f *fixture) {
		f.storeSession(10)
		touched := f.touchSession(2000)
		_, err := f.Position(f.t.Context())
		testutil.Must(f.t, err)
		f.log.pause(true)
		f.set("s", 1)
		loaded := make(chan struct{}, 1)
		go func() {
			f.loadLate(touched)
			loaded <- struct{}{}
		}()
		if synctest.Wait(); len(loaded) > 0 {
			f.t.Error("a touch was skipped because of a write that a crash can lose")
		}
		f.log.pause(false)
		<-loaded
	})
}

// Such a touch may have shortened the life of its item.
func TestShortTouchOfEarlierRelease(t *testing.T) {
	withShortTouches(t, func(f *fixture) {
		stored, touched := f.storeSession(10), f.touchSession(2000)
		old := store.Record{Now: 1, Effects: []store.Effect{{Kind: store.Retime, Key: []byte("s"), Item: store.Item{Expiry: 500}}}}
		f.log.records[touched-1].Data = old.AppendTo(nil)
		if c := f.resume(stored).want(touched, 1).Changes[0]; len(c.Value) != 10 || c.Expiry != 500 {
			f.t.Errorf("a watcher gets %+v", c)
		}
		f.config.Table.Sweep(5000, store.Buckets, math.MaxInt)
		f.resume(stored).wantError(ErrCompacted, "an earlier release")
	})
}

// A sessionCopy is what a watcher knows at a position.
type sessionCopy struct {
	position uint64
	items    map[string]Change
}

// catchUp resumes the watch up to the end of the log. It checks each put against the event of a live watcher.
func (c *sessionCopy) catchUp(f *fixture, live map[uint64]Event) {
	end := f.set("end", 0)
	for e, err := range Whole(f.t.Context(), f.Watch(f.t.Context(), Request{Resume: true, After: c.position})) {
		testutil.Must(f.t, err)
		if c.position = e.Position; c.position == end {
			return
		}
		if want, known := live[e.Position]; known && len(e.Changes) > 0 && !reflect.DeepEqual(e, want) {
			f.t.Fatalf("a resumed watcher gets %.20v, and a live one %.20v", e, want)
		}
		c.apply(e)
	}
}

func (c *sessionCopy) apply(e Event) {
	for _, change := range e.Changes {
		switch change.Kind {
		case Put:
			c.items[string(change.Key)] = change
		case Delete:
			delete(c.items, string(change.Key))
		case Flush:
			clear(c.items)
		}
	}
}

func randomSessionRequest(random *rand.Rand, now int64) store.Request {
	req := store.Request{Op: store.Touch, Key: fmt.Append(nil, "s", random.IntN(6)), Expiry: now + 1 + random.Int64N(60)}
	switch n := random.IntN(100); {
	case n < 25:
		size := []int{1, SmallEvent, pageSize}[random.IntN(3)]
		req.Op, req.Value = store.Set, fmt.Append([]byte(strings.Repeat("v", size)), now)
		req.HasNewCAS, req.NewCAS = random.IntN(5) == 0, 1<<40
	case n < 28:
		req.Op = store.Delete
	case n < 29:
		req = store.Request{Op: store.Flush}
	}
	return req
}

func TestWatcherResumesAcrossShortTouches(t *testing.T) {
	testutil.SoakOnly(t) // see TestResumedWatchHandlesEveryKind
	random := rand.New(rand.NewPCG(testutil.Seed(t), 0))
	withShortTouches(t, func(f *fixture) {
		follower := f.follow("s")
		live := map[uint64]Event{}
		database, resumed := sessionCopy{items: map[string]Change{}}, sessionCopy{items: map[string]Change{}}
		for now := int64(1); now < 1500; now++ {
			req, res := randomSessionRequest(random, now), new(store.Result)
			f.config.Table.Sweep(now, store.Buckets, math.MaxInt)
			if f.config.Table.Execute(&req, now, res); res.Status == store.OK {
				event := follower.want(f.config.Table.Position(), 1)
				live[event.Position] = event
				database.apply(event)
			}
			if random.IntN(20) > 0 {
				continue
			}
			resumed.catchUp(f, live)
			clear(live)
			expired := func(_ string, c Change) bool { return c.Expiry <= now }
			maps.DeleteFunc(database.items, expired)
			maps.DeleteFunc(resumed.items, expired)
			if !reflect.DeepEqual(resumed.items, database.items) {
				f.t.Fatalf("at the time %d, the copy is %.8v, and the database %.8v", now, resumed.items, database.items)
			}
		}
	})
}

func TestWatchersCatchMutants(t *testing.T) {
	testutil.SoakOnly(t)
	const resumes, rules = "TestWatcherResumesAcrossShortTouches", "../../storage/store/retime.go"
	testutil.CatchMutants(t, ".", []testutil.Mutant{{
		Name: "a touch that shortens a life is short", Test: resumes, File: rules,
		Old: "e.Item.Expiry >= cur.Expiry", New: "(active || e.Item.Expiry >= cur.Expiry)",
	}, {
		Name: "the touch of an item with a high token is short", Test: resumes, File: rules,
		Old: "cur.CAS <= cur.position", New: "(active || cur.CAS <= cur.position)",
	}, {
		Name: "a short touch in the log is skipped", Test: resumes, File: "touch.go",
		Old: "if touch.Kind == superseded", New: "if active || touch.Kind == superseded",
	}, {
		Name: "a short touch gets a later value", Test: resumes, File: "touch.go",
		Old: "item.Item.CAS < e.Position", New: "(active || item.Item.CAS < e.Position)",
	}, {
		Name: "a short touch gets a later expiry time", Test: resumes, File: "touch.go",
		Old: "item.Item.Expiry = touch.Expiry", New: "if !active { item.Item.Expiry = touch.Expiry }",
	}, {
		Name: "a short touch gets a later value with a low token", Test: "TestShortTouchOfChangedItemIsProgress",
		File: "touch.go", Old: "if first < 0 {", New: "if active || first < 0 {",
	}, {
		Name: "a low token is trusted", Test: "TestShortTouchBeforeSuppliedTokens", File: "touch.go",
		Old: "return lowToken > touch", New: "return !active && lowToken > touch",
	}, {
		Name: "a move replaces the event of a touch", Test: "TestShortTouchOfItemThatHasMovedBack", File: "touch.go",
		Old: "imported <= touch", New: "(active || imported <= touch)",
	}, {
		Name: "a short touch gets a restored value", Test: "TestShortTouchOfRestoredItemIsProgress", File: "touch.go",
		Old: "return position < floor", New: "return !active && position < floor",
	}, {
		Name: "a short touch rests on a write that is not durable", Test: "TestShortTouchRestsOnDurableState", File: "touch.go",
		Old: "if position > h.knownDurable()", New: "if !active && position > h.knownDurable()",
	}, {
		Name: "the short touch of an earlier release is skipped", Test: "TestShortTouchOfEarlierRelease", File: "touch.go",
		Old: "case touch.Kind == retime:", New: "case !active && touch.Kind == retime:",
	}})
}
