package replay

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"weensydb/internal/archive"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

// A node is a real Table whose log is an archive.
type node struct {
	*store.Counter
	*history
	table  *store.Table
	random *rand.Rand
	now    int64
	names  int // of prepared transactions
	taken  lock.Decision
}

func (n *node) Append(room store.Reservation, r *store.Record) uint64 {
	position := n.Counter.Append(room, r)
	n.add(archive.Record{Position: position, Data: r.AppendTo(nil)})
	return position
}

func (n *node) takeBase() {
	var block []byte
	add := func(position uint64, r *store.Record) { block = store.AppendItem(block, position, r) }
	image := n.table.Snapshot(n.now, store.Sink{Item: add, Room: func() bool { return true }, Await: func() {}})
	n.upload(image, n.now, func(write func([]byte) error) error {
		if block == nil {
			return nil
		}
		return write(block)
	})
}

func (n *node) key() []byte { return fmt.Appendf(nil, "%c%d", 'a'+n.random.IntN(2), n.random.IntN(12)) }

func (n *node) itemRequest() store.Request {
	ops := []store.Op{
		store.Set, store.Set, store.Set, store.Add, store.Append,
		store.Delete, store.Incr, store.Touch, store.Exchange, store.Get,
	}
	r := store.Request{
		Op: ops[n.random.IntN(len(ops))], Key: n.key(), Key2: n.key(), Value: fmt.Append(nil, n.random.IntN(1000)),
		Flags: uint32(n.random.IntN(3)), Delta: 1, Stale: n.random.IntN(4) == 0, MayWin: true,
	}
	if n.random.IntN(3) == 0 || r.Op == store.Touch && n.random.IntN(4) > 0 {
		r.Expiry = n.now + 1 + n.random.Int64N(600)
	}
	return r
}

func (n *node) lockRequest(op lock.Op) store.Request {
	r := lock.Request{Op: op, Names: []string{"box"}, TTL: 100, Number: n.taken.Number, Token: n.taken.Token}
	if op.Sends() {
		r.Body = fmt.Append(nil, n.random.Int())
	}
	if op == lock.Send {
		r.ID = string(r.Body)
	}
	if op == lock.Reserve { // of the message of the last Take, which may be delayed now
		r.ID = fmt.Sprint(n.random.Int())
	}
	return store.Request{Op: store.Coordinate, Lock: &store.Coordination{Request: r, Now: n.now}}
}

func (n *node) transaction(name string) store.Request {
	requests := []store.Request{n.itemRequest(), {Op: store.Set, Key: n.key(), Value: []byte("tx")}}
	if n.random.IntN(4) == 0 {
		requests = append(requests, n.lockRequest(lock.Ack))
	}
	for name == "" && n.random.IntN(3) > 0 {
		requests = append(requests, n.lockRequest([]lock.Op{lock.Send, lock.SendAfter}[n.random.IntN(2)]))
	}
	tx := &store.Transaction{Requests: requests, Outcomes: make([]store.Outcome, len(requests)), Name: name, Elapsed: n.now}
	return store.Request{Op: store.Transact, Tx: tx}
}

func (n *node) request() store.Request {
	switch x := n.random.IntN(100); {
	case x < 2:
		return store.Request{Op: store.Flush, Expiry: n.now + int64(x)*100}
	case x < 8:
		return n.transaction("")
	case x < 16:
		n.names++
		return n.transaction(fmt.Sprint(n.names))
	case x < 23:
		open, _ := n.table.Prepared()
		name := "unknown"
		if len(open) > 0 {
			name = open[n.random.IntN(len(open))].Name
		}
		return store.Request{Op: []store.Op{store.Commit, store.Commit, store.Abort}[x%3], Key: []byte(name), Elapsed: n.now}
	case x < 47:
		ops := []lock.Op{lock.Send, lock.Take, lock.Take, lock.Ack, lock.Release, lock.Receive, lock.Reserve, lock.Lock, lock.Yield}
		return n.lockRequest(ops[x%len(ops)])
	}
	return n.itemRequest()
}

func (n *node) step() {
	n.now += 1 + n.random.Int64N(10)
	r := n.request()
	n.table.Execute(&r, n.now, new(store.Result))
	if r.Lock != nil && r.Lock.Op == lock.Take {
		n.taken = r.Lock.Answer
	}
	if n.random.IntN(20) == 0 {
		n.table.Sweep(n.now, store.Buckets, 1000)
	}
}

// A moment is a state of a node.
type moment struct {
	position uint64
	time     int64
	content
}

// runNode returns the archive of random requests, and some moments of it.
func runNode(t *testing.T, seed uint64, resets bool) (*history, []moment) {
	n := &node{Counter: store.NewCounter(0), history: newHistory(t), random: rand.New(rand.NewPCG(seed, 0)), now: 10_000}
	table, free := newTable(n)
	defer free()
	n.table = table
	table.SetShortTouches(true)
	var moments []moment
	for i := range 500 {
		if i%150 == 0 {
			n.takeBase()
			n.seal(n.now)
		}
		n.step()
		if resets && n.random.IntN(60) == 0 {
			n.now -= 300
			table.ResetClock(func() int64 { return n.now })
		}
		if n.random.IntN(10) == 0 {
			moments = append(moments, moment{n.position, n.now, contentOf(table, n.now)})
		}
		if n.random.IntN(30) == 0 {
			n.seal(n.now)
		}
	}
	n.seal(n.now)
	return n.history, moments
}

func TestRestoreEqualsTable(t *testing.T) {
	for seed := range uint64(testutil.Size(2, 4, 40)) {
		resets := seed%2 == 1
		h, moments := runNode(t, testutil.Seed(t)+seed, resets)
		for i, m := range moments {
			o := Options{Target: AtPosition(m.position), Now: time.UnixMilli(m.time)}
			if i%2 == 0 && !resets {
				o.Target = AtTime(m.time)
			}
			if i%5 == 0 {
				o.Prefix = "a"
				m.messages = nil
				maps.DeleteFunc(m.items, func(key string, _ item) bool { return !strings.HasPrefix(key, "a") })
			}
			if i%3 == 0 {
				o.Memory = 1
				o.TempDir = t.TempDir()
			}
			got, err := restoreFrom(t, o, h.Database)
			testutil.Must(t, err)
			if !got.equals(m.content) {
				t.Fatalf("seed %d, %v:\n got %v\nwant %v\n%+v\n%+v", seed, o.Target, got.content, m.content, got.items, m.items)
			}
			for found := range maps.Values(got.items) {
				if found.ID > got.info.IDs || found.CAS > got.info.Positions {
					t.Fatalf("%+v exceeds the claims of %+v", found, got.info)
				}
			}
		}
		v, err := Verify(t.Context(), h.Database, Resources{})
		if err != nil || v.Compared != 3 {
			t.Fatalf("seed %d: %+v, %v", seed, v, err)
		}
	}
}
