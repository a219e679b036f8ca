//go:build integration

package simulated

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"weensydb/internal/base/sys/network"
	"weensydb/internal/cluster/admin"
	shardcore "weensydb/internal/cluster/shard"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

func TestRestoreClosesARunningCluster(t *testing.T) {
	t.Parallel()
	for name, shards := range map[string]int{"of one shard": 1, "of two shards": 2} {
		runScript(t, name, func(s script) {
			s.StartSharded(shards, 3)
			established, err := network.Default.Dial(s.t.Context(), s.Leader().Config.Memcache[0])
			must(s.t, err)
			defer established.Close()
			testutil.Talk(s.t, established, "get first1\r\n", "END\r\n")

			ctx, interrupt := context.WithCancel(s.t.Context())
			_, err = s.restoreWith(ctx, s.Follower(), firstBackup, interrupt)
			s.wantError(err, "canceled")
			io.WriteString(established, "stats\r\n") // only the client's node refuses this
			for i := range firstBackup.items {
				io.WriteString(established, "get "+firstBackup.key(i)+"\r\n")
			}
			established.SetDeadline(time.Now().Add(time.Second))
			if reply, _ := io.ReadAll(established); strings.Contains(string(reply), "END") {
				s.t.Errorf("an established connection gets %.60q", reply)
			}
			for _, m := range s.Members {
				s.wantOutage(m)
			}
			s.restartAll()
			leader := s.restoringLeader(0)
			s.wantOutage(leader)

			must(s.t, s.restoreThrough(leader, secondBackup))
			s.wantError(s.restoreThrough(s.Follower(), firstBackup), "not empty")
			s.wantRestored(secondBackup, nil)
		})
	}
}

func TestClosingForARestore(t *testing.T) {
	t.Parallel()
	runScript(t, "gives waiters no message", func(s script) {
		s.StartSharded(1, 3)
		for _, m := range s.Members {
			waiter, err := network.Default.Dial(s.t.Context(), m.Config.Weensy[0])
			must(s.t, err)
			defer waiter.Close()
			io.WriteString(waiter, "recv jobs 30000\r\n")
		}
		time.Sleep(time.Second)
		leader := s.Leader()
		if waiters := leader.Counters().Table.Locks.Waiters; waiters != len(s.Members) {
			s.t.Fatalf("%d receivers wait", waiters)
		}
		summary, blocks := firstBackup.read()
		summary.Close = true
		begun, err := leader.Admin().BeginRestore(s.t.Context(), *summary)
		must(s.t, err)
		must(s.t, clustertest.Upload(s.t.Context(), leader.Admin(), begun, blocks...))
		time.Sleep(time.Second)
		if messages := leader.Counters().Table.Locks.Messages; messages != firstBackup.messages {
			s.t.Errorf("%d of %d messages are left", messages, firstBackup.messages)
		}
	})
	runScript(t, "needs an empty cluster", func(s script) {
		s.StartSharded(2, 3)
		s.AwaitBalance()
		leader := s.Leader()
		closeCluster := func() error {
			request := admin.CommandRequest{Command: shardcore.Command{Kind: shardcore.Close}}
			_, err := admin.Commands[shardcore.Close].Call(s.t.Context(), leader.Admin(), request)
			return err
		}
		for _, key := range []string{"a", "b", "c", "d", "e", "f"} { // on both shards
			s.ask(leader, "set "+key+" 0 0 1\nx\n", "STORED", 1)
			s.wantError(closeCluster(), "not empty")
			s.ask(leader, "delete "+key+"\n", "DELETED", 1)
		}
		s.ask(leader, "send jobs 1\nx\n", "ERROR", 0)
		s.wantError(closeCluster(), "not empty")
		s.ask(leader, "recv jobs\nset a 0 0 1\nx\nflush_all 100\n", "ERROR", 0)
		s.wantError(closeCluster(), "delayed flush_all")
		s.ask(leader, "flush_all\n", "OK", 1)
		must(s.t, closeCluster())
	})
	runScript(t, "is reported after a failure", func(s script) {
		s.StartSharded(1, 3)
		leader := s.Leader()
		tooLarge := madeBackup{name: "large", items: 1, size: 4 << 20}
		result, err := s.restoreWith(s.t.Context(), leader, tooLarge, func() {})
		if err == nil || result.Closed || result.MaybeClosed {
			s.t.Fatalf("an open cluster gives %+v and %v", result, err)
		}

		s.Net.SetDistance(20 * time.Millisecond)
		ctx, interrupt := context.WithCancel(s.t.Context())
		go func() {
			for leader.NotReady() != "restoring" && ctx.Err() == nil {
				time.Sleep(time.Millisecond)
			}
			interrupt()
		}()
		result, _ = s.restoreWith(ctx, leader, firstBackup, func() {})
		if result.Phase != admin.Preparing || !result.MaybeClosed {
			s.t.Fatalf("an interrupted beginning gives %+v", result)
		}
		result, err = s.restoreWith(s.t.Context(), leader, tooLarge, func() {})
		if err == nil || !result.Closed {
			s.t.Fatalf("a closed cluster gives %+v and %v", result, err)
		}
	})
}
