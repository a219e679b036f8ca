package simulated

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb/client"
)

// A rollout has workers that are stopped in good order and replaced again and again. They know the outcome of each of
// their runs, so the counts of every delivery must be exact.
type rollout struct {
	*world
	limit int // of attempts

	mu    sync.Mutex // guards the rest
	tasks map[string]*rolloutJob
}

type rolloutJob struct {
	faulty int // its first runs fail, or crash their worker

	deliveries, failures int // so far
	done                 bool
}

const (
	rolloutBox   = "rollout"
	rolloutLease = time.Minute // outlasts a fault, and the time that a client needs to notice it
)

// TestDeployments checks that only the runs that fail use up attempts, whatever happens to the replies.
func TestDeployments(t *testing.T) {
	scenario := func(f *workflow, seed uint64) {
		w := f.load.world
		w.voters, w.load.sharded = 3, seed%4 == 0
		w.addShard(0)
		w.awaitHealth()
		if w.load.sharded {
			w.enableShards()
			w.addShard(1)
		}
		r := &rollout{world: w, limit: []int{3, 1}[seed%2], tasks: map[string]*rolloutJob{}}
		r.run()
	}
	searchWorkflow(t, 4, scenario, "yields", "crashes of workers", "poison jobs", "stops with an unanswered take")
}

func (r *rollout) run() {
	working, endWork := context.WithCancel(r.life)
	var workers sync.WaitGroup
	defer workers.Wait()
	defer endWork()
	for range 6 {
		rng := fork(r.rng)
		workers.Go(func() {
			for working.Err() == nil {
				release, deploy := context.WithTimeout(working, upTo(rng, 6*time.Second))
				r.work(release, rng)
				deploy()
			}
		})
	}
	operator := r.connect(fork(r.rng))
	defer operator.Close()
	for _, fault := range r.faults() {
		r.produce(operator)
		time.Sleep(upTo(r.rng, time.Second))
		victim := r.awaitLeader()
		if r.chance(4) {
			victim = r.follower()
		}
		r.note(victim.name, "*** FAULT: %s", fault.name)
		fault.inject(r.world, victim, fork(r.rng))
		time.Sleep(upTo(r.rng, 12*time.Second))
		r.repair()
		r.awaitLastingHealth()
	}
	r.leadFromSnapshot()
	r.awaitEmpty(operator)
	r.checkDeadLetters(operator)
}

// faults returns some that lose replies, change the leader, or make a node silent or slow.
func (r *rollout) faults() []fault {
	names := []string{
		"SIGKILL", "SIGTERM", "power failure", "power failure at a disk operation", "partition from all nodes",
		"loss of its packets", "connection resets", "slow disk", "limping node", "loss of all replies",
	}
	all := slices.DeleteFunc(slices.Concat(faults, workflowFaults), func(f fault) bool { return !slices.Contains(names, f.name) })
	r.rng.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	crashAfterCommits := fault{name: "loss of all replies, and then of the leader", inject: func(w *world, _ *machine, _ *rand.Rand) {
		leader := w.awaitLeader()
		for _, m := range w.machines {
			w.cluster.Net.Cut(m.Host, w.cluster.Net.Clients)
		}
		time.Sleep(time.Second)
		leader.powerOff()
		w.cluster.Net.Clients.Reset(1)
	}}
	return append(all[:4], crashAfterCommits)
}

