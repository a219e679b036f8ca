package shard

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/slot"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

// A lone is the Leader of shard 1, which owns all slots but the first. It is its own Engine and Log.
type lone struct {
	*Leader
	store.Counter
	table   *store.Table
	elapsed time.Duration
}

func (*lone) Skip(_, _ uint64) {}
func (*lone) UnusedID() uint64 { return 0 }
func (*lone) Present() int64   { return 10_000 }

func (l *lone) Execute(req *store.Request, res *store.Result, _ *backend.Ticket) bool {
	l.table.Execute(req, l.Present(), res)
	return true
}

func newLone(t testing.TB) *lone {
	l, arena := new(lone), store.NewArena(16<<20, 1<<20)
	t.Cleanup(arena.Close)
	l.table = store.New(store.Options{Log: l, Arena: arena, MaxItemSize: 1 << 20, Mailboxes: new(lock.Options)})
	l.Leader = NewLeader(Config{
		Shard: 1, Group: 7, Table: l.table, Engine: l, Confirm: func(done func()) { done() }, Announce: func([]byte) {},
		Capture: func(uint64) store.Status { return store.OK }, Now: func() time.Duration { return l.elapsed }, Wake: func() {}, Wait: time.Second,
	})
	c := &Catalog{Version: 1, Shards: []Shard{{}, {ID: 1, Group: 7}}}
	for s := 1; s < slot.Count; s++ {
		c.Owners[s] = 1
	}
	l.ask(message{kind: installKind, data: c.Encode()})
	return l
}

func (l *lone) ask(m message) reply {
	m.version = 1
	return parseReply(l.Handle(m.encode()))
}

func (l *lone) set(key string, size int) store.Status {
	var res store.Result
	l.Execute(&store.Request{Op: store.Set, Key: []byte(key), Value: make([]byte, size)}, &res, nil)
	return res.Status
}

func prepareOf(step store.Request) message {
	return message{kind: prepareKind, tx: &store.Transaction{
		Name: store.BriefPromise + string(step.Key), Requests: []store.Request{step}, Outcomes: make([]store.Outcome, 1), Span: &store.Span{Steps: make([]store.Step, 1)},
	}}
}

func (l *lone) prepare(step store.Request) (promise, store.Status) {
	var res store.Result
	m := prepareOf(step)
	codeVote(new(backend.Decoder(l.ask(m).data)), m.tx, &res)
	return promise{m.tx.Name, m.tx.Number}, res.Status
}

func TestNowaitWaitsForABriefPromise(t *testing.T) {
	for name, want := range map[string]store.Status{"commit": backend.Unblocked, "timeout": store.Elsewhere, "stop": store.Elsewhere} {
		l := newLone(t)
		p, _ := l.prepare(store.Request{Op: store.Set, Key: []byte("k")})
		var res store.Result
		ticket := backend.NewTicket(func() {})
		ticket.Impatient = true
		done := l.Leader.Execute(&store.Request{Key: []byte("k")}, &res, ticket)
		if l.elapsed = l.Advance(); done || ticket.Done() {
			t.Fatal("the get does not wait")
		}
		switch name {
		case "commit":
			l.ask(message{kind: commitKind, promise: p})
		case "timeout":
			l.Advance()
		default:
			l.Stop()
		}
		if !ticket.Done() || res.Status != want || name == "commit" && l.table.Knows(p.name) {
			t.Errorf("after a %s: done %t, status %d", name, ticket.Done(), res.Status)
		}
	}
}

