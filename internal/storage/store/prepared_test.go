package store

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"weensydb/internal/testutil"
)

// A decision is a prepared transaction in the words of the model.
type decision struct {
	writes  map[string]string // "" removes
	keys    []string
	flushed bool
}

// A promiser drives a Table that is restarted now and then, and knows what it has to hold.
type promiser struct {
	rand *rand.Rand
	tab  *Table
	rec  *recording
	exec executor

	now      int64
	items    map[string]string
	open     map[string]*decision
	ended    map[string]bool // whether it was committed
	names    int
	flushDue int64 // when a delayed flush happens, or 0
	forgets  bool  // a broken one: after a restart nothing is held
	shooting bool  // a snapshot is being taken
	restarts int
	waits    int
	commits  int
}

func newPromiser(r *rand.Rand, exec executor) *promiser {
	p := &promiser{rand: r, exec: exec, now: linearNow, items: map[string]string{}, open: map[string]*decision{}, ended: map[string]bool{}}
	p.tab, p.rec = (&setting{}).newTable(r)
	return p
}

func (p *promiser) key() string { return fmt.Sprint("key-", p.rand.IntN(12)) }

func (p *promiser) value() string { return fmt.Sprintf("%0*d", 1+p.rand.IntN(300), p.rand.IntN(1000)) }

// holder returns who holds one of the keys.
func (p *promiser) holder(keys ...string) string {
	for name, tx := range p.open {
		for _, key := range keys {
			if slices.Contains(tx.keys, key) {
				return name
			}
		}
	}
	return ""
}

func (p *promiser) do(req *Request) *Result {
	res := new(Result)
	p.exec(p.tab, req, p.now, res)
	return res
}

// step does one thing, and returns what is wrong with the answer.
func (p *promiser) step() error {
	if p.now += p.rand.Int64N(3); p.flushDue > 0 && p.now >= p.flushDue {
		p.flush()
	}
	switch n := p.rand.IntN(40); {
	case n < 14:
		return p.read(p.key())
	case n < 20:
		return p.write()
	case n < 28:
		return p.prepare()
	case n < 34:
		return p.settle(Commit)
	case n < 37:
		return p.settle(Abort)
	case n == 37:
		due := p.now + p.rand.Int64N(20)
		if p.do(&Request{Op: Flush, Expiry: due}); due > p.now {
			p.flushDue = due // in place of one that was due before
			return nil
		}
		p.flush()
		return nil
	case n == 38 || p.shooting:
		if p.tab.Sweep(p.now, Buckets, math.MaxInt); p.shooting {
			return nil
		}
		return p.tab.checkInvariants()
	}
	return p.restart()
}

func (p *promiser) flush() {
	p.flushDue = 0
	clear(p.items)
	for _, tx := range p.open {
		tx.flushed = true
	}
}

func (p *promiser) read(key string) error {
	res := p.do(&Request{Op: Get, Key: []byte(key)})
	want, here := p.items[key]
	switch {
	case p.holder(key) != "":
		p.waits++
		if res.Status != Held || res.Holder.Name != p.holder(key) {
			return fmt.Errorf("%s is held by %s, and read: status %d, %q", key, p.holder(key), res.Status, shorten(string(res.Value)))
		}
	case here && (res.Status != OK || string(res.Value) != want), !here && res.Status != NotFound:
		return fmt.Errorf("%s is %q, status %d, not %q", key, shorten(string(res.Value)), res.Status, shorten(want))
	}
	return nil
}

func (p *promiser) write() error {
	key, value := p.key(), p.value()
	res := p.do(&Request{Op: Set, Key: []byte(key), Value: []byte(value)})
	held := p.holder(key) != ""
	if held != (res.Status == Held) || !held && res.Status != OK {
		return fmt.Errorf("set %s: status %d; held: %v", key, res.Status, held)
	}
	if !held {
		p.items[key] = value
	}
	return nil
}

// draw makes up a transaction that cannot fail.
func (p *promiser) draw() (tx *decision, requests []Request) {
	tx = &decision{writes: map[string]string{}}
	after := maps.Clone(p.items)
	for range 1 + p.rand.IntN(4) {
		key, value := p.key(), p.value()
		tx.keys = append(tx.keys, key)
		req := Request{Op: Set, Key: []byte(key), Value: []byte(value)}
		switch old, here := after[key]; {
		case here && p.rand.IntN(3) == 0:
			req, value = Request{Op: Delete, Key: req.Key}, ""
			delete(after, key)
		case here && p.rand.IntN(2) == 0:
			req.Op, value = Append, old+value
			after[key] = value
		case p.rand.IntN(4) == 0:
			requests = append(requests, Request{Op: Get, Key: req.Key})
			continue
		default:
			after[key] = value
		}
		tx.writes[key] = value
		requests = append(requests, req)
	}
	return tx, requests
}

