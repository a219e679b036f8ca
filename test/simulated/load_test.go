package simulated

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/testutil/linear"
)

// A load is the clients of all machines, with their histories.
type load struct {
	*world
	sharded bool

	items    items
	bank     bank
	locks    locks
	mail     mail
	prefixes prefixes
	flood    flood
	actions  []action
	workflow *workflow // if set, it replaces the usual clients

	watchers []*watcher   // of the main goroutine
	working  atomic.Int64 // workers
	numbers  atomic.Int64
	burst    atomic.Pointer[burst]
	addrs    atomic.Pointer[[]string] // of the machines

	stopping  atomic.Bool
	strict    atomic.Bool // the cluster is healthy, so no request may fail
	recovered atomic.Bool // a recovery has begun, which gives a cluster a new identity
}

// An action is a few requests of one workload. It stops at the first error.
type action struct {
	name   string
	weight int
	do     func(u user, rng *rand.Rand) error
}

var protocols = []string{"text", "rpc", "go"}

func newLoad(w *world) *load {
	l := &load{world: w}
	l.burst.Store(&burst{next: make(chan struct{})})
	l.items.load, l.bank.load, l.locks.load, l.mail.load, l.prefixes.load = l, l, l, l, l
	l.flood.load = l
	l.actions = []action{
		{"items", 20, l.items.use},
		{"payment", 5, l.bank.transfer},
		{"audit", 3, l.bank.audit},
		{"lock", 2, l.locks.use},
		{"mail", 2, l.mail.use},
		{"delete_prefix", 1, l.prefixes.use},
	}
	return l
}

func (l *load) context() (context.Context, context.CancelFunc) {
	return context.WithTimeout(l.life, patience)
}

func (l *load) unique(prefix string) string { return fmt.Sprint(prefix, l.numbers.Add(1)) }

func (l *load) newUser(protocol string, m *machine, rng *rand.Rand) user {
	switch protocol {
	case "rpc":
		return newRPCUser(l, m, rng)
	case "go":
		return newGoUser(l, m, rng)
	}
	return newTextUser(l, m)
}

// report notes the result of an action. Only a fault excuses an error.
func (l *load) report(who, what string, err error) {
	o := outcomeOf(err)
	l.counts.add(fmt.Sprintf("%s: %s", what, o), 1)
	l.noteResult(who, what, err)
	if o == invalid || err != nil && l.strict.Load() {
		l.t.Errorf("at %.6f, %s: %s: %v", l.now().Seconds(), who, what, err)
	}
}

func (l *load) backUp(u *textUser) error {
	if l.workflow != nil {
		_, err := l.workflow.backUp(u)
		return err
	}
	return l.bank.backUp(u)
}

func (l *load) flush(u *textUser) error {
	if l.archive != nil {
		return l.archive.journal.flush(u)
	}
	return l.items.flush(u)
}

func (l *load) startClients(m *machine, rng *rand.Rand) {
	if l.archive != nil {
		l.archive.journal.startWriters(m, rng)
	} else if l.workflow == nil {
		l.startWorkers(m, rng)
	}
	if l.workflow != nil && !l.workflow.scripted {
		l.workflow.startClients(m, rng)
	}
	if l.evict != "" {
		l.flood.start(m, fork(rng))
	}
}

// startWorkers starts one for each protocol on a machine, and a watcher.
func (l *load) startWorkers(m *machine, rng *rand.Rand) {
	for _, protocol := range protocols {
		rng := fork(rng)
		u := l.newUser(protocol, m, rng)
		l.working.Add(1)
		l.running.Go(func() {
			defer l.working.Add(-1)
			defer u.close()
			l.work(m.life, m.name+"/"+protocol, u, rng)
		})
	}
	l.startWatcher(m, fork(rng))
}

// maxDeadConns is how many connections a client may have whose loss it notices only when it uses them.
const maxDeadConns = 2

