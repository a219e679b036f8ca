package simulated

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/storage"
)

// addShard starts empty machines with one command line, and their clients.
func (w *world) addShard(id int) {
	s := &shard{id: id, complete: id == 0} // the founders of a cluster survive the loss of a disk
	w.shards = append(w.shards, s)
	rng := fork(w.rng)
	for range w.voters {
		w.addMachine(s, rng)
	}
	for _, m := range w.members(s) {
		m.start()
		w.load.startClients(m, rng)
	}
}

func (w *world) enableShards() {
	if err := w.machines[0].Admin().EnableShards(w.life); err != nil {
		w.t.Fatalf("enabling shards in a healthy cluster: %v", err)
	}
}

func (w *world) removeShard(id int) {
	w.shards[id].leaving = true
	w.shards[id].complete = false
	w.note("operator", "removes shard %d", id)
	w.counts.add("shards removed", 1)
	w.await("a shard cannot be removed", func() error {
		err := w.machines[0].Admin().RemoveShard(w.life, id)
		// A leader learns only from its followers' next reports that their disks have space again.
		if err != nil && !strings.Contains(err.Error(), "the disk of a shard is full") {
			w.t.Fatalf("removing a shard from a healthy cluster: %v", err)
		}
		return err
	})
}

// inBackground runs a task of the operator beside the faults.
func (w *world) inBackground(task func()) {
	w.tasks.Add(1)
	w.running.Go(func() {
		defer w.tasks.Add(-1)
		task()
	})
}

// startTask starts a task through any machine. A fault may make it fail.
func (w *world) startTask(rng *rand.Rand) {
	name := pick(rng, "transfer", "transfer", "snapshot", "backup", "backup", "flush", "bulk")
	if name == "flush" && w.load.workflow != nil { // it would remove the results
		name = "backup"
	}
	m := pick(rng, w.machines...)
	operator, l := m.Admin(), w.load
	w.note("operator", "%s through %s", name, m.name)
	w.inBackground(func() {
		s := newTextUser(l, m)
		defer s.close()
		switch name {
		case "transfer":
			ctx, cancel := l.context()
			defer cancel()
			_, err := operator.Transfer(ctx, 0)
			l.report("operator", name, failed(unknown, err))
		case "snapshot":
			_, err := s.maintain("snapshot\r\n", "SNAPSHOT ")
			l.report("operator", name, err)
		case "backup":
			l.report("operator", name, l.backUp(s))
		case "flush":
			l.report("operator", name, l.flush(s))
		case "bulk":
			l.report("operator", name, s.storeBulk())
		}
	})
}

// isExpendable reports whether a machine's shard survives its loss.
func (w *world) isExpendable(m *machine) bool {
	if w.voters == 1 {
		return false
	}
	if !m.shard.complete {
		w.note("operator", "skips that: shard %d is not complete", m.shard.id)
		w.counts.add("faults skipped in an incomplete shard", 1)
	}
	return m.shard.complete
}

// loseDisk lets a machine join again at its address, where it replaces its former self.
func (w *world) loseDisk(m *machine, _ *rand.Rand) {
	if w.isExpendable(m) {
		m.shard.complete = false
		m.powerOff()
		m.ReplaceDisk()
	}
}

// replaceMachine starts a new machine, and removes a member until the cluster confirms that.
func (w *world) replaceMachine(old *machine, rng *rand.Rand) {
	status := old.status()
	if !status.Voter || !w.isExpendable(old) {
		return
	}
	old.shard.complete = false
	var admins []admin.Client
	for _, m := range w.members(old.shard) {
		if m != old {
			admins = append(admins, m.Admin())
		}
	}
	old.leaving = true
	m := w.addMachine(old.shard, rng)
	m.start()
	w.load.startClients(m, rng)
	pause := upTo(rng, 2*time.Second)
	w.inBackground(func() {
		for attempt := 0; w.life.Err() == nil; attempt++ {
			time.Sleep(pause)
			ctx, cancel := context.WithTimeout(w.life, patience)
			err := admins[attempt%len(admins)].Remove(ctx, status.ID)
			cancel()
			w.note("operator", "removal of node %d: %v", status.ID, err)
			if err == nil || strings.Contains(err.Error(), fmt.Sprintf("node %d is not a member", status.ID)) {
				return
			}
			pause = time.Second
		}
	})
}

// recoverShard follows the manual after the loss of two disks. The survivor has the newest log,
// so no acknowledged write may be lost.
func (w *world) recoverShard(m *machine, _ *rand.Rand) {
	splitsArchive := w.archive != nil && !w.load.sharded // the database would get a new identity
	if splitsArchive || !m.status().Voter || !w.isExpendable(m) {
		return
	}
	m.shard.complete = false
	members := w.members(m.shard)
	ends := map[*machine][2]uint64{}
	for _, m := range members {
		m.powerOff()
	}
	for _, m := range members {
		m.repairDisk()
		ends[m] = m.endOfLog()
	}
	survivor := slices.MaxFunc(members, func(a, b *machine) int {
		return cmp.Or(cmp.Compare(ends[a][0], ends[b][0]), cmp.Compare(ends[a][1], ends[b][1]))
	})
	w.note("operator", "recovers shard %d from %s", m.shard.id, survivor.name)
	w.load.recovered.Store(true)
	_, err := storage.Recover(survivor.StorageOptions(), "")
	must(w.t, err)
	for _, m := range members {
		if m != survivor {
			m.ReplaceDisk()
		}
	}
}

// endOfLog returns the term and the index of a stopped machine's last entry, or zeros if it has none.
func (m *machine) endOfLog() [2]uint64 {
	s, err := storage.Open(m.StorageOptions())
	if err == storage.ErrEmpty {
		return [2]uint64{}
	}
	must(m.world.t, err)
	defer s.Close()
	index, _ := s.LastIndex()
	term, _ := s.Term(index)
	return [2]uint64{term, index}
}