func (p *promiser) prepare() error {
	tx, requests := p.draw()
	p.names++
	name := fmt.Sprint("t", p.names)
	req := &Request{Op: Transact, Tx: &Transaction{Name: name, Requests: requests, Outcomes: make([]Outcome, len(requests))}}
	res := p.do(req)
	if p.holder(tx.keys...) != "" {
		if res.Status != Held {
			return fmt.Errorf("prepare with a key that is held: status %d", res.Status)
		}
		return nil
	}
	if res.Status != OK {
		return fmt.Errorf("prepare %s: status %d", name, res.Status)
	}
	p.open[name] = tx
	number := req.Tx.Number
	if res = p.do(req); res.Status != OK || !req.Tx.Repeated || req.Tx.Number != number {
		return fmt.Errorf("prepare %s again: status %d, number %d instead of %d", name, res.Status, req.Tx.Number, number)
	}
	return nil
}

// settle ends a transaction, or one that has ended, or one that never was.
func (p *promiser) settle(op Op) error {
	if p.names == 0 {
		return nil
	}
	name := fmt.Sprint("t", 1+p.rand.IntN(p.names)) // perhaps one that was refused
	for open := range p.open {
		if p.rand.IntN(2) == 0 {
			name = open
		}
	}
	res := p.do(&Request{Op: op, Key: []byte(name)})
	tx, committed := p.open[name], op == Commit
	before, known := p.ended[name]
	want := OK
	switch {
	case tx != nil:
		if committed {
			p.commits++
			p.apply(tx)
		}
		delete(p.open, name)
	case known && before != committed:
		want = Decided
	case !known && committed:
		want = NotFound
	}
	if want == OK {
		p.ended[name] = committed
	}
	if res.Status != want {
		return fmt.Errorf("%s, commit %v: status %d, not %d", name, committed, res.Status, want)
	}
	return nil
}

func (p *promiser) apply(tx *decision) {
	for key, value := range tx.writes {
		if p.items[key] = value; value == "" || tx.flushed {
			delete(p.items, key)
		}
	}
}

// shoot takes a snapshot, and goes on meanwhile.
func (p *promiser) shoot() (image Image, records []kept, err error) {
	p.shooting = true
	image = p.tab.Snapshot(p.now, Sink{
		Item: func(position uint64, r *Record) { records = append(records, kept{position, r.AppendTo(nil)}) },
		Room: func() bool { return true },
		Await: func() {
			if err == nil && p.rand.IntN(50) == 0 {
				err = p.step()
			}
		},
	})
	p.shooting = false
	return image, records, err
}

// restart goes on with a Table that was made of what was logged, or of a snapshot and of what was
// logged after it.
func (p *promiser) restart() error {
	p.restarts++
	var image Image
	var records []kept
	if p.rand.IntN(2) == 0 {
		var err error
		if image, records, err = p.shoot(); err != nil {
			return err
		}
	}
	next := New(Options{Log: p.rec, Arena: NewArena(64<<20, linearMaxItem), MaxItemSize: linearMaxItem, Mailboxes: &testMailboxes})
	if err := feed(next.Restore, records); err != nil {
		return err
	}
	if err := next.Resume(image); err != nil {
		return err
	}
	if err := feed(next.Replay, recordsAfter(image.Position, p.rec.records)); err != nil {
		return err
	}
	next.Restart(p.now, 0)
	p.tab.arena.Close()
	if p.tab = next; p.forgets {
		for i := range next.stripes {
			next.stripes[i].holders = nil
		}
	}
	return nil
}

// run takes steps until one is wrong.
func (p *promiser) run(steps int) error {
	defer func() { p.tab.arena.Close() }()
	for i := range steps {
		if err := p.step(); err != nil {
			return fmt.Errorf("step %d: %w", i, err)
		}
	}
	return nil
}

// TestPrepared compares a Table with a map while transactions are prepared and ended, items are
// flushed, and the Table is made again of its log and its snapshots.
func TestPrepared(t *testing.T) {
	testutil.Sequential(t)
	p := newPromiser(newRand(t), (*Table).Execute)
	if err := p.run(3000); err != nil {
		t.Fatal(err)
	}
	if p.restarts < 5 || p.waits < 100 || p.commits < 100 {
		t.Errorf("%d restarts, %d waits, %d commits: the test shows little", p.restarts, p.waits, p.commits)
	}
}

// TestPreparedCatches: the same test finds a Table whose reads do not wait, one that holds nothing
// after a restart, and one in which a flush does not reach what was prepared before it.
func TestPreparedCatches(t *testing.T) {
	testutil.Sequential(t)
	readsOn := func(t *Table, req *Request, now int64, res *Result) {
		if i, _ := t.place(req.Key); req.Op == Get {
			s := &t.stripes[i]
			holders := s.holders
			s.holders = nil
			defer func() { s.holders = holders }()
		}
		t.Execute(req, now, res)
	}
	survives := func(t *Table, req *Request, now int64, res *Result) {
		if p := t.locks.prepared(string(req.Key)); req.Op == Commit && p != nil {
			p.Position = max(p.Position, t.floor.Load())
		}
		t.Execute(req, now, res)
	}
	for _, c := range []struct {
		name    string
		exec    executor
		forgets bool
	}{{"reads do not wait", readsOn, false}, {"holds are forgotten", (*Table).Execute, true}, {"a flush comes too early", survives, false}} {
		t.Run(c.name, func(t *testing.T) {
			p := newPromiser(newRand(t), c.exec)
			p.forgets = c.forgets
			err := p.run(10_000)
			if err == nil {
				t.Error("nobody has noticed")
			}
			t.Log(err)
		})
	}
}
