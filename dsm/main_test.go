package dsm

import (
	"context"
	"errors"
	"flag"
	"iter"
	"sync/atomic"
	"testing"

	"go.uber.org/goleak"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

func TestMain(m *testing.M) {
	testutil.TempDirsInMemory()
	teller.Main(runTeller)
	localChild.Main(runLocalChild)
	flag.Set("test.parallel", "4") // the tests mostly wait
	goleak.VerifyTestMain(m)
}

var must = testutil.Must

func wantError(t testing.TB, what string, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("%s: %v, want %v", what, err, want)
	}
}

// openDB opens a database with a listener until the test ends.
func openDB(t testing.TB, c weensydb.Config) *weensydb.DB {
	t.Helper()
	if !c.Cache {
		c.SegmentSize = 16 << 20
	}
	return dbtest.OpenUnsynced(t, c)
}

func openClient(t testing.TB, c client.Config) *client.Client {
	t.Helper()
	c.Conns = 1
	return dbtest.Connect(t, c)
}

// onBoth runs a test on an embedded database and on a client.
func onBoth(t *testing.T, test func(*testing.T, DB)) {
	t.Parallel()
	t.Run("embedded", func(t *testing.T) { test(t, openDB(t, weensydb.Config{})) })
	t.Run("network", func(t *testing.T) {
		test(t, openClient(t, client.Config{Addr: openDB(t, weensydb.Config{}).MemcacheAddr()}))
	})
}

const name = "region"

func attach(t testing.TB, db DB, access Access) *Region {
	t.Helper()
	r, err := Attach(t.Context(), db, name, access)
	must(t, err)
	t.Cleanup(func() { r.Detach() })
	return r
}

// newRegion creates and attaches a region.
func newRegion(t testing.TB, db DB, size int) *Region {
	t.Helper()
	must(t, Create(t.Context(), db, name, size))
	return attach(t, db, ReadWrite)
}

// peek returns a byte as a View sees it.
func peek(t testing.TB, r *Region, at int) (b byte) {
	t.Helper()
	must(t, r.View(t.Context(), func(mem []byte) error { b = mem[at]; return nil }))
	return b
}

func poke(t testing.TB, r *Region, at int, b byte) {
	t.Helper()
	must(t, r.Update(t.Context(), func(mem []byte) error { mem[at] = b; return nil }))
}

// A spy counts the requests to a database, and lets a test change its commits and broadcasts.
type spy struct {
	DB
	requests, keysRead atomic.Int64

	commit    func(steps []lowlevel.Step, send func([]lowlevel.Step) error) error
	broadcast func(ctx context.Context, event client.Event, deliver func(client.Event)) error
}

func (s *spy) Coordinator() client.Coordinator { return spyTransactor{s.DB.Coordinator(), s} }

type spyTransactor struct {
	client.Coordinator
	spy *spy
}

func (s spyTransactor) ReadAll(ctx context.Context, keys []string) (map[string]client.Item, error) {
	s.spy.requests.Add(1)
	s.spy.keysRead.Add(int64(len(keys)))
	return s.Coordinator.ReadAll(ctx, keys)
}

func (s spyTransactor) Commit(ctx context.Context, name string, steps []lowlevel.Step) error {
	s.spy.requests.Add(1)
	send := func(steps []lowlevel.Step) error { return s.Coordinator.Commit(ctx, name, steps) }
	if s.spy.commit == nil {
		return send(steps)
	}
	return s.spy.commit(steps, send)
}

func (s *spy) Position(ctx context.Context) (uint64, error) {
	s.requests.Add(1)
	return s.DB.Position(ctx)
}

func (s *spy) Watch(ctx context.Context, prefix string, options ...client.WatchOption) iter.Seq2[client.Event, error] {
	s.requests.Add(1)
	return func(yield func(client.Event, error) bool) {
		more := true
		for event, err := range s.DB.Watch(ctx, prefix, options...) {
			if err != nil || s.broadcast == nil || len(event.Changes) == 0 {
				more = yield(event, err)
			} else if err := s.broadcast(ctx, event, func(e client.Event) { more = more && yield(e, nil) }); err != nil && more {
				yield(client.Event{}, err)
				return
			}
			if !more {
				return
			}
		}
	}
}

// delayed returns a database whose broadcasts wait until release is called.
func delayed(db DB) (s *spy, release func()) {
	open := make(chan struct{})
	return &spy{DB: db, broadcast: func(ctx context.Context, e client.Event, deliver func(client.Event)) error {
		select {
		case <-open:
			deliver(e)
		case <-ctx.Done():
		}
		return ctx.Err()
	}}, func() { close(open) }
}
