package simulated

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/client"
)

// The mailboxes of a workflow. Its dead letters are in those with deadSuffix.
const (
	queueBox   = "queue"   // its workers wait, so a job that is ready too early is delivered too early
	backlogBox = "backlog" // it is long enough to be packed
	narrowBox  = "narrow"  // it may be nearly full
	laterBox   = "later"   // its delays outlast the run
	deadSuffix = ":dead"
)

const (
	maxAttempts = 5 // a snapshot has another encoding for counts above 3
	jobLease    = 2 * time.Second
	narrowRoom  = 4         // how many jobs fit into narrowBox beside its ballast
	decade      = 10 * year // outlasts every clock jump
	poison      = 1000      // failures

	jobPrefix, resultPrefix = "job", "result/"
	jobNameLength           = 12
)

// A workflow is the workload of jobs, with all that its clients have seen. They all use the Go client.
type workflow struct {
	load *load

	scripted bool // no clients run yet
	ballast  int  // how many messages of narrowBox only take up space

	producers atomic.Int64 // that have not stopped
	drained   atomic.Bool  // the workers stop

	mu     sync.Mutex // guards the rest, and the histories of the jobs
	jobs   []*job
	byName map[string]*job
}

// A job is a message. It takes effect in one transaction, which acknowledges it, increments its result and sends
// its follow-ups. A job without a mailbox is such a transaction of a producer.
type job struct {
	name      string // the body
	box       string
	delay     time.Duration
	failures  int           // of its first runs
	backoff   time.Duration // after a failure; with 0, the worker crashes instead
	followUps []*job
	parent    *job

	sends     []*try // one, unless it has a parent or no mailbox
	commits   []*try // of its transaction
	runs      int
	sightings []sighting
	backoffs  []backoff // that were acknowledged
}

// A try is a request that may have changed the database.
type try struct {
	span
	refused bool
}

func (j *job) resultKey() string { return resultPrefix + j.name }

// useWorkflow precedes the first machine.
func (w *world) useWorkflow() *workflow {
	w.load.workflow = &workflow{load: w.load, scripted: true, byName: map[string]*job{}}
	return w.load.workflow
}

