//go:build linux

package cluster

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/linear"
)

// The search for a linearization is exponential in the number of unknown outcomes, so clients
// move on to new keys when a group has reached one of these limits.
const (
	maxUnknown  = 6
	maxRequests = 500
)

const groupKeys = 3

// A keyGroup is a few keys, and the history of the requests for them.
type keyGroup struct {
	items   *items
	number  int
	began   time.Time
	history *linear.History
	unknown atomic.Int64
	tokens  [groupKeys]atomic.Uint64 // that replies have shown last
}

// items is the workload of requests for items.
type items struct {
	sharded  bool
	values   atomic.Int64
	outcomes [invalid + 1]atomic.Int64

	mu      sync.Mutex // guards the rest
	groups  []*keyGroup
	current *keyGroup
}

// newGroup returns unused keys. The caller holds mu.
func (w *items) newGroup() *keyGroup {
	g := &keyGroup{items: w, number: len(w.groups), began: time.Now(), history: linear.NewHistory(make([]linear.Group, 1))}
	w.groups, g.history.Sharded = append(w.groups, g), w.sharded
	return g
}

// group returns the keys that all workers use now.
func (w *items) group() *keyGroup {
	w.mu.Lock()
	defer w.mu.Unlock()
	if g := w.current; g == nil || g.unknown.Load() >= maxUnknown || g.history.Len() >= maxRequests {
		w.current = w.newGroup()
	}
	return w.current
}

// private returns keys that no worker uses.
func (w *items) private() *keyGroup {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.newGroup()
}

func (g *keyGroup) get(key int) linear.Op {
	return linear.Op{Verb: linear.Get, Group: g.number, Key: key, ShowToken: true}
}

// set stores a number that nobody else writes or reaches by counting.
func (g *keyGroup) set(key int) linear.Op {
	return linear.Op{Verb: linear.Store, Group: g.number, Key: key, Value: fmt.Sprint(100_000_000_000 + 10_000*g.items.values.Add(1))}
}

func (g *keyGroup) compose(rng *rand.Rand) linear.Op {
	key := rng.IntN(groupKeys)
	op := g.set(key)
	switch n := rng.IntN(100); {
	case n < 40:
		return g.get(key)
	case n < 55:
		return linear.Op{Verb: linear.Count, Group: g.number, Key: key, Delta: 1 + rng.Uint64N(9)}
	case n < 62:
		return linear.Op{Verb: linear.Remove, Group: g.number, Key: key}
	case n < 70:
		op.Mode = linear.ModeAdd
	case n < 82:
		op.Token = g.tokens[key].Load()
	}
	return op
}

// record adds a request that began at the time call and has just ended.
func (g *keyGroup) record(op linear.Op, call int64, o outcome, got linear.Answer) {
	g.items.outcomes[o].Add(1)
	if op.Group = 0; op.Parts != nil { // the history knows only one group
		parts := slices.Clone(*op.Parts)
		for i := range parts {
			parts[i].Group = 0
		}
		op.Parts = &parts
	}
	switch writes := slices.ContainsFunc(op.Requests(), func(op linear.Op) bool { return op.Verb != linear.Get }); {
	case o == answered:
		g.history.Add(g.history.NewClient(), op, call, got)
		for op, got := range op.Replies(got) {
			if got.Token != 0 {
				g.tokens[op.Key].Store(got.Token)
			}
		}
	case o == unknown && writes:
		g.history.AddLost(g.history.NewClient(), op, call)
		g.unknown.Add(1)
	case o == abandoned && writes:
		g.history.AddAbandoned(g.history.NewClient(), op, call)
	}
}

// send pipelines requests. The function that it returns reads and records the replies, and
// reports whether all have come.
func (g *keyGroup) send(s *session, ops ...linear.Op) (receive func() (bool, error)) {
	var text strings.Builder
	for _, op := range ops {
		text.WriteString(op.Encode())
	}
	call := g.history.Now()
	if !s.send(text.String()) {
		return func() (bool, error) { return false, nil }
	}
	return func() (bool, error) {
		rest := answered
		for _, op := range ops {
			var got linear.Answer
			o := rest
			if rest == answered {
				var err error
				got, err = op.ReadAnswer(s.in)
				if o, rest = s.judge(err); o == invalid {
					return false, err
				}
			}
			if o == unknown && s.abandoned {
				o = abandoned
			}
			g.record(op, call, o, got)
		}
		return rest == answered, nil
	}
}

// overText is the step of a memcached client: a transaction, or a few pipelined requests.
func (w *items) overText(s *session) step {
	return func(rng *rand.Rand) (bool, error) {
		g := w.group()
		compose := func() linear.Op {
			op := g.compose(rng)
			if op.Verb != linear.Remove && rng.IntN(2) == 0 {
				op.Dialect = linear.Meta
			}
			return op
		}
		ops := []linear.Op{compose()}
		switch rng.IntN(6) {
		case 0:
			ops[0] = linear.ComposeTransaction(rng, compose)
		case 1:
			ops = append(ops, compose(), compose())
		}
		return g.send(s, ops...)()
	}
}

// complete repeats requests until all are answered. A write must be safe to record twice.
func (g *keyGroup) complete(s *session, ops ...linear.Op) (err error) {
	served := false
	if !testutil.Poll(func() bool { served, err = g.send(s, ops...)(); return served || err != nil }) {
		return fmt.Errorf("no node has answered %v in time", ops)
	}
	return err
}

// verify reads every key once more, and checks the histories. The workers must have stopped.
func (w *items) verify(s *session) (err error) {
	for _, g := range w.groups {
		if err := g.complete(s, g.get(0), g.get(1), g.get(2)); err != nil {
			return err
		}
		if bad := g.history.Check(); bad != nil {
			err = errors.Join(err, fmt.Errorf("group %d, begun at %s: %w", g.number, g.began.Format("15:04:05.000"), bad))
		}
	}
	return err
}
