package cluster

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/sys/disk"
	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/engine"
	"weensydb/internal/storage/store"
)

// A snapshotter writes, sends and receives snapshots.
type snapshotter struct {
	node  *Node
	tasks chan func() // run in order

	cancelled atomic.Bool
	stats     engine.SnapshotStats
	sent      atomic.Uint64
	shrinkage atomic.Pointer[engine.Shrinkage] // at the last observe
	overdue   atomic.Bool                      // likewise
	recheck   chan struct{}                    // holds one token, which asks for an observe

	// Only for the tasks:
	writer *storage.Writer // from a capture until it is published or discarded
	began  time.Time
	items  int64

	sending map[uint64]context.CancelFunc // by receiver; guarded by Node.mu
}

var errCancelled = errors.New("the snapshot was cancelled")

func (s *snapshotter) run() {
	for tick := time.Tick(shrinkageInterval); ; {
		select {
		case <-tick:
			s.observe()
			if err := s.node.storage.SaveHold(); err != nil {
				s.node.logger.Warn("cannot store the position of the archiver", "err", err)
			}
		case <-s.recheck:
			s.observe()
		case task := <-s.tasks:
			task()
		case <-s.node.life.Done():
			s.discard()
			return
		}
	}
}

func (s *snapshotter) capture() {
	n := s.node
	s.cancelled.Store(false)
	s.tasks <- func() {
		var image store.Image
		var err error
		s.began = time.Now()
		if s.writer, err = n.storage.CreateSnapshot(); err == nil {
			image, s.items, err = n.table.engine.CaptureBeside(growingLog{n.storage}, s.writers(), s.block)
		}
		if err != nil {
			if s.discard(); err != errCancelled {
				s.stats.Record(0, err)
			}
		}
		n.step(func() { n.replica.Captured(image, err) })
	}
}

// writers returns how many goroutines write a snapshot. If a new member needs it, a second one continues while the
// first waits for an fsync.
func (s *snapshotter) writers() int {
	n := s.node
	lacksMember := n.storage.Newest().Membership.LastID < n.view.members().LastID
	if lacksMember && n.table.currentLeader() != nil {
		return 2
	}
	return 1
}

// growingLog is a member's engine.GrowingLog.
type growingLog struct{ *storage.Storage }

func (l growingLog) SinceSnapshot() int64 {
	log, _ := l.Storage.SinceSnapshot()
	return log
}

func (s *snapshotter) block(raw []byte) error {
	if s.cancelled.Load() {
		return errCancelled
	}
	return s.writer.Block(raw)
}

func (s *snapshotter) discard() {
	if s.writer != nil {
		s.writer.Abort()
		s.writer = nil
	}
}

func (s *snapshotter) publish(c group.Checkpoint, followers []uint64) {
	n := s.node
	s.tasks <- func() {
		err := s.writer.Publish(c, followers)
		s.writer = nil
		took := time.Since(s.began)
		if s.stats.Record(took, err); err == nil {
			n.table.engine.NotePublished()
			s.observe()
			_, size := n.storage.SinceSnapshot()
			n.logger.Info("snapshot taken", "index", c.Cursor.Index, "position", c.Image.Position, "items", s.items, "bytes", size, "took", took.Round(time.Millisecond).String())
		}
		n.step(func() { n.replica.Published(err) })
	}
}

// send starts to send the newest snapshot. If one is on its way to that node, its result counts.
func (s *snapshotter) send(m *pb.Message) {
	n, to := s.node, m.GetTo()
	if s.sending[to] != nil {
		return
	}
	ctx, cancel := context.WithCancel(n.life)
	s.sending[to] = cancel
	n.running.Go(func() {
		defer cancel()
		err := s.transmit(ctx, m)
		if err == nil {
			s.sent.Add(1)
		} else if ctx.Err() == nil {
			n.logger.Warn("cannot send a snapshot", "node", to, "err", err)
			chans.Sleep(ctx, n.config.ElectionTimeout) // Raft would try again at the next heartbeat
		}
		n.step(func() {
			delete(s.sending, to)
			n.replica.SnapshotSent(to, err == nil)
		})
	})
}

func (s *snapshotter) transmit(ctx context.Context, m *pb.Message) error {
	n := s.node
	snapshot, checkpoint, err := n.storage.OpenSnapshot()
	if err != nil {
		return err
	}
	defer snapshot.Close()
	n.logger.Info("sending a snapshot", "node", m.GetTo(), "index", checkpoint.Cursor.Index, "bytes", snapshot.Size)
	m.Snapshot = checkpoint.Snapshot()
	body := n.bandwidth.CountReader(io.NewSectionReader(snapshot, 0, snapshot.Size))
	return n.transport.SendSnapshot(ctx, m, snapshot.Size, body)
}

func (s *snapshotter) stopSending() {
	for _, cancel := range s.sending {
		cancel()
	}
}

// receive stores and verifies a snapshot, and only then shows it to Raft.
func (s *snapshotter) receive(m *pb.Message, size int64, body io.Reader) error {
	n := s.node
	n.logger.Info("receiving a snapshot", "from", m.GetFrom(), "bytes", size)
	progress := n.view.begin("receiving a snapshot", n.logger)
	defer progress.end()
	received, err := n.storage.Receive(&progressReader{source: body, progress: progress, total: size})
	if disk.IsFull(err) {
		n.step(n.replica.NoSpaceForSnapshot)
	}
	if err != nil {
		return err
	}
	m.Snapshot = received.Checkpoint.Snapshot()
	installed := false
	if n.step(func() { installed = n.replica.ReceiveSnapshot(m) }); !installed {
		received.Discard()
	}
	return nil
}
