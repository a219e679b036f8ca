package simulated

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"weensydb/internal/testutil/linear"
)

// The search for a linearization is exponential in the number of requests that are open at once,
// so clients move on to new keys when a group has reached one of these limits.
const (
	maxOpen     = 8
	maxRequests = 150
)

const groupKeys = 3

// items is the workload of requests, transactions and flushes whose history must be linearizable.
type items struct {
	load *load

	mu      sync.Mutex // guards the rest, and the groups
	groups  []*keyGroup
	flushes []request
}

// A keyGroup is a few keys, and the requests for them.
type keyGroup struct {
	number   int
	requests []request
	open     int               // requests in flight, and writes whose outcome is unknown
	tokens   [groupKeys]uint64 // that replies have shown last
}

// A request is an entry of a history.
type request struct {
	op         linear.Op
	call, back time.Duration
	got        linear.Answer
	outcome    outcome
}

// compose returns the keys that all clients use now, with a transaction or n single requests.
func (w *items) compose(rng *rand.Rand, n int) (*keyGroup, []linear.Op) {
	w.mu.Lock()
	defer w.mu.Unlock()
	last := len(w.groups) - 1
	if last < 0 || w.groups[last].open >= maxOpen || len(w.groups[last].requests) >= maxRequests {
		w.groups = append(w.groups, &keyGroup{number: len(w.groups)})
	}
	g := w.groups[len(w.groups)-1]
	if rng.IntN(4) == 0 {
		g.open++
		return g, []linear.Op{linear.ComposeTransaction(rng, func() linear.Op { return w.composeOne(g, rng, 80) })}
	}
	g.open += n
	var ops []linear.Op
	for range n {
		ops = append(ops, w.composeOne(g, rng, 100))
	}
	return g, ops
}

// composeOne returns a request. Up to a range of 80, it is one that user.execute allows in a transaction.
func (w *items) composeOne(g *keyGroup, rng *rand.Rand, kinds int) linear.Op {
	op := linear.Op{Verb: linear.Store, Group: g.number, Key: rng.IntN(groupKeys), Dialect: pick(rng, linear.Classic, linear.Meta)}
	value := fmt.Sprint(100_000_000_000 + 10_000*w.load.numbers.Add(1)) // nobody else writes it, or reaches it by counting
	switch n := rng.IntN(kinds); {
	case n < 35:
		op.Verb, op.ShowToken = linear.Get, true
	case n < 52:
		op.Verb, op.Delta = linear.Count, 1+rng.Uint64N(9)
	case n < 73:
		op.Value = value
	case n < 80:
		op.Value, op.Mode = value, linear.ModeAdd
	case n < 93:
		op.Value, op.Token = value, g.tokens[op.Key]
	default:
		op.Verb, op.Dialect = linear.Remove, linear.Classic
	}
	return op
}

func (w *items) use(u user, rng *rand.Rand) error {
	if text, ok := u.(*textUser); ok {
		g, ops := w.compose(rng, pick(rng, 1, 1, 3))
		return w.pipeline(text, g, ops)
	}
	g, ops := w.compose(rng, 1)
	call := w.load.now()
	got, err := u.execute(ops[0])
	w.record(g, request{ops[0], call, w.load.now(), got, outcomeOf(err)})
	return err
}

func (w *items) pipeline(u *textUser, g *keyGroup, ops []linear.Op) (first error) {
	call := w.load.now()
	u.pipeline(ops, func(op linear.Op, got linear.Answer, err error) {
		w.record(g, request{op, call, w.load.now(), got, outcomeOf(err)})
		first = cmp.Or(first, err)
	})
	return first
}

// record leaves out what was refused, so the check fails if that was executed.
func (w *items) record(g *keyGroup, r request) {
	if *fullTrace {
		w.load.note("history", "%v: %s %v", r.op, r.outcome, r.got)
	}
	writes := slices.ContainsFunc(r.op.Requests(), func(op linear.Op) bool { return op.Verb != linear.Get })
	w.mu.Lock()
	defer w.mu.Unlock()
	if r.outcome != answered && r.outcome != refused && writes {
		g.requests = append(g.requests, r)
		return
	}
	g.open--
	if r.outcome != answered {
		return
	}
	g.requests = append(g.requests, r)
	for op, got := range r.op.Replies(r.got) {
		g.tokens[op.Key] = cmp.Or(got.Token, g.tokens[op.Key])
	}
}

func (w *items) flush(u *textUser) error {
	w.mu.Lock()
	i := len(w.flushes)
	w.flushes = append(w.flushes, request{op: linear.Op{Verb: linear.Flush}, call: w.load.now(), outcome: unknown})
	w.mu.Unlock()
	_, err := u.maintain("flush_all\r\n", "OK")
	w.mu.Lock()
	defer w.mu.Unlock()
	w.flushes[i].back, w.flushes[i].outcome = w.load.now(), outcomeOf(err)
	return err
}

// flushedSince reports whether a flush may have taken effect after a time.
func (w *items) flushedSince(t time.Duration) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.ContainsFunc(w.flushes, func(r request) bool { return r.outcome == unknown || r.outcome == answered && r.back >= t })
}

// readAll reads every key once more. The workers must have stopped.
func (w *items) readAll(u *textUser) (err error) {
	for _, g := range w.groups {
		var ops []linear.Op
		for key := range groupKeys {
			ops = append(ops, linear.Op{Verb: linear.Get, Group: g.number, Key: key, ShowToken: true})
		}
		err = cmp.Or(err, w.pipeline(u, g, ops))
	}
	return err
}

// check searches for a linearization of each group. Its errors show times in nanoseconds.
func (w *items) check() (err error) {
	for _, g := range w.groups {
		h := linear.NewHistory(make([]linear.Group, 1))
		h.Sharded = w.load.sharded
		for _, r := range slices.Concat(g.requests, w.flushes) {
			op := inFirstGroup(r.op)
			switch r.outcome {
			case answered:
				h.AddAt(h.NewClient(), op, int64(r.call), int64(r.back), r.got)
			case refused:
			case abandoned:
				h.AddAt(h.NewClient(), op, int64(r.call), int64(r.back), linear.Answer{Unknown: true})
			default:
				h.AddLost(h.NewClient(), op, int64(r.call))
			}
		}
		if violation := h.Check(); violation != nil {
			err = errors.Join(err, fmt.Errorf("the keys of group %d, shown as group 0: %w", g.number, violation))
		}
	}
	return err
}

func inFirstGroup(op linear.Op) linear.Op {
	op.Group = 0
	if op.Parts != nil {
		var parts []linear.Op
		for _, part := range *op.Parts {
			parts = append(parts, inFirstGroup(part))
		}
		op.Parts = &parts
	}
	return op
}
