//go:build integration

package simulated

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/base/sys/network"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
)

// TestSurvivors recovers a shard from a node that has stopped at a random time in the life of the cluster.
// That loses acknowledged writes, so the other searches cannot do it. Whatever has survived must stay.
func TestSurvivors(t *testing.T) {
	t.Parallel()
	count := seedCount(3)
	var total counts
	for seed := *firstSeed; seed < *firstSeed+count; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			clustertest.SimulateSeed(t, seed, func(t *testing.T, c *clustertest.Cluster) {
				c.LogLimit = 256 << 10
				l := &life{Cluster: c, t: t, rng: rand.New(rand.NewPCG(seed, 0)), total: &total, victim: []int{0, 0, 1}[seed%3]}
				l.run()
				l.loseQuorum()
				l.check()
			})
		})
	}
	t.Logf("%d seeds:%v", count, &total)
}

// A life is the history of a cluster, in which all keys are rewritten after each step.
type life struct {
	*clustertest.Cluster
	t     *testing.T
	rng   *rand.Rand
	total *counts

	victim   int // the shard that loses its quorum
	survivor *clustertest.Member
	removed  bool // the last shard has come and gone

	round int
	keys  [64]survivingKey
}

type survivingKey struct {
	cas       uint64 // the highest
	oldest    int    // the lowest round that it may have after the recovery; 0: it may be absent
	elsewhere bool   // another shard than the victim has owned it in the last round
}

func keyName(i int) string { return fmt.Sprint("k", i) }

func (l *life) run() {
	l.Start(3)
	steps := []func(){l.EnableShards, func() { l.grow(1) }, l.flush}
	if l.victim == 0 && l.rng.IntN(3) == 0 {
		steps = append(steps, func() { l.shrink(1) })
	} else if l.rng.IntN(2) == 0 {
		steps = append(steps, func() { l.grow(2) }, func() { l.shrink(2) })[:4+l.rng.IntN(2)]
	}
	stopsAt := l.rng.IntN(len(steps))
	if l.victim != 0 {
		stopsAt = max(stopsAt, 1)
	}
	l.write()
	for i, step := range steps {
		before := i == stopsAt && (l.victim == 0 || i > 1) && l.rng.IntN(2) == 0
		if before {
			l.stopSurvivor(i)
		}
		step()
		if i == stopsAt && !before { // slots may be moving
			time.Sleep(upTo(l.rng, 600*time.Millisecond))
			l.stopSurvivor(i)
		}
		l.settle()
		l.write()
	}
}

func (l *life) members(shard int) []*clustertest.Member {
	return slices.DeleteFunc(slices.Clone(l.Members), func(m *clustertest.Member) bool { return m.Shard != shard || m.Node == nil })
}

func (l *life) grow(id int) {
	seed := l.Leader().Peer
	for range 3 {
		m := l.Add()
		m.Shard, m.Join = id, []string{seed}
		m.Start()
	}
	testutil.Eventually(l.t, "the shard has its voters", func() bool {
		return !slices.ContainsFunc(l.members(id), func(m *clustertest.Member) bool { return !m.Status().Voter || m.Status().Changing })
	})
}

func (l *life) shrink(id int) {
	must(l.t, l.Leader().Admin().RemoveShard(l.t.Context(), id))
	l.removed = true
}

// settle waits until the nodes of a removed shard have stopped, and no slot moves.
func (l *life) settle() {
	if l.removed {
		for _, m := range l.members(l.Members[len(l.Members)-1].Shard) {
			testutil.Eventually(l.t, "the node of a removed shard stops", func() bool { return m.Err() != nil })
			m.Stop()
		}
	}
	l.AwaitBalance()
}

func (l *life) connect() *client.Client {
	return dbtest.Connect(l.t, client.Config{Addr: l.Leader().Config.Memcache[0], Conns: 1})
}