func (f *workflow) update(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

// register names j and its follow-ups.
func (f *workflow) register(j *job) {
	f.update(func() {
		j.name = fmt.Sprintf("%s%0*d", jobPrefix, jobNameLength-len(jobPrefix), len(f.jobs))
		f.jobs = append(f.jobs, j)
		f.byName[j.name] = j
	})
	for _, next := range j.followUps {
		f.update(func() { next.parent = j })
		f.register(next)
	}
}

// randomJob returns one with up to depth generations of follow-ups.
func randomJob(rng *rand.Rand, box string, depth int) *job {
	j := &job{
		box:      box,
		delay:    pick(rng, 0, 0, 0, 300*time.Millisecond, 2*time.Second, 6*time.Second),
		failures: pick(rng, 0, 0, 0, 0, 0, 1, 2, maxAttempts-1, poison),
		backoff:  pick(rng, 0, 100*time.Millisecond, 100*time.Millisecond, time.Second, 3*time.Second),
	}
	if depth == 0 || j.failures == poison {
		return j
	}
	for range pick(rng, 0, 0, 1, 2, 3) {
		j.followUps = append(j.followUps, randomJob(rng, pick(rng, queueBox, queueBox, box), depth-1))
	}
	switch rng.IntN(8) {
	case 0:
		j.followUps = append(j.followUps, &job{box: laterBox, delay: decade})
	case 1:
		relayed := &job{box: narrowBox, followUps: []*job{{box: narrowBox}}}
		j.followUps = append(j.followUps, relayed, &job{box: narrowBox})
	}
	return j
}

// hire ends the scripted part of a run.
func (f *workflow) hire() {
	f.scripted = false
	for _, m := range f.load.machines {
		f.startClients(m, f.load.rng)
	}
}

// startClients starts a producer and four workers on a machine.
func (f *workflow) startClients(m *machine, rng *rand.Rand) {
	l := f.load
	producer := newGoUser(l, m, fork(rng))
	f.producers.Add(1)
	l.running.Go(func() {
		defer f.producers.Add(-1)
		defer producer.close()
		for ; m.life.Err() == nil && !l.stopping.Load(); l.rest(producer.rng) {
			f.report(m, "producer", producer, f.produce(producer))
		}
	})
	for _, box := range []string{queueBox, queueBox, backlogBox, narrowBox} {
		u := newGoUser(l, m, fork(rng))
		l.running.Go(func() {
			defer u.close()
			for m.life.Err() == nil && !f.drained.Load() {
				f.report(m, "worker of "+box, u, f.take(u, box, (*client.Mailbox).Take))
				if box != queueBox {
					l.rest(u.rng)
				}
			}
		})
	}
}

// report notes the result of a client's action, and pauses after an error.
func (f *workflow) report(m *machine, role string, u *goUser, err error) {
	if m.life.Err() != nil || f.drained.Load() {
		return
	}
	f.load.report(m.name+"/"+role, role, err)
	if err != nil {
		time.Sleep(upTo(u.rng, 200*time.Millisecond))
	}
}

func (f *workflow) produce(u *goUser) error {
	next := func() *job { return randomJob(u.rng, queueBox, pick(u.rng, 1, 1, 2)) }
	switch u.rng.IntN(4) {
	case 0:
		return f.peek(u, pick(u.rng, queueBox, queueBox, backlogBox))
	case 1:
		return f.sendAll(u, next(), next())
	}
	return f.send(u, next())
}

// send sends a new job without a transaction of its own.
func (f *workflow) send(u *goUser, j *job) error {
	t := f.begin()
	j.sends = []*try{t}
	f.register(j)
	err := u.call(func(ctx context.Context) error { return u.db.Mailbox(j.box).SendAfter(ctx, []byte(j.name), j.delay) })
	return f.end(t, err)
}

// sendAll sends new jobs in one transaction.
func (f *workflow) sendAll(u *goUser, jobs ...*job) error {
	batch := &job{followUps: jobs}
	f.register(batch)
	return f.commit(u, batch, nil)
}

func (f *workflow) begin() *try {
	now := f.load.now()
	return &try{span: span{now, now, never}}
}

// end records the result of t, and returns it.
func (f *workflow) end(t *try, err error) error {
	f.update(func() {
		t.refused = outcomeOf(err) == refused
		if err == nil {
			t.ack = f.load.now()
		}
	})
	return err
}

// commit lets j take effect. m is nil for a producer.
func (f *workflow) commit(u *goUser, j *job, m *client.Message) error {
	t := f.begin()
	f.update(func() { j.commits = append(j.commits, t) })
	err := u.call(func(ctx context.Context) error {
		return u.db.Update(ctx, []string{j.resultKey()}, func(tx *client.Tx) error { return j.perform(tx, m) })
	})
	if errors.Is(err, client.ErrFull) && f.ballast > 0 && j.narrowGrowth() > 0 {
		f.load.counts.add("transactions refused by a full mailbox", 1)
		err = failed(refused, err)
	}
	return f.end(t, err)
}

// perform is not idempotent, so only the acknowledgement prevents a second effect.
func (j *job) perform(tx *client.Tx, m *client.Message) error {
	if m != nil {
		tx.Ack(m)
	}
	result, _ := tx.Get(j.resultKey()) // a missing one counts as 0
	times, _ := strconv.Atoi(string(result.Value))
	err := tx.Set(j.resultKey(), fmt.Append(nil, times+1))
	for _, next := range j.followUps {
		err = errors.Join(err, tx.SendAfter(next.box, []byte(next.name), next.delay))
	}
	return err
}

// narrowGrowth returns how many jobs the transaction of j adds to narrowBox.
func (j *job) narrowGrowth() (n int) {
	for _, next := range j.followUps {
		if next.box == narrowBox {
			n++
		}
	}
	if j.box == narrowBox {
		n--
	}
	return n
}

// work runs the next job of a mailbox, if one is ready.
func (f *workflow) work(u *goUser, box string) error {
	return f.take(u, box, (*client.Mailbox).TryTake)
}

func (f *workflow) take(u *goUser, name string, how func(*client.Mailbox, context.Context) (*client.Message, error)) error {
	var m *client.Message
	call := cmp.Or(u.unansweredTake, f.load.now())
	err := u.call(func(ctx context.Context) (err error) {
		box := u.db.Mailbox(name)
		box.Lease, box.MaxAttempts = jobLease, maxAttempts
		m, err = how(box, ctx)
		if errors.Is(err, client.ErrUnknownOutcome) {
			u.unansweredTake = call
		} else if err == nil || errors.Is(err, client.ErrEmpty) {
			u.unansweredTake = 0
		}
		if errors.Is(err, client.ErrEmpty) || errors.Is(err, context.DeadlineExceeded) {
			return nil
		}
		return err
	})
	if m == nil {
		return err
	}
	j, err := f.see(name, m.Body, sighting{call: call, deliveries: m.Deliveries, taken: true})
	if err != nil {
		return err
	}
	return f.run(u, j, m)
}

func (f *workflow) run(u *goUser, j *job, m *client.Message) error {
	var runs int
	f.update(func() {
		j.runs++
		runs = j.runs
	})
	switch {
	case runs > maxAttempts:
		return fmt.Errorf("%s runs more often than MaxAttempts allows", j.name)
	case runs <= j.failures && j.backoff == 0:
		f.load.counts.add("crashes of workers", 1)
		u.restart()
		return nil
	case runs <= j.failures:
		return f.release(u, j, m)
	}
	if !f.scripted && !f.load.strict.Load() && u.rng.IntN(40) == 0 { // another worker may get the job meanwhile
		time.Sleep(jobLease + upTo(u.rng, f.load.round))
	}
	err := f.commit(u, j, m)
	if outcomeOf(err) == refused && errors.Is(err, client.ErrFull) {
		return f.release(u, j, m)
	}
	return err
}

func (f *workflow) release(u *goUser, j *job, m *client.Message) error {
	b := backoff{call: f.load.now(), length: j.backoff, deliveries: m.Deliveries}
	err := u.call(func(ctx context.Context) error { return m.ReleaseAfter(ctx, j.backoff) })
	if err == nil {
		f.update(func() { j.backoffs = append(j.backoffs, b) })
	}
	return err
}

// peek looks at the oldest jobs of a mailbox.
func (f *workflow) peek(u *goUser, box string) (violation error) {
	err := u.call(func(ctx context.Context) error {
		call, seen := f.load.now(), 0
		for m, err := range u.db.Mailbox(box).Peek(ctx) {
			if err != nil {
				return err
			}
			s := sighting{call: call, deliveries: m.Deliveries, ready: m.State == client.MessageReady, left: m.Delay}
			_, violation = f.see(box, m.Body, s)
			if seen++; seen == 8 || violation != nil {
				break
			}
			call = f.load.now()
		}
		return nil
	})
	if violation != nil {
		return violation
	}
	return err
}

// fillBacklog sends more jobs than a mailbox holds unpacked.
func (f *workflow) fillBacklog(u *goUser) {
	for range 4 {
		var batch []*job
		for range 40 {
			batch = append(batch, &job{box: backlogBox})
		}
		batch[u.rng.IntN(len(batch))] = randomJob(u.rng, backlogBox, 1)
		f.load.report("operator", "backlog", f.sendAll(u, batch...))
	}
}

// fillUp calls add with ever smaller sizes, until even one byte fails with the error full.
func (f *workflow) fillUp(full error, add func(body []byte) error) {
	for size := 256 << 10; size > 0; {
		if err := add(fmt.Appendf(nil, "%*s", size, "")); errors.Is(err, full) {
			size /= 2
		} else {
			must(f.load.t, err)
		}
	}
}

// narrow fills narrowBox with delayed ballast, which leaves room for exactly narrowRoom jobs.
func (f *workflow) narrow(u *goUser) {
	t, ctx := f.load.t, f.load.life
	must(t, u.open())
	box := u.db.Mailbox(narrowBox)
	must(t, box.Send(ctx, make([]byte, narrowRoom*jobNameLength)))
	f.fillUp(client.ErrFull, func(body []byte) error { return box.SendAfter(ctx, body, decade) })
	_, err := box.TryReceive(ctx)
	must(t, err)
	boxes, err := u.db.Mailboxes(ctx, narrowBox)
	must(t, err)
	f.ballast = boxes[0].Messages
}
