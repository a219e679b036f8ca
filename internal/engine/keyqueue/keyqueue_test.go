package keyqueue

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

// A rig executes requests as the engine does, one at a time.
type rig struct {
	*Queues
	woken      chan *store.Request
	timedOut   chan string
	cancels    map[string]func()
	prepared   []string
	executions int
	onWake     func() // runs once, within the next wake-up
}

func newRig(t *testing.T) *rig {
	arena := store.NewArena(16<<20, 1<<10)
	t.Cleanup(arena.Close)
	table := store.New(store.Options{Log: store.NewCounter(0), Arena: arena, MaxItemSize: 1 << 10, Mailboxes: new(lock.Options)})
	return &rig{
		Queues: New(table, time.Second), cancels: map[string]func(){},
		woken: make(chan *store.Request, 1000), timedOut: make(chan string, 1000),
	}
}

func (r *rig) prepare(name string, keys ...string) {
	tx := &store.Transaction{Name: name, Outcomes: make([]store.Outcome, len(keys))}
	for _, key := range keys {
		tx.Requests = append(tx.Requests, store.Request{Op: store.Set, Key: []byte(key)})
	}
	r.execute(&store.Request{Op: store.Transact, Tx: tx})
}

func (r *rig) execute(req *store.Request) {
	r.executions++
	res := store.Result{Outcome: store.Outcome{Status: store.Held}}
	if req.GiveUp != 0 || !r.Defers(req.Tx) {
		r.table.Execute(req, 1, &res)
	}
	if res.Status != store.Held {
		r.prepared = append(r.prepared, req.Tx.Name)
		r.Done(req)
		return
	}
	if req.GiveUp == 0 {
		req.GiveUp = int64(r.executions)
	}
	r.cancels[req.Tx.Name] = r.Wait(req, res.Holder, time.Minute, func(timedOut bool) {
		if timedOut {
			r.timedOut <- req.Tx.Name
		} else {
			r.woken <- req
		}
		if f := r.onWake; f != nil {
			r.onWake = nil
			f()
		}
	})
}

func (r *rig) commit(name string) {
	r.table.Execute(&store.Request{Op: store.Commit, Key: []byte(name)}, 1, new(store.Result))
}

func (r *rig) run() {
	for len(r.woken) > 0 {
		r.execute(<-r.woken)
	}
}

// finish commits everything, and checks the order and that no state is left.
func (r *rig) finish(t *testing.T, want ...string) {
	t.Helper()
	for i := 0; i < len(r.prepared); i++ {
		r.commit(r.prepared[i])
		r.run()
	}
	if !slices.Equal(r.prepared, want) {
		t.Errorf("prepared %q, want %q", r.prepared, want)
	}
	if len(r.queues)+len(r.turns) > 0 {
		t.Errorf("%d queues and %d turns are left", len(r.queues), len(r.turns))
	}
}

func TestOrderAndCost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		var names []string
		for i := range 1000 {
			names = append(names, fmt.Sprint("t", i))
			r.prepare(names[i], "k")
		}
		if r.finish(t, names...); r.executions > 3*len(names) {
			t.Errorf("%d executions for %d transactions", r.executions, len(names))
		}
	})
}

// Each case starts with a holding k, and b and c waiting for it.
func TestHandOff(t *testing.T) {
	for name, test := range map[string]func(*testing.T, *rig){
		"a newcomer does not overtake": func(t *testing.T, r *rig) {
			r.commit("a")
			r.prepare("d", "other", "k")
			r.finish(t, "a", "b", "c", "d")
		},
		"a repeated prepare does not wait for itself": func(t *testing.T, r *rig) {
			r.commit("a")
			r.execute(<-r.woken)
			r.prepare("b", "k")
			r.finish(t, "a", "b", "b", "c")
		},
		"nor does one that is queued already": func(t *testing.T, r *rig) {
			r.prepare("b", "k")
			r.finish(t, "a", "b", "b", "c")
		},
		"a waiter leaves": func(t *testing.T, r *rig) {
			r.cancels["b"]()
			r.finish(t, "a", "c")
		},
		"a waiter leaves during its turn": func(t *testing.T, r *rig) {
			r.commit("a")
			<-r.woken
			r.cancels["b"]()
			r.finish(t, "a", "c")
		},
		"stalled waiters cost one timeout together": func(t *testing.T, r *rig) {
			r.prepare("d", "k")
			r.commit("a")
			synctest.Sleep(time.Second)
			<-r.woken
			<-r.woken
			r.finish(t, "a", "d")
		},
		"seniority carries over to the next key": func(t *testing.T, r *rig) {
			r.prepare("x", "other")
			r.prepare("d", "k", "other")
			r.prepare("e", "other")
			for _, name := range []string{"a", "b", "c"} {
				r.commit(name)
				r.run()
			}
			r.finish(t, "a", "x", "b", "c", "d", "e")
		},
		"a newcomer does not overtake a waiter that is changing queues": func(t *testing.T, r *rig) {
			r.prepare("x", "other")
			r.prepare("d", "k", "other")
			r.prepare("leaves", "k")
			for _, name := range []string{"a", "b"} {
				r.commit(name)
				r.run()
			}
			r.commit("c")
			r.onWake = func() { // d has passed on its turn, and does not wait for x yet
				r.commit("x")
				r.prepare("e", "other")
				<-r.woken
				r.cancels["leaves"]()
			}
			r.run()
			r.finish(t, "a", "x", "b", "c", "d", "e")
		},
		"a newcomer does not take a key that is free before the queue is told": func(t *testing.T, r *rig) {
			r.prepare("x", "other")
			holder := store.Result{}
			r.table.Execute(&store.Request{Op: store.Get, Key: []byte("other")}, 1, &holder)
			r.table.Await(&store.Wait{Ended: func(bool) { r.prepare("e", "other") }}, holder.Holder)
			r.prepare("d", "other")
			r.finish(t, "a", "x", "b", "d", "c", "e")
		},
		"a repeat of a decided transaction is answered at once": func(t *testing.T, r *rig) {
			r.commit("a")
			r.prepare("a", "k")
			r.finish(t, "a", "a", "b", "c")
		},
		"all time out": func(t *testing.T, r *rig) {
			time.Sleep(time.Minute)
			if synctest.Wait(); len(r.timedOut) != 2 || len(r.queues) != 0 {
				t.Errorf("%d timed out, and %d queues are left", len(r.timedOut), len(r.queues))
			}
			r.finish(t, "a")
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t)
				for _, name := range []string{"a", "b", "c"} {
					r.prepare(name, "k")
				}
				test(t, r)
			})
		})
	}
}
