package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"sync"
	"testing"

	"weensydb/client"
	"weensydb/dsm"
	"weensydb/internal/backend"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/naming"
)

var commitNumber = regexp.MustCompile(` #\d+`)

// pipe returns the replies to a script. Unlike converse it does not half-close, which would end waits.
func pipe(t *testing.T, addr, script string) string {
	calm := make(chan struct{})
	close(calm)
	return sendPipeline(t, addr, lines(script+"quit\n"), calm)
}

// wantReplies sends a script to m. In the script and the replies, $N is a key on shard N.
func wantReplies(t *testing.T, m *clustertest.Member, keys []string, script, want string) {
	t.Helper()
	for i, key := range keys {
		script, want = strings.ReplaceAll(script, fmt.Sprint("$", i), key), strings.ReplaceAll(want, fmt.Sprint("$", i), key)
	}
	got := commitNumber.ReplaceAllString(pipe(t, m.Config.Memcache[0], script), "")
	wantSameReplies(t, fmt.Sprint("a node of shard ", m.Shard), got, lines(want))
}

// keyPerShard returns a key on each shard.
func keyPerShard(c *clustertest.Cluster, prefix string) (keys []string) {
	for _, s := range c.Leader().Catalog().Shards {
		keys = append(keys, c.KeyOn(s.ID, prefix))
	}
	return keys
}

func TestEveryNodeServesAllShards(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.StartSharded(3, 1)
		ctx := t.Context()
		keys, one, two := keyPerShard(c, "k"), dialMember(t, c.Members[1]), dialMember(t, c.Members[2])
		values := func(a, b, c int) string {
			return fmt.Sprintf("VALUE $0 0 1\n%d\nVALUE $1 0 1\n%d\nVALUE $2 0 1\n%d\nEND\n", a, b, c)
		}
		const all, begin, queued = "get $0 $1 $2\n", "begin\nincr $1 1\nincr $2 1\n", "OK\nQUEUED\nQUEUED\n"
		for _, test := range []struct{ name, script, want string }{
			{"multi-get", "get none $0 $1 other $2\n", values(0, 1, 2)},
			{"transaction", begin + "commit\n" + all, queued + "2\n3\nCOMMITTED\n" + values(0, 2, 3)},
			{"failed transaction", begin + "add $0 0 0 1\n9\ncommit\n" + all, queued + "QUEUED\nABORTED 3 NOT_STORED\n" + values(0, 1, 2)},
			{"flush", "flush_all\nset $1 0 0 1\n7\n" + all, "OK\nSTORED\nVALUE $1 0 1\n7\nEND\n"},
		} {
			step(t, test.name, func() {
				for _, m := range c.Members {
					wantReplies(t, m, keys, "set $0 0 0 1\n0\nset $1 0 0 1\n1\nset $2 0 0 1\n2\n"+test.script, "STORED\nSTORED\nSTORED\n"+test.want)
				}
			})
		}
		setAll := func(value string) func(*client.Tx) error {
			return func(tx *client.Tx) error {
				return errors.Join(tx.Set(keys[1], []byte(value)), tx.Set(keys[2], []byte(value)))
			}
		}
		step(t, "exch", func() {
			set(t, one, keys[1], "a")
			set(t, one, keys[2], "b")
			check(t, two.Exchange(ctx, keys[1], keys[2]))
			wantValue(t, one, keys[1], "b")
			wantValue(t, one, keys[2], "a")
		})
		step(t, "prepared", func() {
			check(t, one.Prepare(ctx, "first", keys[1:], setAll("1")))
			wantReplies(t, c.Members[0], keys, "nowait\nget $2\n", "OK\nSERVER_ERROR key held by a prepared transaction\n")
			check(t, two.CommitPrepared(ctx, "first"))
			check(t, two.Prepare(ctx, "second", keys[1:], setAll("2")))
			check(t, one.AbortPrepared(ctx, "second"))
			wantValue(t, one, keys[1], "1")
			wantValue(t, one, keys[2], "1")
		})
		step(t, "request ID", func() {
			set(t, one, keys[2], "")
			for _, m := range c.Members {
				tx := &store.Transaction{
					Requests: []store.Request{{Op: store.Append, Key: []byte(keys[2]), Value: []byte("x")}},
					Outcomes: make([]store.Outcome, 1), Receipt: &store.Receipt{ID: lock.ReceiptID{1}},
				}
				host := m.Direct()
				check(t, host.Do(ctx, ctx, &backend.Call{Request: store.Request{Op: store.Transact, Tx: tx}}))
			}
			wantValue(t, one, keys[2], "x")
		})
		step(t, "locks", func() {
			grant, err := one.Mutex("m").Lock(ctx)
			check(t, err)
			if _, err := two.Mutex("m").TryLock(ctx); !errors.Is(err, client.ErrBusy) {
				t.Errorf("a second holder: %v", err)
			}
			fenced := func(value string) error {
				return one.Update(ctx, keys[1:], func(tx *client.Tx) error { tx.Fenced(grant); return setAll(value)(tx) })
			}
			check(t, fenced("held"))
			check(t, grant.Unlock(ctx))
			if err := fenced("stale"); !errors.Is(err, client.ErrLost) {
				t.Errorf("a stale holder: %v", err)
			}
			wantValue(t, two, keys[2], "held")
		})
		step(t, "naming", func() {
			registration, err := naming.Register(ctx, one, "web", naming.Endpoint{Addr: "127.0.0.1:1"})
			check(t, err)
			if found, err := naming.Resolve(ctx, two, "web"); err != nil || len(found) != 1 {
				t.Errorf("resolved %v, %v", found, err)
			}
			check(t, registration.Deregister(ctx))
		})
		step(t, "dsm", func() {
			for _, name := range []string{"a", "b", "c", "d"} {
				check(t, dsm.Create(ctx, one, name, 16<<10))
				writer, err := dsm.Attach(ctx, one, name, dsm.ReadWrite)
				check(t, err)
				defer writer.Detach()
				reader, err := dsm.Attach(ctx, two, name, dsm.ReadOnly)
				check(t, err)
				defer reader.Detach()
				check(t, writer.Update(ctx, func(mem []byte) error { mem[9000] = 7; return nil }))
				check(t, reader.Sync(ctx))
				var got [1]byte
				if _, err := reader.ReadAt(got[:], 9000); err != nil || got[0] != 7 {
					t.Errorf("region %s has %v, %v", name, got, err)
				}
			}
		})
		step(t, "identity and status", func() {
			want := c.AwaitBalance()
			for _, m := range c.Members {
				identity, err := dialMember(t, m).Identity(ctx)
				if got := m.Survey(ctx); err != nil || identity != want.Cluster || got.Cluster != want.Cluster || len(got.Nodes) != 3 || got.Balance == nil {
					t.Errorf("shard %d: identity %s (%v), status %+v", m.Shard, identity, err, got)
				}
			}
		})
		step(t, "pipelines with large values while slots move", func() {
			single, random := startSingle(t, c), rand.New(rand.NewPCG(testutil.Seed(t), 0))
			c.AddShard(3, 1)
			for round := range testutil.Size(4, 4, 200) {
				script := mixedPipeline(random)
				wantSameReplies(t, fmt.Sprint("round ", round), pipe(t, c.Members[round%4].Config.Memcache[0], script), pipe(t, single.Memcache[0], script))
			}
		})
	})
}

