package simulated

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"weensydb/client"
)

// A sighting is a reply that has shown a job.
type sighting struct {
	call, reply time.Duration
	deliveries  int
	taken       bool          // this reply is one of the deliveries
	ready       bool          // it waits for a further one
	left        time.Duration // of its delay
}

// A backoff is a delay that follows so many deliveries.
type backoff struct {
	call, length time.Duration
	deliveries   int
}

// see records a reply that has just arrived, and checks it against the earlier ones.
func (f *workflow) see(box string, body []byte, s sighting) (*job, error) {
	s.reply = f.load.now()
	f.mu.Lock()
	defer f.mu.Unlock()
	j := f.byName[string(body)]
	if j == nil || j.box != box {
		return nil, fmt.Errorf("%q was never sent to %s", body, box)
	}
	for _, before := range j.sightings {
		ordered := before.reply < s.call
		repeated := s.taken && s.deliveries == before.deliveries && (ordered || before.taken)
		if repeated || ordered && s.deliveries < before.deliveries {
			return nil, fmt.Errorf("the count of %s has lost a delivery: %+v, and then %+v", j.name, before, s)
		}
	}
	length := j.backoff
	if s.deliveries == 0 {
		length = j.delay
	} else if s.deliveries > maxAttempts { // The client delays it by its lease if the move to the dead letters fails.
		length = max(length, jobLease)
	}
	if s.left > length {
		return nil, fmt.Errorf("%s has more than the length of its delay left: %v of %v", j.name, s.left, length)
	}
	j.sightings = append(j.sightings, s)
	return j, nil
}

// origins returns the requests that may have sent j.
func (j *job) origins() []*try {
	if j.parent != nil {
		return j.parent.commits
	}
	return j.sends
}

// checkDelays wants no job to be ready before its delay has passed by some clock.
func (f *workflow) checkDelays(j *job) error {
	delays := slices.Clone(j.backoffs)
	if i := slices.IndexFunc(j.origins(), func(t *try) bool { return !t.refused }); i >= 0 {
		delays = append(delays, backoff{call: j.origins()[i].call, length: j.delay})
	}
	clocks := &f.load.clocks
	for _, d := range delays {
		for _, s := range j.sightings {
			hasEnded := s.deliveries > d.deliveries || s.deliveries == d.deliveries && s.ready
			if !hasEnded || d.length == 0 {
				continue
			}
			if passed := clocks.highestInDatabase(d.call, s.reply) - clocks.lowest(d.call, s.reply); passed < d.length {
				return fmt.Errorf("%s comes early, after %v at most: %+v, and then %+v", j.name, passed, d, s)
			}
			f.load.counts.add("sightings after a delay", 1)
		}
	}
	return nil
}

// explain returns an error unless the entries of a backup have exactly the jobs of a moment.
func (f *workflow) explain(m *moment, got map[string]entry) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	narrow := 0
	for _, j := range f.jobs {
		if err := j.explain(m, got); err != nil {
			return fmt.Errorf("%s %w\n%s", j.name, err, j.history())
		}
		if got[j.name].value == narrowBox {
			narrow++
		}
	}
	if f.ballast > 0 && narrow > narrowRoom {
		return fmt.Errorf("a mailbox is over its limit: it has %d jobs, and room for %d", narrow, narrowRoom)
	}
	return nil
}

