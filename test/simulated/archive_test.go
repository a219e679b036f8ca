package simulated

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
)

// TestArchive archives a cluster of three voters per shard under faults. A quarter of the seeds have no shards.
func TestArchive(t *testing.T) {
	testutil.SoakOnly(t)
	searchArchive(t, 3, func(a *archiving) {
		a.load.sharded = !a.chance(4)
		a.disturbArchive(1)
	})
}

// TestArchiveOfSmallShards has up to three shards of one node each, which costs less than one of three nodes.
func TestArchiveOfSmallShards(t *testing.T) {
	testutil.SoakOnly(t)
	searchArchive(t, 3, func(a *archiving) {
		a.voters = 1
		a.load.sharded = true
		a.disturbArchive(2)
	})
}

// disturbArchive adds shards up to an ID, flushes, and may remove shard 1.
func (a *archiving) disturbArchive(lastShard int) {
	a.maxSkew = pick(a.rng, time.Millisecond, 300*time.Millisecond, time.Second)
	a.keep = pick(a.rng, time.Hour, time.Hour, time.Hour, 10*time.Second)
	a.baseEvery = pick(a.rng, 4*time.Second, 8*time.Second, time.Hour)
	a.journal.singleKeys.Store(a.chance(4))
	a.addShard(0)
	a.awaitHealth()
	a.addArchiver()
	if a.chance(3) {
		a.addArchiver()
	}
	if a.load.sharded {
		a.enableShards()
		a.addShard(1)
	}
	a.disturb(3)
	a.awaitLastingHealth()
	a.lull()
	if a.chance(2) {
		a.ask("flush", a.journal.flush)
	} else {
		a.ask("delayed flush", a.journal.flushLater)
	}
	if lastShard == 2 && a.chance(2) {
		a.addShard(2)
	}
	if a.load.sharded && a.chance(2) {
		a.awaitHealth()
		a.excuses = append(a.excuses, shardIsGone)
		a.removeShard(1)
	}
	a.disturb(3)
}

// TestArchiveOfFullCluster restores a cluster that evicts. Odd seeds have two shards.
func TestArchiveOfFullCluster(t *testing.T) {
	testutil.SoakOnly(t)
	searchArchive(t, 1, func(a *archiving) {
		a.setEviction(weensydb.EvictExpiring)
		a.restores = 10
		a.maxSkew = 300 * time.Millisecond
		a.load.sharded = !a.cluster.LeaseReads
		a.addShard(0)
		a.awaitHealth()
		a.addArchiver()
		a.awaitFlood(machineMemory / 2)
		if a.load.sharded {
			a.enableShards()
			a.addShard(1)
			a.awaitHealth()
			a.awaitFlood(machineMemory)
		}
		a.disturb(2)
	})
}

// TestArchiveScripts has cases that the search reaches too seldom. Each shard is one node.
func TestArchiveScripts(t *testing.T) {
	t.Parallel()
	for name, steps := range map[string]func(*archiving){
		"late decisions": func(a *archiving) { a.useTransactions(0) },
		"late votes":     func(a *archiving) { a.useTransactions(1) },
		"flushes":        (*archiving).useFlushes,
		"failing disk":   (*archiving).useFailingDisk,
		"removal":        (*archiving).useRemoval,
		"busy shard":     (*archiving).useBusyShard,
		"clock jumps":    (*archiving).useJumpingClock,
		"late commit":    (*archiving).useLateCommit,
		"older copy":     (*archiving).useOlderCopy,
		"shard down":     (*archiving).useShardThatIsDown,
	} {
		t.Run(name, func(t *testing.T) {
			if name != "late decisions" {
				testutil.SoakOnly(t)
			}
			searchArchive(t, 1, func(a *archiving) {
				a.voters = 1
				a.restores = testutil.Pick(10, 100)
				a.baseEvery = time.Hour
				a.journal.paused.Store(true)
				a.maxSkew = time.Millisecond
				a.load.sharded = true
				a.addShard(0)
				a.awaitHealth()
				a.enableShards()
				a.addShard(1)
				a.awaitHealth()
				a.journal.paused.Store(false)
				steps(a)
			})
		})
	}
}

// write has the writers hardly pause for a time.
func (a *archiving) write(length time.Duration) {
	a.load.startBurst(length)
	time.Sleep(length)
}

// skewShard sets one shard's clock ahead by too little to excuse a refusal, and starts an archiver.
func (a *archiving) skewShard(id int) {
	a.steady = true
	a.maxSkew = 1500 * time.Millisecond
	a.machines[id].usualSkew = a.maxSkew
	a.repair()
	a.addArchiver().skew.Store(int64(5 * time.Second))
}

func (a *archiving) useTransactions(ahead int) {
	a.skewShard(ahead)
	a.write(time.Second)
}

func (a *archiving) useFlushes() {
	a.journal.singleKeys.Store(true)
	a.skewShard(0)
	a.load.startBurst(500 * time.Millisecond)
	a.ask("flush", a.journal.flush)
	time.Sleep(2 * time.Second)
	a.ask("delayed flush", a.journal.flushLater)
}

// useFailingDisk allows no gap if a node stops because it cannot read the log for the archiver. The stop mostly
// overtakes the error of that read, so the disk fails several times.
func (a *archiving) useFailingDisk() {
	host, m := a.addArchiver().Host, a.machines[1]
	for range 5 {
		a.cluster.Net.Isolate(host)
		a.write(200 * time.Millisecond)
		m.kill()
		a.awaitHealth()
		m.failEvery("read")
		a.cluster.Net.Heal()
		a.await("the node does not stop", func() error {
			if !m.current.hasEnded() {
				return errors.New("it has not read its log")
			}
			return nil
		})
		a.world.repair()
		a.awaitHealth()
	}
}