func (l *life) flush() {
	conn, err := network.Default.Dial(l.t.Context(), l.Leader().Config.Memcache[0])
	must(l.t, err)
	defer conn.Close()
	testutil.Talk(l.t, conn, "flush_all\r\n", "OK\r\n")
	for i := range l.keys {
		l.keys[i].oldest = 0
	}
}

// write stores the next round in all keys, and lets all running nodes log it.
func (l *life) write() {
	l.round++
	db, catalog := l.connect(), l.Leader().Catalog()
	for i := range l.keys {
		k := &l.keys[i]
		must(l.t, db.Set(l.t.Context(), keyName(i), []byte(strconv.Itoa(l.round))))
		item, err := db.Get(l.t.Context(), keyName(i))
		must(l.t, err)
		if item.CAS <= k.cas {
			l.t.Errorf("%s has the CAS token %d after %d", keyName(i), item.CAS, k.cas)
		}
		k.cas = item.CAS
		onVictim := catalog == nil && l.victim == 0 || catalog != nil && catalog.Owner([]byte(keyName(i))) == l.victim
		if l.survivor == nil || !onVictim {
			k.oldest = l.round
		} else if k.elsewhere {
			k.oldest = 0 // it has moved to the victim, perhaps without the survivor
		}
		k.elsewhere = !onVictim
	}
	time.Sleep(100 * time.Millisecond)
}

func (l *life) stopSurvivor(step int) {
	l.survivor = l.FollowerOf(l.victim)
	l.survivor.PowerOff()
	l.total.add(fmt.Sprintf("survivors of shard %d from step %d", l.victim, step), 1)
}

// loseQuorum destroys the victim's other nodes, and follows the manual and the messages.
func (l *life) loseQuorum() {
	ctx, s := l.t.Context(), l.survivor
	lost := l.members(l.victim)
	for _, m := range lost {
		m.PowerOff()
		m.ReplaceDisk()
	}
	r, err := storage.Recover(s.StorageOptions(), "")
	must(l.t, err)
	s.Join = []string{lost[0].Peer, lost[1].Peer}
	others := l.members(1 - l.victim)
	if len(others) > 0 && (!r.Sharded || l.victim != 0 || l.rng.IntN(2) == 0) { // otherwise their calls must suffice
		s.Join = append(s.Join, pick(l.rng, others...).Peer)
	}
	if err := s.TryStart(l.Key); !r.Sharded && len(others) > 0 {
		if err == nil || !strings.Contains(err.Error(), "cluster shard abandon") {
			l.t.Fatalf("the start of a survivor from before shards: %v", err)
		}
		l.total.add("survivors from before shards", 1)
		living, err := others[0].Admin().Catalog(ctx)
		must(l.t, err)
		_, err = storage.Replace(s.StorageOptions(), "", living)
		must(l.t, err)
		s.Start()
	} else {
		must(l.t, err)
	}
	if !r.Sharded && len(others) == 0 {
		l.EnableShards()
	}
	if l.victim == 0 && l.removed && len(others) == 0 && s.Catalog().Find(1) != nil {
		l.total.add("removed shards given up", 1)
		must(l.t, s.Admin().AbandonShard(ctx, 1))
	}
	for _, m := range lost {
		m.Join = []string{s.Peer}
		m.Start()
	}
	l.AwaitBalance()
}

func (l *life) check() {
	db := l.connect()
	for i, k := range l.keys {
		item, err := db.Get(l.t.Context(), keyName(i))
		if !errors.Is(err, client.ErrNotFound) {
			must(l.t, err)
		}
		if round, _ := strconv.Atoi(string(item.Value)); round < k.oldest {
			l.t.Errorf("%s is from round %d of %d, but round %d has survived", keyName(i), round, l.round, k.oldest)
		}
	}
	l.write()
	l.flush() // it needs all shards
	for _, m := range l.Members {
		if m.Node != nil && m.Err() != nil {
			l.t.Errorf("a node of shard %d has stopped: %v", m.Shard, m.Err())
		}
	}
}