// work performs random actions. When the load stops, it goes on until one more request has been served.
func (l *load) work(ctx context.Context, name string, u user, rng *rand.Rand) {
	for lateFailures := 0; ctx.Err() == nil; l.rest(rng) {
		a, last := l.pickAction(rng), l.stopping.Load()
		if last {
			a = l.actions[0]
		}
		err := a.do(u, rng)
		l.report(name, a.name, err)
		switch {
		case err == nil && last:
			return
		case last && lateFailures == maxDeadConns:
			l.t.Errorf("at %.6f, %s keeps failing in a healthy cluster: %v", l.now().Seconds(), name, err)
			return
		case last:
			lateFailures++
		case err != nil:
			time.Sleep(upTo(rng, 100*time.Millisecond))
		}
	}
}

// A burst is a time in which the workers hardly pause. Bursts surround the faults, so that many
// requests are in flight when it matters, and a run still takes little CPU time.
type burst struct {
	end  time.Time
	next chan struct{} // closed when the next burst begins
}

func (l *load) startBurst(length time.Duration) {
	before := l.burst.Swap(&burst{end: time.Now().Add(length), next: make(chan struct{})})
	close(before.next)
}

func (l *load) rest(rng *rand.Rand) {
	if b := l.burst.Load(); time.Now().After(b.end) {
		pause := 1500 * time.Millisecond
		if l.sharded { // it has more workers
			pause *= 2
		}
		select {
		case <-b.next:
		case <-time.After(upTo(rng, pause)):
		}
	}
	time.Sleep(upTo(rng, 2*l.round))
}

func (l *load) pickAction(rng *rand.Rand) action {
	total := 0
	for _, a := range l.actions {
		total += a.weight
	}
	n, i := rng.IntN(total), 0
	for ; n >= l.actions[i].weight; i++ {
		n -= l.actions[i].weight
	}
	return l.actions[i]
}

// writeBulk makes the logs grow beyond the space that they have reserved.
func (l *load) writeBulk(m *machine) {
	l.inBackground(func() {
		u := newTextUser(l, m)
		defer u.close()
		l.report("operator", "bulk", u.storeBulk())
	})
}

// finish checks a healthy cluster. First the clients that have lived through the faults must be served
// again. Then new clients of each protocol use every machine, and every feature, and no request may fail.
func (l *load) finish() {
	l.stopping.Store(true)
	l.startBurst(recoveryLimit)
	l.await("not every client is served", func() error {
		if n := l.working.Load(); n > 0 {
			return fmt.Errorf("%d are left", n)
		}
		return nil
	})

	l.note("world", "no request may fail from now on")
	l.strict.Store(true)
	var sweeps sync.WaitGroup
	for _, protocol := range protocols {
		chosen := pick(l.rng, l.machines...)
		for _, m := range l.machines {
			rng := fork(l.rng)
			u, actions := l.newUser(protocol, m, rng), l.actions[:1]
			if m == chosen {
				actions = l.actions
			}
			sweeps.Go(func() {
				defer u.close()
				for _, a := range actions {
					l.report(m.name+"/"+protocol, a.name, a.do(u, rng))
				}
			})
		}
	}
	sweeps.Wait()

	u := newTextUser(l, pick(l.rng, l.machines...))
	defer u.close()
	l.report("auditor", "items", l.items.readAll(u))
	l.report("auditor", "flood", wantMisses(u, l.flood.missing))
	l.report("auditor", "mail", l.mail.drain(u))
	l.report("auditor", "backup", l.bank.backUp(u))
	if held, err := u.ask("prepared\r\n", "END"); len(held) != 1 {
		l.t.Errorf("prepared transactions are left: %q, %v", held, err)
	}
	l.checkWatchers(u)
}

// check judges the histories, after all clients have ended.
func (l *load) check() error { return errors.Join(l.items.check(), linear.CheckLocks(l.locks.events)) }
