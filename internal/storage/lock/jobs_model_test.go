package lock

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// A job is a message of the model.
type job struct {
	number, token, place uint64
	body                 string
	deliveries           uint64
	state                MessageState
	since, until         int64
	failed               uint64 // attempts
	leaseID              string
}

// A jobRun drives one mailbox and its model with random requests.
type jobRun struct {
	*testing.T
	*rand.Rand
	table    *Table
	jobs     []*job // by number
	wall     int64
	position uint64
	log      []Change

	snapshot *Snapshot // in progress, or nil
	saved    []Change
	want     string // the model when the snapshot began
}

var (
	jobBox     = []string{"jobs"}
	jobOptions = Options{MaxMessages: 1000, MaxBytes: 1 << 20}
)

// TestJobsModel covers delays, counts, IDs of leases, ages and packing, in memory, in the log, and in snapshots that are taken
// while the mailbox changes and loaded in any order.
func TestJobsModel(t *testing.T) {
	defer func(n int) { packAfter = n }(packAfter)
	seed := testutil.Seed(t)
	for round := range uint64(testutil.Pick(5, 60)) {
		r := &jobRun{T: t, Rand: rand.New(rand.NewPCG(seed, round)), table: New(jobOptions), wall: 1 << 40}
		packAfter = r.IntN(4)
		for step := range 400 {
			r.table.SetClock(r.wall, 0)
			r.step(step%200 < 100)
			r.compare("memory", r.table, r.describe())
			r.stepSnapshot()
		}
		r.compare("the log", replayAll(jobOptions, r.log), r.describe())
		r.compare("State", replayAll(jobOptions, history(r.table)), r.describe())
	}
}

func (r *jobRun) step(grows bool) {
	switch n := r.IntN(10); {
	case n == 0:
		r.passTime()
	case n < 3 || grows && n < 6:
		r.send()
	case n < 7 && len(r.jobs) > 0 && r.IntN(4) == 0:
		r.reserveAny()
	case n < 7:
		r.claim()
	case len(r.jobs) > 0:
		r.finish()
	}
}

// commit logs and applies the effects of d and of its notes.
func (r *jobRun) commit(d *Decision, notes ...Decision) {
	r.position++
	r.apply(d)
	for i := range notes {
		r.apply(&notes[i])
	}
}

func (r *jobRun) apply(d *Decision) {
	for r.snapshot != nil && r.snapshot.Blocks(&d.Effect) {
		r.snapshot.Save(&d.Effect)
	}
	e, _, err := ParseEffect(d.Effect.AppendTo(nil))
	testutil.Must(r, err)
	e.Time, d.Effect.Time = r.wall, r.wall
	r.log = append(r.log, Change{r.position, e})
	r.table.Apply(d, r.position, 0)
}

func (r *jobRun) run(request Request) Decision {
	request.Names = jobBox
	d := r.table.Decide(&request, 0)
	if d.Effect.Kind != 0 {
		r.commit(&d, r.table.AppendNotes(nil, &request, &d)...)
	}
	return d
}

func (r *jobRun) send() {
	length := []int{0, 9, 100, 700, maxPacked, maxPacked + 1}[r.IntN(6)]
	j := &job{body: strings.Repeat(string(rune('a'+r.IntN(26))), length), since: r.wall}
	request := Request{Op: Send, Body: []byte(j.body)}
	if r.IntN(5) == 0 {
		request.Op, request.TTL = SendAfter, 1+r.Int64N(30)
		j.state, j.until = Delayed, r.wall+request.TTL+1
	}
	j.number = r.run(request).Number
	j.place = j.number
	r.jobs = append(r.jobs, j)
}

// first returns the job in a state that has the lowest key, or nil.
func (r *jobRun) first(state MessageState, key func(*job) uint64) (found *job) {
	for _, j := range r.jobs {
		if j.state == state && (found == nil || key(j) < key(found)) {
			found = j
		}
	}
	return found
}

