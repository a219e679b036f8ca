//go:build integration

package simulated

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"weensydb/client"
)

// TestMessageLeases runs the workload jobs under faults. Every fourth seed adds a shard meanwhile.
func TestMessageLeases(t *testing.T) {
	t.Parallel()
	var total counts
	for i := range seedCount(4) {
		seed := *firstSeed + i
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			runSeed(t, seed, &total, func(w *world) { disturbJobs(w, seed%4 == 0) })
		})
	}
	t.Logf("events:%v", &total)
}

func disturbJobs(w *world, sharded bool) {
	l := w.load
	work := &jobs{load: l, holds: map[string][]hold{}}
	l.actions = []action{{"items", 1, l.items.use}, {"job", 9, work.use}}
	l.mail.extension = longExtension
	l.sharded = sharded
	w.addShard(0)
	w.awaitHealth()
	if sharded {
		w.enableShards()
		w.addShard(1)
	}
	w.disturb(4)
	for range 2 { // random faults seldom change the leader and leave the holders connected
		w.awaitHealth()
		time.Sleep(3 * time.Second)
		if leader := w.leader(w.shards[0]); leader != nil {
			w.note(leader.name, "*** FAULT: partition from all nodes")
			w.cluster.Net.Isolate(leader.Host)
		}
		time.Sleep(longExtension / 2)
		w.repair()
	}
}

// takeJob sends a message and takes it, with a client of all members.
func (s script) takeJob(lease time.Duration) (*client.Mailbox, *client.Message) {
	var addrs []string
	for _, m := range s.Members {
		addrs = append(addrs, m.Config.Memcache[0])
	}
	db, err := client.Open(client.Config{Addr: strings.Join(addrs, ",")})
	must(s.t, err)
	s.t.Cleanup(func() { db.Close() })
	box := db.Mailbox(mailboxName)
	box.Lease = lease
	must(s.t, box.Send(s.t.Context(), []byte("job")))
	m, err := box.Take(s.t.Context())
	must(s.t, err)
	return box, m
}

func TestKeepAlive(t *testing.T) {
	t.Parallel()
	const lease = 15 * time.Second
	runScript(t, "outlasts a failover", func(s script) {
		s.Start(3)
		box, m := s.takeJob(lease)
		held, err := m.KeepAlive(s.t.Context())
		must(s.t, err)
		s.Net.Cut(s.Leader().Host, s.Net.Clients)
		s.isolateLeader(0)
		time.Sleep(3 * lease)
		must(s.t, held.Err())
		if _, err := box.TryTake(held); !errors.Is(err, client.ErrEmpty) {
			s.t.Errorf("a second take: %v", err)
		}
		must(s.t, m.Ack(held))
	})
	runScript(t, "stops a holder that is cut off", func(s script) {
		s.Start(3)
		_, m := s.takeJob(lease)
		held, err := m.KeepAlive(s.t.Context())
		must(s.t, err)
		time.Sleep(lease)
		for _, member := range s.Members {
			s.Net.Cut(s.Net.Clients, member.Host)
		}
		<-held.Done()
		if cause := context.Cause(held); cause != client.ErrLost {
			s.t.Errorf("the cause is %v", cause)
		}
		if left := time.Until(m.Deadline()); left != lease/4 {
			s.t.Errorf("the holder has %v to stop", left)
		}
		s.Net.Heal()
		s.ask(s.Leader(), "recv "+mailboxName+"\n", "EMPTY", 1)
	})
	runScript(t, "ends with its context", func(s script) {
		s.Start(1)
		box, m := s.takeJob(lease)
		ctx, cancel := context.WithTimeout(s.t.Context(), 2*lease)
		defer cancel()
		_, err := m.KeepAlive(ctx)
		must(s.t, err)
		time.Sleep(3*lease + time.Second)
		_, err = box.TryTake(s.t.Context())
		must(s.t, err)
	})
}
