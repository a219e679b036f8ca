package simulated

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil"
)

// workflowFaults aim at shard 0, which has the mailboxes.
var workflowFaults = []fault{
	{"clock jump in shard 0", 10, func(w *world, m *machine, rng *rand.Rand) {
		clockJump.inject(w, cmp.Or(w.leader(w.shards[0]), m), rng)
	}},
	{"limping node", 6, func(w *world, m *machine, rng *rand.Rand) { w.injectLimp(m, pick(rng, limps...)) }},
	{"loss of all replies", 4, func(w *world, _ *machine, rng *rand.Rand) {
		for _, m := range w.machines {
			w.cluster.Net.Cut(m.Host, w.cluster.Net.Clients)
		}
		time.Sleep(upTo(rng, time.Second))
		w.cluster.Net.Clients.Reset(1)
	}},
}

// searchWorkflow is search for a scenario with jobs. The default seeds must reach some events.
func searchWorkflow(t *testing.T, few uint64, scenario func(f *workflow, seed uint64), events ...string) {
	testutil.SoakOnly(t)
	t.Parallel()
	var total counts
	for i := range seedCount(few) {
		seed := *firstSeed + i
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			runSeed(t, seed, &total, func(w *world) { scenario(w.useWorkflow(), seed) })
		})
	}
	t.Logf("events:%v", &total)
	for _, event := range events {
		if allDefaultSeeds() && total.byName[event] == 0 {
			t.Errorf("the default seeds have no %q", event)
		}
	}
}

// TestJobs runs a workflow under faults. Half of the seeds add a shard meanwhile, and a third have a nearly full mailbox.
func TestJobs(t *testing.T) {
	scenario := func(f *workflow, seed uint64) {
		w := f.load.world
		w.load.sharded = seed%4 >= 2
		f.found(seed%3 == 0)
		if w.load.sharded {
			w.enableShards()
			w.addShard(1)
		}
		w.disturb(3)
		w.awaitLastingHealth()
		f.backUpSoon()
		w.leadFromSnapshot()
		if w.load.sharded && w.chance(2) {
			w.awaitLastingHealth()
			w.removeShard(1)
		}
		w.disturb(3)
	}
	searchWorkflow(t, 4, scenario, "jobs that took effect", "dead letters", "crashes of workers", "sightings after a delay",
		"snapshots received", "backup: answered")
}

// found starts shard 0, fills its mailboxes, and then starts the clients.
func (f *workflow) found(narrow bool) {
	w := f.load.world
	w.maxSkew = pick(w.rng, time.Millisecond, time.Millisecond, 300*time.Millisecond)
	w.addShard(0)
	w.awaitHealth()
	u := newGoUser(w.load, w.machines[0], fork(w.rng))
	defer u.close()
	if narrow {
		f.narrow(u)
	}
	f.fillBacklog(u)
	f.hire()
}

// backUpSoon checks a backup that is taken while the clients hardly pause.
func (f *workflow) backUpSoon() {
	l := f.load
	l.startBurst(10 * l.round)
	time.Sleep(5 * l.round)
	u := newTextUser(l, pick(l.rng, l.machines...))
	defer u.close()
	l.report("operator", "backup", l.backUp(u))
}

// leadFromSnapshot rebuilds a follower of a healthy shard 0 from a new snapshot, and makes it the leader.
func (w *world) leadFromSnapshot() {
	u := newTextUser(w.load, w.awaitLeader())
	defer u.close()
	_, err := u.maintain("snapshot\r\n", "SNAPSHOT ")
	w.load.report("operator", "snapshot", err)
	m := w.follower()
	w.note(m.name, "*** FAULT: lost disk")
	w.loseDisk(m, nil)
	w.awaitHealth()
	w.lead(m)
}

// awaitLeader returns the leader of shard 0. There can be none even after a check of health, during a handover.
func (w *world) awaitLeader() (leader *machine) {
	w.await("shard 0 has no leader", func() error {
		if leader = w.leader(w.shards[0]); leader == nil {
			return errors.New("no node leads")
		}
		return nil
	})
	return leader
}

// follower returns one of shard 0.
func (w *world) follower() *machine {
	leader := w.awaitLeader()
	return pick(w.rng, slices.DeleteFunc(w.members(w.shards[0]), func(m *machine) bool { return m == leader })...)
}

// lead makes m the leader of its healthy shard.
func (w *world) lead(m *machine) {
	w.note("operator", "transfers the leadership to %s", m.name)
	w.await("the leadership cannot be transferred", func() error { // It is refused during another handover.
		_, err := m.Admin().Transfer(w.life, m.status().ID)
		return err
	})
	w.awaitHealth()
}

// A jobScript has one client, and fixed steps. Workers finish the jobs that it leaves.
type jobScript struct {
	*workflow
	*world
	user *goUser
}

// TestJobScripts has cases that the search reaches too seldom, or cannot judge as exactly.
func TestJobScripts(t *testing.T) {
	t.Parallel()
	for name, script := range map[string]struct {
		voters int
		steps  func(jobScript)
	}{
		"no faults":          {1, jobScript.runEveryKind},
		"full mailbox":       {1, jobScript.fillMailbox},
		"full memory":        {1, jobScript.fillMemory},
		"failover":           {3, jobScript.failOver},
		"rebuilt leader":     {3, jobScript.rebuildLeader},
		"corrected clock":    {3, jobScript.correctClock},
		"clock of followers": {3, jobScript.advanceFollowers},
	} {
		var events []string
		if name == "full mailbox" { // In the search, this event depends on the order of goroutines.
			events = append(events, "transactions refused by a full mailbox")
		}
		t.Run(name, func(t *testing.T) {
			searchWorkflow(t, 1, func(f *workflow, _ uint64) {
				w := f.load.world
				w.voters, w.maxSkew = script.voters, time.Millisecond
				w.cluster.LogLimit = 1 << 20 // a follower gets the jobs from the log, unless it is rebuilt
				// Only a step that was confirmed reaches the Table, and can be taken back there.
				w.cluster.TrustAnyClock = name == "corrected clock"
				w.addShard(0)
				w.awaitHealth()
				s := jobScript{f, w, newGoUser(w.load, w.machines[0], fork(w.rng))}
				defer s.user.close()
				script.steps(s)
			}, events...)
		})
	}
}