func (r *jobRun) claim() {
	j := r.first(Ready, func(j *job) uint64 { return j.place })
	request := Request{Op: Claim, TTL: 1000}
	if r.IntN(2) == 0 {
		request.Op, request.ID = Reserve, fmt.Sprint("id", r.position)
	}
	d := r.run(request)
	if j == nil {
		if d.Status != Busy {
			r.Fatalf("no job is ready, but the claim got %+v", d)
		}
		return
	}
	j.lease(d.Token, request.ID)
	r.checkLease(d, j)
	if d.Age != r.wall-j.since {
		r.Fatalf("the age is %d; want that of %+v at %d", d.Age, j, r.wall)
	}
}

func (j *job) lease(token uint64, id string) {
	j.state, j.token, j.leaseID = Leased, token, id
	j.deliveries++
}

func (r *jobRun) checkLease(d Decision, j *job) {
	counted := d.Deliveries == j.deliveries && d.Attempts == j.failed+1
	if d.Number != j.number || d.Token != j.token || !counted || string(d.Body) != j.body {
		r.Fatalf("got %d with token %d, delivery %d, attempt %d; want %+v", d.Number, d.Token, d.Deliveries, d.Attempts, j)
	}
}

// reserveAny repeats the request that has leased a job, or asks for a job by its number.
func (r *jobRun) reserveAny() {
	j := r.jobs[r.IntN(len(r.jobs))]
	if j.leaseID != "" {
		r.checkLease(r.run(Request{Op: Reserve, TTL: 1000, ID: j.leaseID}), j)
		return
	}
	id := fmt.Sprint("id", r.position)
	d := r.run(Request{Op: Reserve, TTL: 1000, ID: id, Number: j.number})
	switch j.state {
	case Leased:
		if d.Status != Busy {
			r.Fatalf("%+v is leased again: %+v", j, d)
		}
		return
	case Delayed:
		j.since = r.wall
	}
	j.lease(d.Token, id)
	r.checkLease(d, j)
	if d.Age != r.wall-j.since {
		r.Fatalf("the age is %d; want that of %+v at %d", d.Age, j, r.wall)
	}
}

// finish ends the oldest lease in some way, or discards any job.
func (r *jobRun) finish() {
	j, n := r.first(Leased, func(j *job) uint64 { return j.token }), r.IntN(6)
	if j == nil || n == 0 {
		j = r.jobs[r.IntN(len(r.jobs))]
		request := Request{Op: Discard, Number: j.number}
		if first, again := r.run(request), r.run(request); first.Status != OK || again.Status != Lost {
			r.Fatalf("%+v: status %d, and then %d", request, first.Status, again.Status)
		}
		r.jobs = slices.DeleteFunc(r.jobs, func(other *job) bool { return other == j })
		return
	}
	request := Request{Op: Lease, Number: j.number, Token: j.token}
	j.state, j.leaseID = Ready, ""
	if n < 3 {
		request.Op, request.TTL = Release, 1+r.Int64N(30)
		j.state, j.until = Delayed, r.wall+request.TTL+1
	}
	if r.IntN(2) == 0 {
		request.Op = Yield
	} else {
		j.failed++
	}
	if first, again := r.run(request), r.run(request); first.Status != OK || again.Status != Lost {
		r.Fatalf("%+v: status %d, and then %d", request, first.Status, again.Status)
	}
	if j.deliveries >= requeueAfter {
		j.place, j.since = r.position, r.wall
	}
}

func (r *jobRun) passTime() {
	r.wall += r.Int64N(20)
	r.table.SetClock(r.wall, 0)
	for {
		j := r.first(Delayed, func(j *job) uint64 { return uint64(j.until) })
		d, ok := r.table.Next(0)
		if due := j != nil && j.until <= r.wall; due != ok || ok && d.Effect.Number != j.number {
			r.Fatalf("at %d, Next returns %+v, %v; the next delay is that of %+v", r.wall, d.Effect, ok, j)
		}
		if !ok {
			return
		}
		r.commit(&d)
		j.state, j.place, j.since = Ready, r.position, j.until
	}
}

