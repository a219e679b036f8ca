package simulated

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
)

func quietSet(key, value string) string {
	return fmt.Sprintf("set %s 0 0 %d noreply\n%s\n", key, len(value), value)
}

// sendAndClose returns when the requests have reached m.
func (s script) sendAndClose(m *clustertest.Member, requests string) {
	conn := s.dial(m)
	conn.send(requests)
	conn.Close()
	time.Sleep(entryGap)
}

func (s script) wantValue(m *clustertest.Member, key, want string) {
	s.t.Helper()
	if got := s.valueOf(m, key); got != want {
		s.t.Errorf("%s is %.20q, want %.20q", key, got, want)
	}
}

// killBeforeSlowElection kills a leader. Its followers cannot reach each other for the next second.
func (s script) killBeforeSlowElection(leader *clustertest.Member) {
	for _, from := range s.without(leader) {
		for _, to := range s.without(leader) {
			if from.Shard == leader.Shard && to.Shard == leader.Shard {
				s.Net.Cut(from.Host, to.Host)
			}
		}
	}
	leader.Kill()
	time.AfterFunc(time.Second, s.Net.Heal)
}

// wantDroppedByStop stops m, which must have counted so many lost writes by then.
func (s script) wantDroppedByStop(m *clustertest.Member, want uint64) {
	s.t.Helper()
	time.Sleep(entryGap)
	gate := m.ServerConfig().Gate
	m.Stop()
	if got := gate.Dropped.Load(); got != want {
		s.t.Errorf("%d writes were counted, want %d", got, want)
	}
}

func TestQuietWritesBehindAnotherRequest(t *testing.T) {
	testutil.SoakOnly(t) // see TestQuietWrites
	t.Parallel()
	for name, between := range map[string]string{"get": "get x\n", "set": setRequest("x", "v"), "version": "version\n"} {
		runScript(t, "a stop ends the connection at a "+name, func(s script) {
			m := s.Start(5).Follower()
			conn := s.dial(m)
			s.killBeforeSlowElection(s.Leader())
			time.Sleep(entryGap)
			conn.send(quietSet("kept", "v"))
			time.Sleep(entryGap)
			conn.send(between + quietSet("a", "v") + "mg x q\nverbosity 1 noreply\nbogus noreply\nmg x q T30\n")
			s.wantDroppedByStop(m, 2)
			s.wantValue(s.Leader(), "kept", "v")
		})
	}
	runScript(t, "a stop ends the wait for a held key", func(s script) {
		m := s.Start(3).Follower()
		s.ask(m, "begin\n"+setRequest("key", "v")+"prepare p\n", "PREPARED", 1)
		s.dial(m).send(quietSet("key", "w") + quietSet("a", "v"))
		s.wantDroppedByStop(m, 2)
	})
	runScript(t, "a leader is deposed during a read", func(s script) {
		s.StartSharded(2, 3)
		m, own, foreign := s.LeaderOf(0), s.KeyOn(0, "own"), s.KeyOn(1, "foreign")
		conn := s.dial(m)
		for _, other := range s.without(m) {
			if other.Shard == 0 {
				s.Net.Cut(m.Host, other.Host)
			}
		}
		conn.send("get " + own + "\n" + quietSet(foreign, "v") + quietSet(foreign, "w"))
		time.Sleep(4 * time.Second)
		s.wantLine(conn, "EOF")
		s.wantValue(s.LeaderOf(1), foreign, "w")
	})
}

func TestQuietWrites(t *testing.T) {
	t.Parallel()
	for shards := 1; shards <= 2; shards++ {
		runSlowScript(t, fmt.Sprint("only they outlast their clients with ", shards, " shards"), shards == 1, func(s script) {
			keys := []string{"text", "binary", "awaited"}
			if shards == 1 {
				s.Start(3)
			} else {
				s.StartSharded(shards, 3)
				for i, key := range keys {
					keys[i] = s.KeyOn(1, key)
				}
			}
			m := s.FollowerOf(0)
			s.killBeforeSlowElection(s.LeaderOf(shards - 1))
			time.Sleep(entryGap)
			s.sendAndClose(m, quietSet(keys[0], "v")+setRequest(keys[2], "v"))
			header := []byte{0: 0x80, 1: 0x11, 3: byte(len(keys[1])), 4: 8, 11: byte(len(keys[1]) + 9), 31: 0}
			s.sendAndClose(m, string(header)+keys[1]+"v")
			time.Sleep(5 * time.Second)
			for i, want := range []string{"v", "v", ""} {
				s.wantValue(m, keys[i], want)
			}
		})
	}
	runScript(t, "sends outlast their client", func(s script) {
		m := s.Start(3).Follower()
		s.killBeforeSlowElection(s.Leader())
		time.Sleep(entryGap)
		s.sendAndClose(m, "send box 1 noreply\na\nsend box 1 noreply\nb\n")
		time.Sleep(5 * time.Second)
		s.ask(m, "send box 1 noreply\nc\nmailboxes\n", "MAILBOX box 3 ", 1)
	})
	runScript(t, "a follower stops during an election", func(s script) {
		s.Start(5)
		m, conn := s.Follower(), s.dial(s.Follower())
		s.killBeforeSlowElection(s.Leader())
		for _, key := range []string{"submitted", "read"} {
			time.Sleep(entryGap)
			conn.send(quietSet(key, "v"))
		}
		time.Sleep(entryGap)
		m.Stop()
		s.wantValue(s.Leader(), "submitted", "v")
		s.wantValue(s.Leader(), "read", "v")
	})
	runScript(t, "they enter a leader during a stall", func(s script) {
		m := s.Start(3).Leader()
		for _, member := range s.Members {
			member.SetExactSyncTime(900 * time.Millisecond)
		}
		pooled := s.dial(m)
		for i := range 50 {
			pooled.send(quietSet(fmt.Sprint("k", i), strings.Repeat("v", 100*i)))
			time.Sleep(entryGap)
		}
		s.ask(m, "delete k49\n", "DELETED", 1)
	})
	runOnEachRole(t, "a key is held", func(s script, m, _ *clustertest.Member) {
		s.ask(m, "begin\n"+setRequest("key", "v")+"prepare p\n", "PREPARED", 1)
		s.sendAndClose(m, quietSet("key", "w"))
		time.Sleep(time.Second)
		if n := s.droppedWrites(m); n != 1 {
			s.t.Errorf("%d writes were counted", n)
		}
	})
	runScript(t, "no leader comes", func(s script) {
		s.Start(3)
		m := s.Follower()
		var log serverLog
		m.Config.Logger = slog.New(slog.NewTextHandler(&log, nil))
		s.restart(m, largeMemory)
		s.awaitReady(m)
		s.Net.Isolate(m.Host)
		time.Sleep(2 * time.Second)
		s.sendAndClose(m, quietSet("a", "v")+quietSet("b", "v")+setRequest("c", "v"))
		time.Sleep(6 * time.Second)
		s.Net.Heal()
		s.awaitReady(m)
		s.wantValue(m, "a", "")
		if n := s.droppedWrites(m); n != 2 || !strings.Contains(log.String(), "writes without a reply may be lost") {
			s.t.Errorf("%d writes were counted, and the log is:\n%s", n, log.String())
		}
	})
}
