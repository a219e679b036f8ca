package server_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/linear"
)

// Histories: clients on both listeners send random requests about few keys at
// once; the checker then looks for one order of them, agreeing with real time,
// in which the model gives every reply that was seen.

// A groupKind says which requests a group of keys gets. Not all mix: what a
// mark of staleness or a text in a counter's place would do is left to the
// conversations.
type groupKind struct {
	keys     int
	counters bool // decimal numbers, else text
	joined   bool // by exch and transactions
	marks    bool // stale and won, by the meta commands
	flush    bool
}

// A shape is what a kind of history consists of.
type shape struct {
	clients int
	steps   int // requests of each client
	groups  []groupKind
	steady  bool // no connection is lost: what was sent over it could still happen beside what is sent next
}

// flush_all touches all keys, so a history that has it is a single group; it is
// short, since all its clients meet in that group.
var (
	ordinary = shape{clients: 10, steps: 80, groups: []groupKind{
		{keys: 4, joined: true, marks: true},
		{keys: 2, joined: true, counters: true},
		{keys: 1, counters: true},
		{keys: 1, marks: true},
	}}
	flushed = shape{clients: 8, steps: 15, groups: []groupKind{{keys: 2, joined: true, marks: true, flush: true}}}
)

// record lets the clients of one history loose on a server.
func record(at addresses, seed uint64, of shape) (*linear.History, error) {
	h := linear.NewHistory(make([]linear.Group, len(of.groups)))
	return h, testutil.Concurrently(of.clients, func(i int) error {
		c := &historian{
			history: h, at: at, kinds: of.groups, steady: of.steady, author: i, id: h.NewClient(),
			rng: rand.New(rand.NewPCG(seed, uint64(i))), seen: map[string]sighting{},
		}
		return c.run(of.steps)
	})
}

func TestLinearizable(t *testing.T) {
	rounds := testutil.Pick(3, testutil.Size(10, 10, 25))
	for name, of := range map[string]shape{"ordinary": ordinary, "flush_all": flushed} {
		t.Run(name, func(t *testing.T) {
			seed := newSeed(t)
			for round := range rounds {
				db := openWith(t, func(c *weensydb.Config) { c.Now, c.MaxItemSize, c.SegmentSize = stoppedClock, 64<<10, 256<<10 })
				h, err := record(addresses{db.WeensyAddr(), db.MemcacheAddr()}, seed+uint64(round), of)
				if err != nil {
					t.Fatal(err)
				}
				if err := h.Check(); err != nil {
					t.Fatalf("seed %d: %v", seed+uint64(round), err)
				}
			}
		})
	}
}

// Random histories rarely have two readers with R between a write and the next one.
func TestLinearizableWinners(t *testing.T) {
	recache := linear.Op{Verb: linear.Get, Dialect: linear.Meta, Recache: 50_000}
	set := linear.Op{Verb: linear.Store, Dialect: linear.Meta, Value: "v", TTL: 100}
	for name, writes := range map[string][]linear.Op{
		"value":            {set},
		"placeholder":      {{Verb: linear.Get, Dialect: linear.Meta, Create: 100}},
		"empty":            {set, {Verb: linear.Remove, Dialect: linear.Meta, Drop: true, TTL: 100}},
		"empty and stale":  {set, {Verb: linear.Remove, Dialect: linear.Meta, Drop: true, Stale: true, TTL: 100}},
		"empty with flags": {{Verb: linear.Store, Dialect: linear.Meta, Flags: 1, TTL: 100}},
	} {
		t.Run(name, func(t *testing.T) {
			db := openWith(t, func(c *weensydb.Config) { c.Now = stoppedClock })
			h := linear.NewHistory(make([]linear.Group, 1))
			conn, err := connect(db.MemcacheAddr())
			if err != nil {
				t.Fatal(err)
			}
			c := &historian{history: h, id: h.NewClient(), conn: conn, seen: map[string]sighting{}}
			defer c.hangUp()
			for _, op := range append(writes, recache, recache) {
				if err := c.perform(op); err != nil {
					t.Fatal(err)
				}
			}
			if err := h.Check(); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// stoppedClock makes every time to live in a history exact.
func stoppedClock() time.Time { return time.Unix(1_800_000_000, 0) }
