//go:build linux

package cluster

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"connectrpc.com/connect"

	"weensydb/api"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

const callers = 32

// TestRetriesAndWatchers counts through a lossyProxy while leaders are killed, and two watchers
// keep copies of the data.
func TestRetriesAndWatchers(t *testing.T) {
	t.Parallel()
	testutil.Seed(t)
	total, kills := testutil.Size(300, 10_000, 10_000), testutil.Size(2, 5, 24)
	b := startTestbed(t, shortTimeout(), func(*node) {})
	p := startLossyProxy(t, b.nodes[0].http, b.nodes[1].http, b.nodes[2].http)
	counting, db := newIncrements(p), b.client()
	writes := &changes{kv: counting.kv, transactions: api.NewTransactionServiceClient(p.client, p.url, connect.WithGRPC())}
	once := &attempts{kv: api.NewKVServiceClient(shortDeadlines{p.client}, p.url)}

	l := &load{bed: b}
	defer l.stop()
	for range callers {
		l.repeat(time.Microsecond, counting.step)
	}
	for _, do := range []step{writes.putOrDelete, writes.putOrDelete, writes.transact} {
		l.repeat(10*time.Millisecond, do)
	}
	for range 3 {
		l.repeat(10*time.Millisecond, once.step)
	}
	await := func(what string, holds func() bool) {
		t.Helper()
		for !holds() { // only a standstill times out
			before := counting.finished()
			b.await(what, func() bool { return holds() || counting.finished() > before || t.Failed() })
			if t.Failed() {
				t.FailNow()
			}
		}
	}
	await("items to list", func() bool { return once.next.Load() > 20 })

	ctx, cancel := context.WithCancel(context.Background())
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	watch := func(name string, follow func() error) {
		watching.Go(func() {
			if err := follow(); ctx.Err() == nil {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
	overRPC, err := listOverRPC(counting.kv)
	check(t, err)
	watch("WatchService", func() error {
		return overRPC.followRPC(ctx, api.NewWatchServiceClient(p.client, p.url, connect.WithGRPC()))
	})
	overClient, err := listOverClient(ctx, db)
	check(t, err)
	watch("client.Watch", func() error { return overClient.followClient(ctx, db) })

	// Each kill comes in the middle of a share of the increments. One of them has been executed by
	// then, and only the next leader's reply to it gets through.
	share := total / kills
	for i := range kills {
		b.settle()
		value := uint64(i*share + share/2)
		p.withhold(value)
		counting.allow((i + 1) * share)
		await("a reply is withheld", func() bool { return p.hasLost(value) })
		leader := b.leaderAmong(b.nodes)
		if i%3 == 2 {
			l.session(leader).ask("snapshot\r\n", "SNAPSHOT ") // it fails if the leader changes
		}
		b.logf("SIGKILL of %s after %d increments", leader.name, counting.finished())
		leader.kill()
		p.withhold(0)
		if i%4 == 0 { // without a quorum, some calls are certain to be refused
			follower, before := b.others(leader)[testutil.N(2)], once.outcomes[refused].Load()
			follower.kill()
			await("a call is not executed", func() bool { return once.outcomes[refused].Load() > before })
			follower.start()
		} else {
			b.leaderAmong(b.others(leader))
		}
		leader.start()
		await("the increments go on", func() bool { return counting.finished() == (i+1)*share })
	}
	counting.allow(total)
	await("the last increment", func() bool { return counting.finished() == total })
	b.settle()
	l.stop()

	var database *mirror
	testutil.Retry(t, func() error { // the watchers catch up, and a put with an unknown outcome may land late
		if database, err = listOverClient(ctx, db); err != nil || t.Failed() {
			return err
		}
		return errors.Join(overRPC.equals(database.items), overClient.equals(database.items))
	})
	cancel()
	watching.Wait()
	check(t, errors.Join(counting.verify(total), once.verify(database.items)))
	for _, m := range []*mirror{overRPC, overClient} {
		if m.counter != total || m.pair != int(writes.pairs) {
			t.Errorf("a watcher has seen %d of %d increments and %d of %d transactions", m.counter, total, m.pair, writes.pairs)
		}
	}

	replays := 0
	for _, value := range counting.values {
		if p.hasLost(value) {
			replays++
		}
	}
	t.Logf("%d increments, %d of them replayed; %d leader kills; %d requests and %d replies dropped, %d streams cut; %d transactions; "+
		"single attempts: %d answered, %d not executed, %d unknown", total, replays, kills, p.requests.Load(), p.replies.Load(), p.streams.Load(),
		writes.pairs, once.outcomes[answered].Load(), once.outcomes[refused].Load(), once.outcomes[unknown].Load())
	if replays < max(kills, total/50) || p.requests.Load() == 0 || p.streams.Load() == 0 {
		t.Error("too few faults were injected")
	}
	b.compareReplicas()
}

// TestRetriesCatch runs the same callers without request IDs, against a single node.
func TestRetriesCatch(t *testing.T) {
	t.Parallel()
	const total = 20
	server := clitest.Start(t, "serve", "--weensy=", "--memcache=127.0.0.1:0", "--http=127.0.0.1:0", "--memory=32m")
	p := startLossyProxy(t, server.Expect(`^  http +(?:http://)?(127\.0\.0\.1:\d+)`))
	p.withhold(total / 2)
	counting := newIncrements(p)
	counting.withoutID = true
	counting.allow(total)
	for range total {
		_, err := counting.step(nil)
		check(t, err)
	}
	if err := counting.verify(total); !errors.Is(err, errCounter) || !errors.Is(err, errValues) {
		t.Errorf("increments without request IDs: the result is %v", err)
	}

	var once attempts
	once.byKey.Store("key", refused)
	if once.verify(contents{"key": {}}) == nil {
		t.Error("a put that was not executed may take effect")
	}
	once.byKey.Store("key", answered)
	if once.verify(contents{}) == nil {
		t.Error("an acknowledged put may be lost")
	}
}
