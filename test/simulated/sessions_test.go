//go:build integration

package simulated

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/cluster/group"
	"weensydb/internal/testutil/clustertest"
)

// TestSessions extends sessions by short touches under faults. Even seeds add a shard meanwhile.
func TestSessions(t *testing.T) {
	t.Parallel()
	var total counts
	for i := range seedCount(2) {
		seed := *firstSeed + i
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			runSeed(t, seed, &total, func(w *world) { disturbSessions(w, seed%2 == 0) })
		})
	}
	t.Logf("events:%v", &total)
	if total.byName[outlived] == 0 {
		t.Errorf("there are no %s", outlived)
	}
}

const outlived = "hits of sessions after their first expiry"

func disturbSessions(w *world, sharded bool) {
	w.load.actions = w.load.actions[:1]
	w.load.sharded = sharded
	w.addShard(0)
	w.awaitHealth()
	var stopping atomic.Bool
	var running sync.WaitGroup
	visitors := make([]visitor, 12)
	for i := range visitors {
		v := &visitors[i]
		v.textUser, v.rng = newTextUser(w.load, w.machines[i%len(w.machines)]), fork(w.rng)
		running.Go(func() { v.run(&stopping) })
	}
	w.running.Go(running.Wait)
	if sharded {
		w.enableShards()
		w.addShard(1)
	}
	w.disturb(4)
	w.awaitHealth()
	if leader := w.leader(pick(w.rng, w.shards...)); leader != nil {
		w.note(leader.name, "*** FAULT: partition from all nodes")
		w.cluster.Net.Isolate(leader.Host)
	}
	time.Sleep(5 * time.Second)
	w.repair()
	w.awaitLastingHealth()
	stopping.Store(true)
	running.Wait()
	for _, v := range visitors {
		for _, s := range v.ended {
			if w.unixSeconds(w.clocks.highest(0, s.missed)) < s.expiry {
				w.t.Errorf("a session was lost before any clock had reached its expiry: %+v", s)
			}
		}
	}
}

func (w *world) unixSeconds(reading time.Duration) int64 { return w.began.Add(reading).Unix() }

// A session is an item whose value is its key.
type session struct {
	key, token     string
	first, expiry  int64 // Unix seconds: of the set, and the earliest that it can have now
	uncertain      bool  // a touch with an unknown outcome may still take effect
	stored, missed time.Duration
}

// A visitor keeps one session at a time alive.
type visitor struct {
	*textUser
	rng     *rand.Rand
	current *session
	ended   []session // without a flush
}

func (v *visitor) run(stopping *atomic.Bool) {
	defer v.close()
	lifetime := pick[int64](v.rng, 2, 5, 15)
	for ; !stopping.Load() && v.load.life.Err() == nil; time.Sleep(upTo(v.rng, time.Second)) {
		visit := v.extend
		if v.current == nil {
			visit = v.begin
		}
		err := visit(time.Now().Unix() + lifetime)
		if v.load.report("visitor", "session", err); err != nil {
			v.addr = pick(v.rng, *v.load.addrs.Load()...)
		}
	}
}

func (v *visitor) begin(expiry int64) error {
	s := &session{key: v.load.unique("session"), first: expiry, expiry: expiry, stored: v.load.now()}
	lines, err := v.ask(fmt.Sprintf("ms %s %d T%d c\r\n%[1]s\r\n", s.key, len(s.key), expiry), "HD")
	if err == nil {
		s.token = strings.TrimPrefix(lines[0], "HD")
		v.current = s
	}
	return err
}

func (v *visitor) extend(expiry int64) error {
	s := v.current
	lines, err := v.ask(fmt.Sprintf("mg %s T%d c v\r\nmn\r\n", s.key, expiry), "MN")
	switch {
	case err != nil:
		s.uncertain = s.uncertain || outcomeOf(err) == unknown
		return err
	case lines[0] == "EN":
		v.current, s.missed = nil, v.load.now()
		if !v.load.items.flushedSince(s.stored) {
			v.ended = append(v.ended, *s)
		}
		return nil
	case !strings.HasSuffix(lines[0], s.token) || lines[1] != s.key:
		return fmt.Errorf("the session %+v has become %q", *s, lines)
	case !s.uncertain:
		s.expiry = expiry
	case time.Now().Unix() >= s.expiry: // a miss would no longer prove anything
		v.current = nil
	}
	if time.Now().Unix() > s.first {
		v.load.counts.add(outlived, 1)
	}
	return nil
}

// wantShortTouch touches a key through m, and checks whether the log of its shard grows by less than the value.
func (s script) wantShortTouch(m *clustertest.Member, key string, short bool) {
	s.t.Helper()
	value := strings.Repeat("value", 4000)
	s.ask(m, fmt.Sprintf("set %s 0 3 %d\n%s\n", key, len(value), value), "STORED", 1)
	leader := s.LeaderOf(m.Catalog().Owner([]byte(key)))
	before := leader.Counters().Log.SinceSnapshot
	s.ask(m, "gat 200 "+key+"\n", value, 1)
	if grown := int(leader.Counters().Log.SinceSnapshot - before); (grown < len(value)) != short {
		s.t.Errorf("the touch of %s has logged %d bytes", key, grown)
	}
}

func TestShortTouchesNeedFormatAndLeader(t *testing.T) {
	t.Parallel()
	runScript(t, "through a follower and another shard", func(s script) {
		s.Adjust = func(c *weensydb.Config) { c.Memory, c.ShortTouches = largeMemory, true }
		s.startInFormat(int(group.WatchedTouches)-1, 3)
		s.AddShard(1, 3)
		s.AwaitBalance()
		s.lead(s.Members[0])
		follower := s.Members[1]
		var keys [2]string
		for i := 0; keys[0] == "" || keys[1] == ""; i++ {
			keys[s.Members[0].Catalog().Owner(fmt.Append(nil, i))] = fmt.Sprint(i)
		}
		check := func(short ...bool) {
			for shard, key := range keys {
				s.wantShortTouch(follower, key, short[shard])
			}
		}
		check(false, false)
		s.upgradeAll()
		check(true, true)

		plain := s.Members[2]
		plain.Config.ShortTouches = false
		s.restart(plain, largeMemory)
		s.lead(plain)
		time.Sleep(4 * time.Second) // virtual; beyond the expiry of the set
		s.ask(follower, "get "+keys[0]+"\n", "VALUE", 1)
		check(false, true)

		s.ask(follower, "snapshot\n", "SNAPSHOT", 1) // so that the restart applies no change of membership
		plain.Config.ShortTouches = true
		s.restart(plain, largeMemory)
		s.lead(plain)
		check(true, true)
	})
}