// useRemoval allows no gap, because the archiver stays connected. One client adds keys to a slot before and
// after its move, so that a restore has a hole if it takes later writes from the target than from the source.
func (a *archiving) useRemoval() {
	a.journal.singleKeys.Store(true)
	a.skewShard(1)
	// A move advances the target's clock to the source's last expiry. A recent one would cancel the skew.
	a.pause()
	time.Sleep(7 * time.Second)
	w := &writer{journal: a.journal, user: newTextUser(a.load, a.machines[0]), rng: fork(a.rng)}
	defer w.user.close()
	moved := func() bool { return a.catalog().Owner([]byte(w.newItem(0).key)) == 0 }
	for w.chapter == nil || moved() {
		w.beginChapter()
	}
	addKey := func() {
		c := w.newItem(0)
		c.key, c.expiry = c.key+c.value, 0
		must(a.t, w.perform(c.request(), "STORED", "NOT_STORED", c))
	}
	addKey()
	a.removeShard(1)
	a.await("the slot does not move", func() error {
		addKey()
		if !moved() {
			return errors.New("shard 1 has it")
		}
		return nil
	})
	addKey()
	a.targets = append(a.targets, a.now())
}

// useBusyShard takes bases while the position of shard 1 runs ahead of that of shard 0. With several clients,
// shard 1 has always just logged a write when a backup begins.
func (a *archiving) useBusyShard() {
	a.baseEvery = time.Second
	a.addArchiver()
	a.journal.singleKeys.Store(true) // a transaction would raise the position of shard 0
	pipeline := strings.Repeat("ma "+a.newKeyOn(1)+" N0\r\n", 5) + "mn\r\n"
	end := a.now() + 5*time.Second
	var clients sync.WaitGroup
	for range 4 {
		u, rng := newTextUser(a.load, a.machines[1]), fork(a.rng)
		clients.Go(func() {
			defer u.close()
			for ; a.now() < end; time.Sleep(upTo(rng, 20*time.Millisecond)) {
				if _, err := u.ask(pipeline, "MN"); err != nil {
					a.t.Error(err)
					return
				}
			}
		})
	}
	clients.Wait()
}

// useJumpingClock sets one shard's clock ahead and corrects it, with writes before, between and after.
func (a *archiving) useJumpingClock() {
	a.addArchiver()
	a.write(200 * time.Millisecond)
	a.lull() // the times after the jumps may all be ambiguous
	for _, jump := range []time.Duration{3 * time.Second, year} {
		time.Sleep(time.Second)
		a.machines[1].setSkew(jump)
		time.Sleep(500 * time.Millisecond)
		a.repair()
		time.Sleep(4 * time.Second)
	}
}

// useLateCommit has shard 1 set its clock back after the decision of a transaction, and before its own commit.
func (a *archiving) useLateCommit() {
	a.addArchiver()
	a.lull() // the times after the jump may all be ambiguous
	a.pause()
	first, second := a.machines[0], a.machines[1]
	ask := func(m *machine, request, want string) {
		u := newTextUser(a.load, m)
		defer u.close()
		_, err := u.ask(request, want)
		must(a.t, err)
	}
	key := a.newKeyOn(1)
	ask(first, "begin\r\nset "+key+" 0 86400 1\r\n1\r\nprepare late\r\n", "PREPARED")
	a.cluster.Net.Cut(first.Host, second.Host)
	ask(first, "commit late\r\n", "COMMITTED")

	increments := strings.Repeat("ma "+a.newKeyOn(1)+" N0\r\n", 50) + "mn\r\n"
	second.setSkew(year)
	ask(second, increments, "MN") // its position passes that of the decision
	a.repair()
	ask(second, increments, "MN")
	a.cluster.Net.Heal()
}

// newKeyOn returns a key that belongs to the given shard and is not in the journal.
func (a *archiving) newKeyOn(id int) string {
	for {
		if key := a.load.unique("key"); a.catalog().Owner([]byte(key)) == id {
			return key
		}
	}
}

// useOlderCopy replaces the directory of shard 1, whose log then grows beyond the archiver's position.
func (a *archiving) useOlderCopy() {
	a.forked = true
	a.excuses = []string{"older copy"}
	a.journal.singleKeys.Store(true)
	a.addArchiver()
	a.write(time.Second)
	a.pause()
	m, older, lost := a.machines[1], a.cluster.Add(), a.journal.begin()
	m.kill()
	older.CopyDisk(m.Member)
	a.awaitHealth()
	a.journal.paused.Store(false)
	a.write(time.Second)
	a.pause()
	a.awaitArchive()

	a.stopArchivers(true)
	lost.decided = a.now()
	m.kill()
	m.CopyDisk(older)
	lost.ack = a.now()
	catalog := a.catalog()
	a.journal.undo(lost, func(key string) bool { return catalog.Owner([]byte(key)) == 1 })
	a.awaitHealth()
	a.journal.paused.Store(false)
	a.write(2 * time.Second)
	a.repair()
}

const shardIsGone = "was removed, given up or recovered"

// searchArchive is search for a scenario with an archive.
func searchArchive(t *testing.T, few uint64, scenario func(*archiving)) {
	t.Parallel()
	few = seedCount(few)
	var total counts
	for seed := *firstSeed; seed < *firstSeed+few; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			runSeed(t, seed, &total, func(w *world) { scenario(w.useArchive()) })
		})
	}
	t.Logf("%d seeds:%v", few, &total)
	for _, event := range []string{"restored: time", "restored exactly: time", "restored exactly: latest"} {
		if allDefaultSeeds() && total.byName[event] == 0 {
			t.Errorf("the default seeds have no %q", event)
		}
	}
}
