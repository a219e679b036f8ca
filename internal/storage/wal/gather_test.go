package wal

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// simulateWriter runs the writer's decisions on a simulated clock, and returns the sorted latencies of n
// records. arrivals is in order. If next is set, each client sends again that long after its reply.
func simulateWriter(g *gathering, fsync time.Duration, arrivals []time.Duration, n int, next func() time.Duration) (latencies []time.Duration) {
	var now, idle time.Duration
	arrived := func() int {
		count, _ := slices.BinarySearch(arrivals, now+1)
		return count
	}
	for len(latencies) < n {
		now = max(now, arrivals[0])
		records := arrived()
		if g != nil {
			if left := g.dueAlways(records, now-idle); left > 0 {
				now += left
				if records < len(arrivals) {
					now = min(now, arrivals[records])
				}
				continue
			}
		}
		now += fsync
		batch := arrivals[:records]
		arrivals = arrivals[records:]
		if g != nil {
			g.done(records, arrived(), fsync, time.Time{}.Add(now))
			g.idle = time.Time{}.Add(now)
		}
		idle = now
		for _, sent := range batch {
			latencies = append(latencies, now-sent)
			if next != nil {
				arrivals = append(arrivals, now+next())
			}
		}
		if next != nil {
			slices.Sort(arrivals)
		}
	}
	slices.Sort(latencies)
	return latencies
}

func poisson(n int, interval time.Duration) (arrivals []time.Duration) {
	random := rand.New(rand.NewPCG(1, 1))
	var at time.Duration
	for range n {
		at += time.Duration(random.ExpFloat64() * float64(interval))
		arrivals = append(arrivals, at)
	}
	return arrivals
}

func TestGroupCommitDoesNotDelayIndependentClients(t *testing.T) {
	const fsync, n = 10 * time.Millisecond, 40_000
	for _, interval := range []time.Duration{10 * fsync, fsync, fsync / 4, fsync / 20} {
		arrivals := poisson(2*n, interval)
		got, atOnce := simulateWriter(&gathering{mode: Always}, fsync, arrivals, n, nil), simulateWriter(nil, fsync, arrivals, n, nil)
		for _, i := range []int{n / 2, n * 99 / 100} {
			if got[i] > atOnce[i]*102/100 {
				t.Errorf("a record every %v: percentile %d is %v, and %v without any waiting", interval, 100*i/n, got[i], atOnce[i])
			}
		}
	}
}

func TestGroupCommitMergesClientsInLockstep(t *testing.T) {
	const n = 10_000
	for _, fsync := range []time.Duration{300 * time.Microsecond, 2 * time.Millisecond, 10 * time.Millisecond} {
		for _, clients := range []int{1, 2, 50} {
			for _, turnaround := range []time.Duration{fsync / 10, fsync / 2} {
				random := rand.New(rand.NewPCG(1, 1))
				next := func() time.Duration { return turnaround + time.Duration(random.Int64N(int64(fsync/10))) }
				median := simulateWriter(&gathering{mode: Always}, fsync, poisson(clients, fsync/10), n, next)[n/2]
				if median > fsync*11/10 {
					t.Errorf("%d clients that return after %v wait %v for an fsync of %v", clients, turnaround, median, fsync)
				}
			}
		}
	}
}

func TestGroupCommitWaitsBrieflyForDenseRecords(t *testing.T) {
	const fsync, n = 100 * time.Microsecond, 20_000
	arrivals := poisson(2*n, 5*time.Microsecond)
	got, atOnce := simulateWriter(&gathering{mode: Always}, fsync, arrivals, n, nil), simulateWriter(nil, fsync, arrivals, n, nil)
	if extra := got[n/2] - atOnce[n/2]; extra < fsync/4 || extra > fsync {
		t.Errorf("the median record waits %v for a larger batch", extra)
	}
}