// connect waits until some node answers.
func (r *rollout) connect(rng *rand.Rand) *client.Client {
	for {
		addrs := slices.Clone(*r.load.addrs.Load())
		rng.Shuffle(len(addrs), func(i, j int) { addrs[i], addrs[j] = addrs[j], addrs[i] })
		db, err := client.Open(client.Config{Addr: strings.Join(addrs, ","), Conns: 1, Timeout: patience})
		if err == nil || r.life.Err() != nil {
			return db
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// produce sends jobs to a healthy cluster. Their delays spread them over the next fault.
func (r *rollout) produce(db *client.Client) {
	for range 30 {
		name := r.load.unique("task")
		r.mu.Lock()
		r.tasks[name] = &rolloutJob{faulty: pick(r.rng, 0, 0, 0, 0, 0, r.limit-1, poison)}
		r.mu.Unlock()
		must(r.t, db.Mailbox(rolloutBox).SendAfter(r.life, []byte(name), upTo(r.rng, pick(r.rng, time.Millisecond, time.Second, time.Second, 8*time.Second))))
	}
}

// work is the life of one worker. ctx ends when it is asked to stop.
func (r *rollout) work(ctx context.Context, rng *rand.Rand) {
	db := r.connect(rng)
	if db == nil {
		return
	}
	defer db.Close()
	box := db.Mailbox(rolloutBox)
	box.Lease, box.MaxAttempts = rolloutLease, r.limit
	for unanswered := false; r.life.Err() == nil; {
		take := func() (*client.Message, error) { return box.Take(ctx) }
		if ctx.Err() != nil && !unanswered {
			return
		} else if ctx.Err() != nil {
			r.counts.add("stops with an unanswered take", 1)
			take = func() (*client.Message, error) { return box.TryTake(r.life) }
		}
		m, err := take()
		if unanswered = errors.Is(err, client.ErrUnknownOutcome); err != nil {
			r.load.report("worker", "take", judgeClient(err))
			time.Sleep(50 * time.Millisecond)
		} else if crashed := r.runJob(ctx, m, rng); crashed {
			return
		}
	}
}

func (r *rollout) runJob(ctx context.Context, m *client.Message, rng *rand.Rand) (crashed bool) {
	j := r.receive(m)
	select {
	case <-ctx.Done():
		r.counts.add("yields", 1)
		delay := pick(rng, 0, 0, 0, rolloutLease) // The long one keeps yielded jobs until the snapshot.
		r.settle(func() error { return m.Yield(r.life, delay) })
		return false
	case <-time.After(upTo(rng, 600*time.Millisecond)):
	}
	r.mu.Lock()
	if j.done = j.failures >= j.faulty; !j.done {
		j.failures++
	}
	done := j.done
	r.mu.Unlock()
	switch {
	case done:
		r.settle(func() error { return m.Ack(r.life) })
	case rng.IntN(4) == 0:
		r.counts.add("crashes of workers", 1)
		return true
	default:
		r.settle(func() error { return m.Release(r.life) })
	}
	return false
}

func (r *rollout) receive(m *client.Message) *rolloutJob {
	r.mu.Lock()
	defer r.mu.Unlock()
	j := r.tasks[string(m.Body)]
	j.deliveries++
	if j.done || m.Deliveries != j.deliveries || m.Attempts != j.failures+1 {
		r.t.Errorf("at %.6f, %s has a wrong count: delivery %d and attempt %d of %+v", r.now().Seconds(), m.Body, m.Deliveries, m.Attempts, *j)
	}
	return j
}

// settle repeats a request that ends a lease until the lease has ended.
func (r *rollout) settle(request func() error) {
	for r.life.Err() == nil {
		err := request()
		if err == nil || errors.Is(err, client.ErrLost) {
			return
		}
		r.load.report("worker", "settle", judgeClient(err))
		time.Sleep(50 * time.Millisecond)
	}
}

// awaitEmpty allows for a job that crashes its worker in every attempt.
func (r *rollout) awaitEmpty(db *client.Client) {
	for end := time.Now().Add(20 * rolloutLease); ; time.Sleep(5 * time.Second) {
		boxes, err := db.Mailboxes(r.life, rolloutBox)
		must(r.t, err)
		if len(boxes) == 0 || boxes[0].Name != rolloutBox || boxes[0].Messages == 0 {
			return
		}
		if time.Now().After(end) {
			r.t.Fatalf("the jobs do not end: %+v", boxes[0])
		}
	}
}

// checkDeadLetters wants exactly the poison jobs there, each after all of its attempts.
func (r *rollout) checkDeadLetters(db *client.Client) {
	dead := map[string]int{}
	for m, err := range db.Mailbox(rolloutBox + deadSuffix).Peek(r.life) {
		must(r.t, err)
		dead[string(m.Body)]++
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, j := range r.tasks {
		want := fmt.Sprint(true, 0, j.faulty)
		if j.faulty == poison {
			r.counts.add("poison jobs", 1)
			want = fmt.Sprint(false, 1, r.limit)
		}
		if got := fmt.Sprint(j.done, dead[name], j.failures); got != want {
			r.t.Errorf("%s has a wrong count: its success, dead letters and failures are %s, want %s", name, got, want)
		}
	}
}
