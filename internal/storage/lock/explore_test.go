package lock

import (
	"fmt"
	"slices"
	"testing"

	"weensydb/internal/testutil"
)

// The explorations: three clients, the owner who asks Next, and time that goes on,
// in every order. States that differ only in which client is which, or in absolute
// numbers, are one; so there is an end to them.

const (
	explorers = 3
	lease     = 10 // ms
)

// A variant is how the Table is used. The broken ones do one thing wrongly each.
type variant struct {
	decide func(*Table, *Request, int64) Decision
	next   func(*Table, int64) (Decision, bool)
	apply  func(*Table, *Decision, uint64, int64)
	leave  func(*Table, *Waiter)
}

var sound = variant{(*Table).Decide, (*Table).Next, (*Table).Apply, (*Table).Leave}

// A move is what happens next.
type move byte

// A scene is a Table, its clients, and what follows from its answers alone.
type scene interface {
	play(move) bool  // reports whether the move was possible
	inspect()        // checks what has to hold between moves
	state() string   // all that makes a difference to what can follow
	broken() string  // the first invariant that did not hold, or ""
	say(move) string // for people
}

// stage is what scenes have in common.
type stage struct {
	variant
	table    *Table
	now      int64
	position uint64
	queue    []int // the clients that wait, in the order of their arrival
	log      []Change
	fault    string
}

func (s *stage) broken() string { return s.fault }

func (s *stage) check(ok bool, invariant string) {
	if !ok && s.fault == "" {
		s.fault = invariant
	}
}

// tick lets time go on until something is due.
func (s *stage) tick() bool {
	due := s.table.Due()
	if due <= s.now || due > s.now+keepAnswers {
		return false
	}
	s.now = due
	return true
}

// settled reports whether Next has nothing to say, and checks that it will not
// before its time.
func (s *stage) settled() bool {
	if _, ok := s.next(s.table, s.now); ok {
		return false
	}
	_, early := s.next(s.table, s.table.Due()-1)
	s.check(!early, "L5: no lease ends early")
	return true
}

// commit logs and applies a decision, and returns for whom it is: client n, or the
// one who waited for it.
func (s *stage) commit(d *Decision, n int) int {
	if d.Effect.Kind != 0 {
		s.position++
		s.log = append(s.log, Change{s.position, d.Effect})
	}
	s.apply(s.table, d, s.position, s.now)
	if d.Waiter != nil {
		n = d.Waiter.Handle.(int)
	}
	return n
}

// patient checks that one who is told to wait no longer has waited for long enough.
func (s *stage) patient(d *Decision) {
	s.check(d.Waiter.due <= s.now, "L7: who waits, waits for a holder or for one who came before")
}

// dequeue takes a client out of the queue.
func (s *stage) dequeue(n int) {
	s.queue = slices.DeleteFunc(s.queue, func(i int) bool { return i == n })
}

// replayed checks that the log leads to the same state.
func (s *stage) replayed() {
	t := replayAll(s.table.options, s.log)
	s.check(fmt.Sprint(history(t)) == fmt.Sprint(history(s.table)), "L8: the log gives the state again")
}

// replayAll returns the Table that the changes lead to.
func replayAll(o Options, changes []Change) *Table {
	t := New(o)
	for i := range changes {
		t.Replay(&changes[i].Effect, changes[i].Position)
	}
	return t
}

// history is the State in order.
func history(t *Table) []Change {
	changes := t.State()
	slices.SortFunc(changes, Change.Compare)
	return changes
}

// rank says which of all that is due comes when, and whether a lease that began now
// would end with it. Nothing else makes a difference.
func (s *stage) rank(due int64) string {
	dues := []int64{s.now}
	for _, x := range s.table.dues {
		dues = append(dues, max(s.now, x.when().due))
	}
	for _, w := range s.table.patience {
		dues = append(dues, max(s.now, w.due))
	}
	slices.Sort(dues)
	return fmt.Sprint(slices.Index(slices.Compact(dues), max(s.now, due)), due == s.now+lease+1)
}

// turn says as which of those that are ready w can go; 0: not.
func (s *stage) turn(w *Waiter) (n int) {
	for e := s.table.ready.Front(); e != nil; e = e.Next() {
		if n++; e.Value == w {
			return n
		}
	}
	return 0
}

// explore plays all orders of up to depth moves. It returns how many states there
// are and how far away the last is, or the first path to one that breaks an
// invariant.
func explore(start func() scene, moves move, depth int) (states, far int, path []string, fault string) {
	seen := map[string]bool{}
	layer := [][]move{nil}
	for ; far < depth; far++ {
		var deeper [][]move
		for _, path := range layer {
			s := after(start, path)
			for m := range moves {
				if !s.play(m) {
					continue
				}
				full := append(slices.Clone(path), m)
				if state := s.state(); !seen[state] {
					s.inspect()
					seen[state] = true
					deeper = append(deeper, full)
				}
				if s.broken() != "" {
					return len(seen), far, spell(s, full), s.broken()
				}
				s = after(start, path)
			}
		}
		if layer = deeper; len(layer) == 0 {
			break
		}
	}
	return len(seen), far, nil, ""
}

// after returns the scene after the moves of path.
func after(start func() scene, path []move) scene {
	s := start()
	for _, m := range path {
		s.play(m)
	}
	return s
}

func spell(s scene, path []move) (words []string) {
	for _, m := range path {
		words = append(words, s.say(m))
	}
	return words
}

func TestExplore(t *testing.T) {
	depth := 80 // more than it takes to see them all
	if testutil.Quick() {
		depth = 8
	}
	for _, c := range []struct {
		name  string
		start func() scene
		moves move
	}{
		{"locks", func() scene { return newLocks(sound) }, lockMoves},
		{"mailbox", func() scene { return newMailbox(sound) }, mailMoves},
	} {
		t.Run(c.name, func(t *testing.T) {
			states, far, path, fault := explore(c.start, c.moves, depth)
			t.Logf("%d states, within %d moves", states, far)
			if fault != "" {
				t.Fatalf("%s, after %q", fault, path)
			}
			if far == 80 {
				t.Error("there are more")
			}
		})
	}
}