func TestFullShardPreparesWhatDoesNotGrow(t *testing.T) {
	l := newLone(t)
	for i := 0; l.set(fmt.Sprint(i), 1000) != store.NoMemory; i++ {
	}
	for i, c := range []struct {
		op   store.Op
		size int
		want store.Status
	}{{store.Get, 0, store.OK}, {store.Delete, 0, store.OK}, {store.Set, 1000, store.OK}, {store.Set, 100_000, store.NoMemory}} {
		if _, got := l.prepare(store.Request{Op: c.op, Key: fmt.Append(nil, i), Value: make([]byte, c.size)}); got != c.want {
			t.Errorf("%+v: status %d", c, got)
		}
	}
	exchange := prepareOf(store.Request{Op: store.Exchange, Key: []byte("10"), Key2: []byte("foreign")})
	item := store.Outcome{Value: make([]byte, 1000)}
	exchange.tx.Span.Steps[0] = store.Step{Foreign: [2]bool{false, true}, Guess: &[2]store.Outcome{item, item}}
	if l.ask(exchange); !l.table.Knows(exchange.tx.Name) {
		t.Error("an exchange of equal sizes is refused")
	}
}

func TestExportFailsIfItMissesChanges(t *testing.T) {
	for want, disturb := range map[store.Status]func(*lone){
		store.OK:        func(*lone) {},
		store.Elsewhere: func(l *lone) { l.table.ResetClock(func() int64 { return 1 }) },
		backend.ExportOverflow: func(l *lone) {
			for i := range maxChanged / 200 {
				l.set(fmt.Sprint(i, strings.Repeat("k", 200)), 0)
			}
		},
	} {
		l := newLone(t)
		s := session{id: l.ask(message{kind: sourceKind, slots: slot.All()}).number}
		if disturb(l); l.ask(*s.next(exportKind)).status != want {
			t.Errorf("the export does not end with status %d", want)
		}
	}
}

// An archive would take a catalog without a time for a record from before every target.
func TestFirstCatalogHasTheCurrentTime(t *testing.T) {
	l := newLone(t)
	if got := l.table.Clock(0); got != l.Present() {
		t.Errorf("the catalog was logged at %d, want %d", got, l.Present())
	}
}

func TestCatalogEncoding(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	shards := []Shard{{Addresses: []string{}}, {63, 3, Leaving, 5, []string{"a:1"}, 9}}
	c := &Catalog{1, 2, shards, 4, 5, 6, 7, [slot.Count]uint8{}, 0, false}
	var owned slot.Set
	for s, owner := 0, uint8(0); s < slot.Count; s++ {
		if random.IntN(1+s/20) == 0 {
			owner ^= 63
		}
		if c.Owners[s] = owner; owner != 0 {
			owned.Add(s)
		}
	}
	data := c.Encode()
	if got, err := ParseCatalog(data); err != nil || !reflect.DeepEqual(got, c) || *got.Slots(63) != owned {
		t.Errorf("the catalog has changed: %v", err)
	}
	for n := range data {
		if _, err := ParseCatalog(data[:n]); err == nil {
			t.Errorf("%d of %d bytes are accepted", n, len(data))
		}
	}
	c.Attempt, c.Restored = 8, true
	extended := c.Encode()
	again, err := ParseCatalog(extended)
	if err != nil || !reflect.DeepEqual(again, c) || !bytes.HasPrefix(extended, data) {
		t.Errorf("the catalog of a restored database has changed: %v", err)
	}
	if _, err := ParseCatalog(extended[:len(extended)-1]); err == nil {
		t.Error("an attempt without its result is accepted")
	}
}

func FuzzHandle(f *testing.F) {
	for k := range emptyKind + 2 {
		m := prepareOf(store.Request{Op: store.Exchange, Key: []byte("a"), Key2: []byte("b")})
		m.kind, m.version, m.slots, m.data = k, 1, new(slot.Set), []byte{0, 4, 0, 2, 1, 'a'}
		f.Add(m.encode())
		f.Add(m.encode()[:8])
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if r := parseReply(newLone(t).Handle(data)); r.status == backend.Unavailable {
			t.Error("the reply is malformed")
		}
	})
}

func TestLargeVoteNeedsALane(t *testing.T) {
	l := newLone(t)
	l.set("k", 1+l.config.smallVote())
	if p, status := l.prepare(store.Request{Key: []byte("k")}); status != backend.VoteTooLarge || l.table.Knows(p.name) {
		t.Errorf("status %d", status)
	}
}
