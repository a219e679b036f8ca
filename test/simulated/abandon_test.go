//go:build integration

package simulated

import (
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/base/sys/network"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

// A loss is a script that loses shard 0 during a transaction on the keys a and b, of shards 1 and 2.
type loss struct {
	script
	a, b          string
	first, second *clustertest.Member // a node of shard 0, and the only one of shard 2
	log           serverLog           // of first, after the loss
}

// runLoss starts three shards. Shard 1 has so many voters.
func runLoss(t *testing.T, name string, voters int, steps func(l *loss)) {
	runScript(t, name, func(s script) {
		s.StartSharded(1, 1)
		s.AddShard(1, voters)
		l := &loss{script: s, first: s.Members[0], second: s.AddShard(2, 1)[0]}
		s.AwaitBalance()
		l.a, l.b = s.KeyOn(1, "a"), s.KeyOn(2, "b")
		s.ask(l.first, setKeys("old", l.a, l.b), "STORED", 2)
		steps(l)
	})
}

func setKeys(value string, keys ...string) (requests string) {
	for _, key := range keys {
		requests += fmt.Sprintf("set %s 0 0 %d\n%s\n", key, len(value), value)
	}
	return requests
}

// commitWithoutSecond has a transaction acknowledged, of which shard 2 has only logged its vote.
func (l *loss) commitWithoutSecond() {
	conn, err := network.Default.Dial(l.t.Context(), l.first.Config.Memcache[0])
	must(l.t, err)
	defer conn.Close()
	// A slow disk delays the vote of shard 1. A partition would not do, because a late retransmission
	// could cause a second attempt.
	l.setExactSyncTime(1, 200*time.Millisecond)
	_, err = io.WriteString(conn, strings.ReplaceAll("begin\n"+setKeys("new", l.a, l.b)+"commit\nquit\n", "\n", "\r\n"))
	must(l.t, err)
	time.Sleep(100 * time.Millisecond) // virtual; shard 2 votes
	l.second.PowerOff()
	l.setExactSyncTime(1, clustertest.UsualSyncTime)
	if replies, err := io.ReadAll(conn); !strings.Contains(string(replies), "COMMITTED") {
		l.t.Fatalf("the transaction got %q and %v", replies, err)
	}
	l.ask(l.first, "get "+l.a+"\n", "new", 1)
}

func (l *loss) setExactSyncTime(shard int, d time.Duration) {
	for _, m := range l.Members {
		if m.Shard == shard {
			m.SetExactSyncTime(d)
		}
	}
}

func (l *loss) prepare(steps string) { l.ask(l.first, "begin\n"+steps+"prepare x\n", "PREPARED", 1) }

// loseFirst destroys shard 0, after it has had the time to release outcomes.
func (l *loss) loseFirst() {
	time.Sleep(8 * time.Second)
	l.first.PowerOff()
	l.first.ReplaceDisk()
}

// replaceFirst does what "cluster shard abandon 0" does, and starts the new node.
func (l *loss) replaceFirst() {
	living, options := l.LeaderOf(1), l.first.StorageOptions()
	options.Version = group.MaxVersion
	_, err := storage.Replace(options, l.first.Peer, living.Catalog())
	must(l.t, err)
	l.startFirst()
}

// copyFirst returns a stopped node with the present state of shard 0.
func (l *loss) copyFirst() *clustertest.Member {
	survivor := l.Add()
	l.first.Stop()
	survivor.CopyDisk(l.first)
	l.first.Start()
	l.AwaitBalance()
	return survivor
}

func (l *loss) recoverFirst() {
	_, err := storage.Recover(l.first.StorageOptions(), "")
	must(l.t, err)
	l.startFirst()
	l.AwaitBalance()
}

func (l *loss) startFirst() {
	l.first.Config.Logger = slog.New(slog.NewTextHandler(&l.log, nil))
	l.first.Start()
}

// wantDoubts checks the keys in doubt and the silent shards.
func (l *loss) wantDoubts(via *clustertest.Member, keys []string, silent ...int) {
	l.t.Helper()
	testutil.Eventually(l.t, "the running shards answer", func() bool {
		d, err := admin.ListDoubts.Call(l.t.Context(), via.Admin(), admin.None{})
		must(l.t, err)
		if !slices.Equal(d.Silent, silent) {
			return false
		}
		var got []string
		for _, p := range d.Parts {
			got = append(got, p.KeyList())
		}
		if !slices.Equal(got, keys) {
			l.t.Fatalf("the keys in doubt are %q, want %q", got, keys)
		}
		return true
	})
}

// wantEnd checks the value of both keys, and which keys shard 0 has reported.
func (l *loss) wantEnd(value string, reported ...string) {
	l.t.Helper()
	l.AwaitBalance()
	l.ask(l.first, "get "+l.a+" "+l.b+"\n", value, 2)
	log := l.log.String()
	missing := slices.ContainsFunc(reported, func(key string) bool { return !strings.Contains(log, "keys="+key+"\n") })
	if missing || strings.Count(log, "outcome was lost") != len(reported) {
		l.t.Errorf("want reports of %q in:\n%s", reported, log)
	}
}

func TestLostDecisions(t *testing.T) {
	t.Parallel()
	runLoss(t, "one has committed", 1, func(l *loss) {
		l.commitWithoutSecond()
		l.loseFirst()
		l.wantDoubts(l.LeaderOf(1), nil, 2)
		l.second.Start()
		l.wantDoubts(l.second, nil)
		l.replaceFirst()
		l.wantEnd("new")
	})
	runLoss(t, "snapshot, restart and failover", 3, func(l *loss) {
		l.commitWithoutSecond()
		l.restart(l.first, largeMemory)
		l.loseFirst()
		for _, m := range l.Members[1:4] {
			l.ask(m, "snapshot\n", "\n", 1) // it reports the shards that are down
			if m.Counters().Log.Snapshots == 0 {
				l.t.Fatal("the node has taken no snapshot")
			}
			l.restart(m, largeMemory)
			l.awaitReady(l.Members[1:4]...)
		}
		l.isolateLeader(1)
		l.second.Start()
		l.wantDoubts(l.FollowerOf(1), nil)
		l.replaceFirst()
		l.Net.Heal()
		l.wantEnd("new")
	})
	runLoss(t, "the replacement is lost too", 1, func(l *loss) {
		l.commitWithoutSecond()
		l.loseFirst()
		l.replaceFirst() // it waits for shard 2
		l.loseFirst()
		l.second.Start()
		l.awaitReady(l.second)
		l.replaceFirst()
		l.first.SetExactSyncTime(300 * time.Millisecond)
		testutil.Eventually(l.t, "the decision is adopted", func() bool {
			return strings.Contains(l.log.String(), "participants have committed")
		})
		l.second.PowerOff() // before the adopted decision is durable
		l.first.SetSyncTime(clustertest.UsualSyncTime)
		l.loseFirst()
		l.second.Start()
		l.replaceFirst()
		l.wantEnd("new")
		if n := strings.Count(l.log.String(), "participants have committed"); n != 2 {
			l.t.Errorf("the decision was adopted %d times, want 2", n)
		}
	})
	runLoss(t, "one has aborted", 1, func(l *loss) {
		time.Sleep(time.Second) // virtual; the first poll of a shard would find the abort by itself
		l.prepare(setKeys("new", l.a, l.b))
		l.second.PowerOff()
		l.ask(l.first, "abort x\n", "OK", 1)
		l.loseFirst()
		l.second.Start()
		l.wantDoubts(l.second, nil)
		l.replaceFirst()
		l.wantEnd("old")
	})
	runLoss(t, "nobody knows", 1, func(l *loss) {
		l.prepare(setKeys("new", l.a, l.b) + "get " + l.KeyOn(1, "read") + "\n")
		l.loseFirst()
		l.wantDoubts(l.second, []string{l.a, l.b})
		l.replaceFirst()
		l.wantEnd("old", l.a, l.b)
	})
	runLoss(t, "the shard that knows is lost too", 1, func(l *loss) {
		l.commitWithoutSecond()
		l.loseFirst()
		l.replaceFirst()
		l.LeaderOf(1).PowerOff()
		l.second.Start()
		l.wantDoubts(l.second, []string{l.b}, 1)
		must(l.t, l.first.Admin().AbandonShard(l.t.Context(), 1))
		l.AwaitBalance()
		l.ask(l.first, setKeys("old", l.a), "STORED", 1)
		l.wantEnd("old", l.b)
	})
	runLoss(t, "only a participant is lost", 1, func(l *loss) {
		l.commitWithoutSecond()
		l.LeaderOf(1).PowerOff()
		must(l.t, l.first.Admin().AbandonShard(l.t.Context(), 1))
		l.second.Start()
		l.AwaitBalance()
		l.ask(l.first, "get "+l.b+"\n", "new", 1)
	})
	for _, end := range []struct{ request, reply, value string }{{"commit", "COMMITTED", "new"}, {"abort", "OK", "old"}} {
		runLoss(t, "a survivor has missed the "+end.request, 1, func(l *loss) {
			own := l.KeyOn(0, "c")
			l.ask(l.first, setKeys("old", own), "STORED", 1)
			l.prepare(setKeys("new", l.a, l.b, own))
			survivor := l.copyFirst()
			l.second.PowerOff()
			l.ask(l.first, end.request+" x\n", end.reply, 1)
			l.loseFirst()
			l.first.CopyDisk(survivor)
			l.second.Start()
			l.recoverFirst()
			l.wantEnd(end.value)
			l.ask(l.first, "get "+own+"\n", end.value, 1)
		})
	}
}