// stepSnapshot begins a snapshot, saves one of its objects, or loads it.
func (r *jobRun) stepSnapshot() {
	switch {
	case r.snapshot == nil:
		r.saved, r.want = nil, r.describe()
		r.snapshot = r.table.Snapshot(func(position uint64, e *Effect) { r.saved = append(r.saved, Change{position, *e}) })
	case !r.snapshot.Done():
		r.snapshot.visitMessage()
	default:
		hasNewKind := slices.ContainsFunc(r.saved, func(c Change) bool { return c.Effect.Kind == Enqueued })
		if r.snapshot.Extended() != hasNewKind {
			r.Fatalf("Extended is %v", !hasNewKind)
		}
		r.Shuffle(len(r.saved), func(i, j int) { r.saved[i], r.saved[j] = r.saved[j], r.saved[i] })
		loaded := New(jobOptions)
		restorer := loaded.Restorer()
		for i := range r.saved {
			restorer.Add(r.saved[i].Position, &r.saved[i].Effect)
		}
		restorer.Finish()
		r.compare("a snapshot", loaded, r.want)
		if count := strings.Count(r.want, "\n"); countSends(r.saved) != count {
			r.Fatalf("the snapshot has %d messages, not %d", countSends(r.saved), count)
		}
		r.snapshot = nil
	}
}

func countSends(changes []Change) (n int) {
	for _, c := range changes {
		if c.Effect.Kind == Sent || c.Effect.Kind == Enqueued {
			n++
		}
	}
	return n
}

func describeJob(j *job) string {
	switch j.state {
	case Delayed:
		return fmt.Sprintln(j.number, len(j.body), j.state, j.deliveries, j.failed, j.leaseID, "until", j.until)
	case Leased:
		return fmt.Sprintln(j.number, len(j.body), j.state, j.deliveries, j.failed, j.leaseID, "token", j.token, "since", j.since)
	}
	return fmt.Sprintln(j.number, len(j.body), j.state, j.deliveries, j.failed, j.leaseID, "place", j.place, "since", j.since)
}

func (r *jobRun) describe() (text string) {
	for _, j := range r.jobs {
		text += describeJob(j)
	}
	return text
}

// compare checks the messages of a Table, the next one to be delivered, and the counts.
func (r *jobRun) compare(what string, table *Table, want string) {
	var got string
	var listed Mailbox
	var next *message
	for m := table.nextMessage(jobBox[0], 0); m != nil; m = table.nextMessage(jobBox[0], m.number) {
		d := table.Decide(&Request{Op: Peek, Names: jobBox, Number: m.number - 1}, 0)
		_, leaseID, _ := strings.Cut(table.leaseIDs.keys.all[m.number], " ")
		failed := m.attempt() - 1
		got += describeJob(&job{d.Number, m.token, m.place, string(d.Body), d.Deliveries, d.State, m.at, m.at, failed, leaseID})
		listed.Retrying += int(min(failed, 1))
		if len(d.Body) > 0 && bytes.Count(d.Body, d.Body[:1]) != len(d.Body) {
			r.Fatalf("%s: message %d is %q", what, d.Number, d.Body)
		}
		listed.Messages++
		listed.Bytes += int64(len(d.Body))
		switch {
		case m.state == Leased:
			listed.Leased++
		case m.state == Delayed:
			listed.Delayed++
		case next == nil || m.place < next.place:
			next = m
		}
	}
	if got != want {
		r.Fatalf("%s has\n%s\nwant\n%s", what, got, want)
	}
	if d := table.Decide(&Request{Op: Receive, Names: jobBox}, 0); d.Number != cmp.Or(next, &message{}).number {
		r.Fatalf("%s: message %d is next in\n%s", what, d.Number, got)
	}
	b := append(table.MailboxesIn(Range{}), Mailbox{})[0]
	b.Name, b.Age, b.Percent = "", 0, 0
	stats := table.Stats()
	if listed.Memory = stats.MessageMemory; b != listed || stats.Messages != b.Messages || stats.Delayed != b.Delayed {
		r.Fatalf("%s lists %+v and %+v, want %+v", what, b, stats, listed)
	}
	if ids := &table.leaseIDs; len(ids.keys.all) != len(ids.numbers.all) || len(ids.keys.all) > b.Leased {
		r.Fatalf("%s has the IDs %v for %d leases", what, ids, b.Leased)
	}
	if b.Messages == 0 && table.Memory() != 0 {
		r.Fatalf("%s counts %d bytes for no message", what, table.Memory())
	}
}
