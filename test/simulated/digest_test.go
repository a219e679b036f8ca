package simulated

import (
	"errors"
	"fmt"
	"time"

	"weensydb/internal/backend/config"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/engine"
)

// compareReplicas kills all nodes of an idle cluster, and compares the data in their directories.
func (w *world) compareReplicas() {
	applied := map[*shard]uint64{}
	w.await("the replicas differ", func() error {
		for _, m := range w.machines {
			applied[m.shard] = m.status().Applied
		}
		for _, m := range w.machines {
			if s := m.status(); s.Applied != applied[m.shard] || s.Commit != s.Applied {
				return fmt.Errorf("%s has applied entry %d of %d, and another node %d", m.name, s.Applied, s.Commit, applied[m.shard])
			}
		}
		return nil
	})
	w.end()
	for _, m := range w.machines {
		m.kill()
	}
	want := map[*shard]string{}
	for _, m := range w.machines {
		got, err := m.digest(applied[m.shard])
		if err != nil {
			w.t.Fatalf("the directory of %s: %v", m.name, err)
		}
		if want[m.shard] != "" && got != want[m.shard] {
			w.t.Errorf("at entry %d, %s has %s, but another node has %s", applied[m.shard], m.name, got, want[m.shard])
		}
		want[m.shard] = got
	}
}

// digest describes the state after the entry at index, as built from the snapshot and the log.
func (m *machine) digest(index uint64) (string, error) {
	m.SetSyncTime(0)
	s, err := storage.Open(m.StorageOptions())
	if err != nil {
		return "", err
	}
	defer s.Close()
	snapshot, checkpoint, err := s.OpenSnapshot()
	if err != nil {
		return "", err
	}
	defer snapshot.Close()
	e := engine.NewOffline(config.Settings{
		Memory: m.Config.Memory, MaxItemSize: s.Identity().MaxItemSize,
		Logger: m.world.logger(m.world.t, m.name, func() bool { return true }),
		Now:    func() time.Time { return time.UnixMilli(0) }, Elapsed: func() time.Duration { return 0 },
	})
	defer e.Free()
	cursor := checkpoint.Start()
	err = e.Recover(func() error {
		err := engine.LoadTable(e.Table(), checkpoint.Image, snapshot, nil)
		for err == nil && cursor.Index < index {
			entries, failed := s.Entries(cursor.Index+1, index+1, group.RoundBytes)
			err = failed
			for _, entry := range entries {
				err = errors.Join(err, cursor.Apply(e.Table(), entry))
			}
		}
		return err
	})
	if err != nil {
		return "", err
	}
	sum, _ := group.Digest(e.Table())
	return fmt.Sprintf("digest %016x, position %d, next ID %d, term %d", sum, cursor.Position, cursor.NextID, cursor.Term), nil
}