func (j *job) explain(m *moment, got map[string]entry) error {
	message, queued := got[j.name]
	result, done := got[j.resultKey()]
	dead := message.value == j.box+deadSuffix
	mayBeDone, mustBeDone := m.allows(j.commits)
	switch {
	case done && result.value != "1":
		return fmt.Errorf("has taken effect %s times", result.value)
	case done && queued:
		return fmt.Errorf("has taken effect, but is still in %s", message.value)
	case done && !mayBeDone:
		return errors.New("has taken effect without a commit")
	case !done && mustBeDone:
		return errors.New("has lost its result")
	case j.box == "":
		return nil
	case queued && !dead && message.value != j.box:
		return fmt.Errorf("is in %s", message.value)
	case queued && j.delay == decade && message.flags != delayedFlag:
		return errors.New("comes early: it has lost its delay")
	case dead && slices.ContainsFunc(j.sightings, func(s sighting) bool { return s.call > m.end }):
		return errors.New("is in the dead letters too soon")
	}
	mayExist, mustExist := m.allows(j.origins())
	if j.parent != nil {
		_, mustExist = got[j.parent.resultKey()]
		mayExist = mustExist
	}
	switch exists := queued || done; {
	case exists && !mayExist:
		return errors.New("exists, although it has not been sent")
	case !exists && mustExist:
		return errors.New("is lost")
	}
	return nil
}

// allows reports whether a moment may include one of some requests, and whether it must.
func (m *moment) allows(tries []*try) (may, must bool) {
	for _, t := range tries {
		may = may || !t.refused && !m.excludes(t.span)
		must = must || m.includes(t.span)
	}
	return may, must
}

func (j *job) history() string {
	describe := func(tries []*try) (all []try) {
		for _, t := range tries {
			all = append(all, *t)
		}
		return all
	}
	return fmt.Sprintf("to %q with a delay of %v, sent %v, committed %v, seen %+v",
		j.box, j.delay, describe(j.origins()), describe(j.commits), j.sightings)
}

// backUp takes a backup, and checks the jobs in it.
func (f *workflow) backUp(u *textUser) (map[string]entry, error) {
	call := f.load.now()
	backup, err := u.backUp()
	if err != nil {
		return nil, err
	}
	m := moment{includes: func(s span) bool { return s.ack < call }, end: f.load.now()}
	got, err := readEntries(backup)
	if err != nil {
		return nil, err
	}
	return got, f.explain(&m, got)
}

// checkDrained returns an error if a job has yet to take effect or to reach the dead letters.
func (f *workflow) checkDrained(u *goUser) error {
	if n := f.producers.Load(); n > 0 {
		return fmt.Errorf("%d producers are left", n)
	}
	var boxes []client.MailboxInfo
	err := u.call(func(ctx context.Context) (err error) {
		boxes, err = u.db.Mailboxes(ctx, "")
		return err
	})
	lasting := map[string]int{queueBox: 0, backlogBox: 0, narrowBox: f.ballast}
	for _, b := range boxes {
		if left, hasWorkers := lasting[b.Name]; hasWorkers && b.Messages > left {
			return fmt.Errorf("a mailbox is %+v", b)
		}
	}
	return err
}

// finish lets the workers of a healthy cluster empty the mailboxes, and accounts for every job.
func (f *workflow) finish() {
	l := f.load
	l.stopping.Store(true)
	l.startBurst(recoveryLimit)
	if f.scripted {
		f.hire()
	}
	u := newGoUser(l, pick(l.rng, l.machines...), fork(l.rng))
	defer u.close()
	l.await("the jobs do not end", func() error { return f.checkDrained(u) })
	f.drained.Store(true)
	l.startBurst(0)

	auditor := newTextUser(l, pick(l.rng, l.machines...))
	defer auditor.close()
	got, err := f.backUp(auditor)
	must(l.t, err)
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, j := range f.jobs {
		must(l.t, f.checkDelays(j))
		_, done := got[j.resultKey()]
		dead := strings.HasSuffix(got[j.name].value, deadSuffix)
		switch {
		case l.strict.Load() && j.box != "" && j.runs != j.plannedRuns(done || dead):
			l.t.Errorf("%s has run %d times without a fault\n%s", j.name, j.runs, j.history())
		case done:
			l.counts.add("jobs that took effect", 1)
		case dead:
			l.counts.add("dead letters", 1)
		}
	}
}

// plannedRuns returns how often j runs without faults.
func (j *job) plannedRuns(ended bool) int {
	if !ended {
		return 0
	}
	return min(j.failures+1, maxAttempts)
}