// mixedPipeline returns requests whose replies do not depend on the number of shards.
func mixedPipeline(random *rand.Rand) string {
	var script strings.Builder
	key := func() string { return fmt.Sprint("mixed", random.IntN(16)) }
	for i := range 150 {
		switch random.IntN(10) {
		case 0, 1:
			value := strings.Repeat(fmt.Sprint(i%10), []int{1, 5, 5, 9000, 70_000, 200_000}[random.IntN(6)])
			fmt.Fprintf(&script, "set %s 0 0 %d\n%s\n", key(), len(value), value)
		case 2, 3:
			fmt.Fprintf(&script, "append %s 0 0 1 noreply\n%d\n", key(), i%10)
		case 4:
			fmt.Fprintln(&script, "delete", key())
		case 5:
			fmt.Fprintln(&script, "exch", key(), key())
		case 6:
			fmt.Fprintln(&script, "incr", key(), 1)
		default:
			fmt.Fprintln(&script, "get", key(), key(), key(), key())
		}
	}
	return script.String()
}

// The nodes of a new shard start at once with one command line. Transfers then cost no request.
func TestReplicatedShard(t *testing.T) {
	simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.StartSharded(1, 1)
		for range 3 {
			c.Add()
		}
		for _, m := range c.Members[1:] {
			m.Shard, m.Bootstrap, m.Join = 1, 3, []string{c.Members[0].Peer, c.Members[1].Peer, c.Members[2].Peer, c.Members[3].Peer}
		}
		check(t, testutil.Concurrently(3, func(i int) error { return c.Members[1+i].TryStart(c.Key) }))
		c.AwaitVoters(1 + 3)
		testutil.Eventually(t, "three listed voters", func() bool { return c.Leader().Catalog().Find(1).Voters == 3 })
		c.AwaitBalance()

		key, db, admin := c.KeyOn(1, "k"), dialMember(t, c.Members[0]), c.Members[0].Admin()
		admin.Shard = nil
		wantError(t, admin.Remove(t.Context(), 2), "name one with --shard")
		admin.Shard = new(1)
		set(t, db, key, "0")
		transfers, done := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		running.Go(func() {
			defer done()
			for range 3 {
				if _, err := admin.Transfer(transfers, 0); err != nil {
					t.Error(err)
				}
			}
		})
		for want := uint64(1); transfers.Err() == nil; want++ {
			if got, err := db.Increment(t.Context(), key, 1); err != nil || got != want {
				t.Fatalf("the counter is %d (%v), want %d", got, err, want)
			}
		}

		late := c.Add()
		late.Join = []string{c.FollowerOf(1).Peer}
		late.Start()
		if nodes := c.AwaitVoters(1 + 3).Of(0).Nodes; len(nodes) != 2 {
			t.Errorf("a node without a shard number has not joined shard 0: %+v", nodes)
		}
	})
}