// awaitRuns works until j has run so many times.
func (s jobScript) awaitRuns(j *job, runs int) {
	s.await("a job is not delivered", func() error {
		must(s.t, s.work(s.user, j.box))
		if j.runs < runs {
			return fmt.Errorf("%s has run %d times", j.name, j.runs)
		}
		return nil
	})
}

// runEveryKind wants exact numbers of runs.
func (s jobScript) runEveryKind() {
	s.world.load.strict.Store(true)
	for _, failures := range []int{0, maxAttempts - 1, poison} {
		for _, backoff := range []time.Duration{0, time.Second} {
			followUps := []*job{{box: queueBox}, {box: queueBox, delay: time.Second}, {box: queueBox}}
			must(s.t, s.send(s.user, &job{box: queueBox, failures: failures, backoff: backoff, followUps: followUps}))
		}
	}
}

// sendPending leaves a fan-out, a delay, a backoff, a high count and a packed backlog.
func (s jobScript) sendPending() {
	const long = 20 * time.Second // outlasts a failover
	failing := &job{box: queueBox, failures: poison, backoff: time.Millisecond}
	must(s.t, s.send(s.user, failing))
	s.awaitRuns(failing, maxAttempts-1)
	waiting := &job{box: backlogBox, failures: 1, backoff: long}
	must(s.t, s.send(s.user, waiting))
	s.awaitRuns(waiting, 1)
	must(s.t, s.sendAll(s.user, &job{box: queueBox}, &job{box: queueBox, delay: long}, &job{box: queueBox}))
	s.fillBacklog(s.user)
}

func (s jobScript) failOver() {
	s.sendPending()
	s.leader(s.shards[0]).powerOff()
	s.awaitLeader()
}

func (s jobScript) rebuildLeader() {
	s.sendPending()
	s.leadFromSnapshot()
}

func (s jobScript) fillMailbox() {
	s.narrow(s.user)
	relayed := &job{box: narrowBox, followUps: []*job{{box: narrowBox}}}
	must(s.t, s.send(s.user, relayed))
	for range narrowRoom - 2 {
		must(s.t, s.send(s.user, &job{box: narrowBox}))
	}
	// Each of its sends would fit by itself.
	pair := &job{box: queueBox, backoff: time.Second, followUps: []*job{{box: narrowBox}, {box: queueBox}, {box: narrowBox}}}
	must(s.t, s.send(s.user, pair))
	s.awaitRuns(pair, 1)
	s.backUpSoon()
	must(s.t, s.send(s.user, &job{box: narrowBox}))
	s.awaitRuns(relayed, 1)
}

// fillMemory lets a poison job reach the dead letters in a full database.
func (s jobScript) fillMemory() {
	j := &job{box: queueBox, failures: poison, backoff: time.Millisecond}
	must(s.t, s.send(s.user, j))
	db, unique := s.user.db, s.world.load.unique
	s.fillUp(client.ErrNoMemory, func(body []byte) error { return db.Set(s.life, unique("filler"), body) })
	s.fillUp(client.ErrNoMemory, func(body []byte) error {
		return db.Update(s.life, nil, func(tx *client.Tx) error { return tx.Send(unique("filler"), body) })
	})
	s.awaitRuns(j, maxAttempts)
	s.await("the job stays in its mailbox", func() error {
		must(s.t, s.work(s.user, queueBox))
		return s.checkDrained(s.user)
	})
	_, err := db.DeletePrefix(s.life, "filler") // a waiting worker needs memory
	must(s.t, err)
}

// correctClock begins a backoff under a clock that is a year ahead. That is corrected once on the leader, and once
// by a failover.
func (s jobScript) correctClock() {
	const length, slack = 5 * time.Second, time.Second
	for _, correct := range []func(){s.correctClocks, func() { s.lead(s.follower()) }} {
		s.leader(s.shards[0]).setSkew(year)
		j := &job{box: queueBox, failures: 1, backoff: length}
		must(s.t, s.send(s.user, j))
		s.awaitRuns(j, 1)
		correct()
		s.user.restart()
		time.Sleep(length + slack)
		must(s.t, s.work(s.user, queueBox))
		if j.runs != 2 {
			s.t.Fatalf("a backoff of %v lasts for more than its length after the clock was corrected", length)
		}
	}
}

// advanceFollowers shows that no single clock ends a delay, but those of a quorum do.
func (s jobScript) advanceFollowers() {
	j := &job{box: queueBox, delay: time.Hour}
	must(s.t, s.send(s.user, j))
	ahead := s.follower()
	ahead.setSkew(2 * time.Hour)
	s.user.restart()
	s.user.config.Addr = ahead.Config.Memcache[0]
	time.Sleep(3 * time.Second)
	must(s.t, s.work(s.user, queueBox))
	if j.runs > 0 {
		s.t.Fatal("a job comes early, by the clock of a follower")
	}
	s.lead(ahead)
	must(s.t, s.work(s.user, queueBox))
	if j.runs > 0 {
		s.t.Fatal("a job comes early, by the clock of the leader alone")
	}
	s.follower().setSkew(2 * time.Hour)
	s.awaitRuns(j, 1)
}
