package simulated

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/testutil/clustertest"
)

// loseRequests lets the leader execute requests that never commit, and returns it once it follows another.
func (s script) loseRequests(requests ...string) (old *clustertest.Member) {
	s.t.Helper()
	old = s.Leader()
	s.Net.Isolate(old.Host)
	for _, request := range requests {
		s.dial(old).send(request)
	}
	s.isolateLeader(0)
	s.Net.Heal()
	s.awaitReady(old)
	return old
}

func (s script) wantUndos(m *clustertest.Member, undos, rebuilds uint64) {
	s.t.Helper()
	if got := m.Status(); got.Undos != undos || got.Rebuilds != rebuilds {
		s.t.Errorf("%d undos and %d rebuilds, want %d and %d", got.Undos, got.Rebuilds, undos, rebuilds)
	}
}

// watchKeys returns the keys of the changes after a position, up to the key "last".
func watchKeys(ctx context.Context, db *client.Client, after uint64) (keys []string) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for event, err := range db.Watch(ctx, "", client.After(after)) {
		if err != nil {
			return append(keys, err.Error())
		}
		for _, change := range event.Changes {
			keys = append(keys, change.Item.Key)
		}
		if slices.Contains(keys, "last") {
			break
		}
	}
	return keys
}

// The deposed leader leads again at the end of each script, so that clients see its Table.
func TestDeposedLeaderUndoes(t *testing.T) {
	t.Parallel()
	runScript(t, "items, CAS tokens and watches", func(s script) {
		s.Start(3)
		ctx := s.t.Context()
		db, err := client.Open(client.Config{Addr: s.Leader().Config.Memcache[0]})
		must(s.t, err)
		defer db.Close()
		s.fill(s.Leader(), "k", 2, 1_000_000)
		before, err := db.Get(ctx, "k0")
		must(s.t, err)
		position, err := db.Position(ctx)
		must(s.t, err)
		live := make(chan []string, 1)
		go func() { live <- watchKeys(ctx, db, position) }()
		time.Sleep(time.Second)

		old := s.loseRequests(setRequest("k0", "lost"), "delete k1\n", setRequest("new", "lost"))
		s.ask(s.Leader(), setRequest("successor", "v"), "STORED", 1)
		s.lead(old)
		s.wantUndos(old, 1, 0)
		s.ask(old, "mg k0 s\nmg k1 s\n", "HD s1000000", 2)
		s.wantValue(old, "new", "")
		if after, err := db.Get(ctx, "k0"); err != nil || after.CAS != before.CAS {
			s.t.Errorf("the CAS token is %d, want %d; %v", after.CAS, before.CAS, err)
		}
		s.ask(old, setRequest("last", "v"), "STORED", 1)
		for _, keys := range [][]string{<-live, watchKeys(ctx, db, position)} {
			if !slices.Equal(keys, []string{"successor", "last"}) {
				s.t.Errorf("a watch has delivered %q", keys)
			}
		}
	})
	runScript(t, "locks, messages and request IDs", func(s script) {
		s.Start(3)
		s.ask(s.Leader(), "send in 4\nkept\n", "SENT", 1)
		old := s.loseRequests("recv in\n", "lock l 600000\n", "send out 4 id\nlost\n")
		s.lead(old)
		s.wantUndos(old, 1, 0)
		s.ask(old, "recv in\nrecv in\n", "kept", 1)
		s.ask(old, "lock l 1000\n", "LOCKED", 1)
		s.ask(old, "send out 5 id\nagain\nrecv out\n", "again", 1)
	})
	runScript(t, "a waiter gets the lock whose grant is undone", func(s script) {
		s.Start(3)
		old := s.Leader()
		s.Net.Isolate(old.Host)
		s.dial(old).send("lock l 600000\n")
		time.Sleep(10 * time.Millisecond)
		waiter := s.dial(old)
		waiter.send("lock l 600000 60000\n")
		s.isolateLeader(0)
		s.Net.Heal()
		s.wantLine(waiter, "LOCKED")
		s.lead(old)
		s.wantUndos(old, 1, 0)
		s.ask(old, "lock l 1000\n", "BUSY", 1)
	})
	deletes := ""
	for i := range 18 {
		deletes += fmt.Sprintf("delete k%d\n", i)
	}
	for name, request := range map[string]string{"a flush": "flush_all\n", "too much old data": deletes} {
		runSlowScript(t, "a rebuild after "+name, name == "a flush", func(s script) {
			s.Start(3)
			s.fill(s.Leader(), "k", 18, 1_000_000)
			old := s.loseRequests(request)
			s.lead(old)
			s.wantUndos(old, 0, 1)
			s.ask(old, "delete_prefix k\n", "DELETED 18", 1)
		})
	}
}
