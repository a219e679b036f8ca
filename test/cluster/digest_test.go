//go:build linux

package cluster

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/engine"
)

// compareReplicas stops all nodes of an idle cluster, and compares the data in their directories.
func (b *testbed) compareReplicas() {
	b.t.Helper()
	for attempts := 1; !b.stopAndCompare(); attempts++ {
		if attempts == 5 {
			b.t.Fatal("the logs never have an entry in common")
		}
		for _, n := range b.nodes {
			n.start()
		}
		b.settle()
	}
}

// stopAndCompare returns false if no entry can be compared. The nodes that stop last can log more
// entries and take a snapshot beyond the end of the first one's log.
func (b *testbed) stopAndCompare() bool {
	b.t.Helper()
	var index uint64
	b.await("all nodes have applied the same entries", func() bool {
		same := b.refresh(b.nodes[0])
		index = b.statusOf(b.nodes[0]).Commit
		for _, s := range b.status.Nodes {
			same = same && s.Applied == index
		}
		return same
	})
	for _, n := range b.nodes {
		n.stop()
	}
	var stores []*storage.Storage
	for _, n := range b.nodes {
		s, err := storage.Open(storage.Options{Dir: n.dir, Memory: memory, Logger: slog.New(slog.DiscardHandler)})
		check(b.t, err)
		defer s.Close()
		stores, index = append(stores, s), max(index, s.Newest().Cursor.Index)
	}
	for _, s := range stores {
		if last, _ := s.LastIndex(); last < index {
			return false
		}
	}
	var want string
	for i, s := range stores {
		got, err := digest(s, index)
		check(b.t, err)
		if i == 0 {
			want = got
		} else if got != want {
			b.t.Errorf("at entry %d, %s has %s, but %s has %s", index, b.nodes[0].name, want, b.nodes[i].name, got)
		}
	}
	return true
}

// digest describes the state after the entry at index, as built from the snapshot and the log.
func digest(s *storage.Storage, index uint64) (text string, err error) {
	snapshot, checkpoint, err := s.OpenSnapshot()
	if err != nil {
		return "", err
	}
	defer snapshot.Close()
	e := engine.NewOffline(engine.Config{
		Memory: memory, MaxItemSize: s.Identity().MaxItemSize, Logger: slog.New(slog.DiscardHandler),
		Now: func() time.Time { return time.UnixMilli(0) }, Elapsed: func() time.Duration { return 0 },
	})
	defer e.Free()
	cursor := checkpoint.Start()
	err = e.Recover(func() error {
		err := e.Load(checkpoint.Image, snapshot, nil)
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
