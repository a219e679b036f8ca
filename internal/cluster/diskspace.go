package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/engine"
)

// shrinkageInterval is how often a node observes the size of its data.
const shrinkageInterval = time.Second

// A shrinkingStorage makes a snapshot due by the rules of engine.Shrinkage. Each node applies them by itself.
type shrinkingStorage struct {
	*storage.Storage
	snapshots *snapshotter
}

// Overdue runs within a step, which must not wait for the Table's locks. The data may have shrunk since it was
// last observed, so the snapshotter confirms the result first.
func (s shrinkingStorage) Overdue() bool {
	if !overdue(s.Storage, s.snapshots.shrinkage.Load()) {
		return false
	}
	chans.Signal(s.snapshots.recheck)
	return s.snapshots.overdue.Load()
}

func overdue(s *storage.Storage, shrunk *engine.Shrinkage) bool {
	return shrunk.Due || s.OverdueWithout(shrunk.Log+shrunk.Growth, shrunk.Records)
}

func (s *snapshotter) observe() {
	shrunk := new(engine.Shrinkage)
	s.node.table.withEngine(func(e *engine.Engine) { *shrunk = e.Shrinkage() })
	s.shrinkage.Store(shrunk)
	s.overdue.Store(overdue(s.node.storage, shrunk))
}

// requestOfOthers has each other member take a snapshot that includes all that is committed. It skips
// those that are unavailable, so that it works whenever the cluster does.
func (s *snapshotter) requestOfOthers(ctx context.Context) error {
	n := s.node
	call := admin.TakeSnapshot.NewCall(admin.SnapshotRequest{Index: n.commit.Load()})
	others := slices.DeleteFunc(slices.Clone(n.view.members().Members), func(m group.Member) bool { return m.ID == n.identity.Node })
	return errors.Join(chans.InParallel(others, func(m group.Member) error {
		reachable := func(context.Context) bool { return n.view.heardWithin(m.ID, 2*n.config.ElectionTimeout) }
		err := errors.New("it is unreachable")
		if reachable(ctx) {
			_, err = n.config.sendWhile(ctx, n.surveyor.addressOf(m), n.identity.Cluster, call, reachable)
		}
		if admin.IsRefusal(err) {
			return fmt.Errorf("node %d: %v", m.ID, err)
		}
		if err != nil {
			n.logger.Warn("a node has not taken the requested snapshot", "node", m.ID, "err", err)
		}
		return nil
	})...)
}

// answerRequest takes a snapshot for the leader, once the Table has an entry.
func (s *snapshotter) answerRequest(ctx context.Context, q admin.SnapshotRequest) (admin.None, error) {
	n := s.node
	giveUp := time.Now().Add(n.config.leaderWait())
	for status, _ := n.view.current(); status.Applied < q.Index || status.Rebuilding; status, _ = n.view.current() {
		if time.Now().After(giveUp) || !chans.Sleep(ctx, n.config.ElectionTimeout/100) {
			return admin.None{}, admin.Temporary(errors.New("it is catching up"))
		}
	}
	return admin.None{}, n.awaitSnapshot(ctx, admin.Temporary(errStopping))
}

// heardWithin reports whether a peer's last report is that recent.
func (v *view) heardWithin(id uint64, d time.Duration) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return time.Since(v.peer(id).heard) <= d
}
