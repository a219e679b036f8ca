package raftsim

import (
	"errors"
	"iter"
	"slices"

	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/replica"
	"weensydb/internal/storage/store"
)

// Run implements replica.Host.
func (n *node) Run(job replica.Job) {
	if n.job.Kind != 0 || job.Kind == replica.Load && n.capture != nil {
		n.run.fail(violated(NoStop, "node %d starts job %d too early", n.disk.id, job.Kind))
	}
	n.job = job
	usual := n.run.Sync / 4
	if job.Kind == replica.Load {
		n.loading, usual = n.disk.durable.snapshot, n.run.Sync*4
		if n.run.mix.sluggish && n.run.commands == nil && n.chance(2) { // long enough to win an election meanwhile
			usual = 4 * n.run.Timeout
		}
	}
	if term := n.disk.visible.state.Term; job.Kind == replica.Lead && n.log.term != term {
		n.log.term, n.log.position = term, job.Cursor.Position
	}
	n.after(jobTimer, n.work(usual))
}

func (n *node) finishJob() {
	var result replica.Result
	switch job := n.job; job.Kind {
	case replica.Load:
		if n.table != nil {
			n.table.free()
		}
		n.table, result.Err = loadTable(n.loading, n.log)
		result.Table, result.Cursor = n.table.Table, n.loading.checkpoint.Start()
		n.handedOver = false
	case replica.Apply:
		if n.chance(4) { // as if the entries were large
			job.Last = job.Cursor.Index + 1
		}
		if result = job.Apply(n.disk, n.table.Table); result.Err == nil {
			if n.chance(8) {
				n.table.sweep(0)
			}
			n.compare(result.Cursor.Index)
		}
		n.handedOver = false
	case replica.Undo:
		result.Err = n.undo(job.Cursor.Index)
	case replica.Lead:
		n.lead()
	case replica.Resign, replica.Abort:
		n.serving = false
		if n.leader != nil && !n.resigned {
			n.leader.Resign()
			n.resigned = n.leader.Advance()
		}
		for _, o := range slices.Clone(n.calls) {
			if o.waiter != nil && o.origin == nil {
				n.table.Abandon(o.waiter, n.elapsed())
			}
		}
		if (len(n.calls) > 0 || n.leader != nil && !n.resigned) && n.log.term != 0 {
			n.after(jobTimer, n.run.Latency)
			return
		}
		n.calls = nil
	}
	n.job = replica.Job{}
	n.replica.Finished(result)
}

func (n *node) lead() {
	if n.handedOver {
		n.run.count("transfer failed")
	}
	n.run.count("leader")
	n.tell("serves clients")
	n.table.Restart(n.elapsed(), n.job.Cursor.Position) // rule 6 of package replica
	n.serving, n.handedOver, n.leasesDue = true, false, 0
	if n.after(clientTimer, 0); n.run.Stress {
		n.startLeader(n.status.Term)
	}
	if n.leader != nil && n.log.term == 0 { // deposed already
		n.leader.Close()
	}
}

// Deposed implements replica.Host. Requests go on until the Abort job takes effect.
func (n *node) Deposed() {
	if n.log.term = 0; n.leader != nil {
		n.leader.Close()
	}
	for _, o := range n.calls {
		n.run.count("outcome unknown")
		n.tell(o.String() + ": outcome unknown")
	}
	switch {
	case n.handedOver && len(n.calls) > 0:
		n.run.fail(violated(CleanHandoff, "node %d leaves %d requests unanswered", n.disk.id, len(n.calls)))
	case n.handedOver:
		n.run.count("transfer")
	}
}

// A capture is a snapshot that is being written. The Table's Snapshot runs as a coroutine, so that
// requests and entries change the Table meanwhile.
type capture struct {
	snapshot
	resume    func() (struct{}, bool)
	stop      func()
	refused   bool // the disk takes no other snapshot now
	cancelled bool
}

var errNoSnapshot = errors.New("the snapshot was not written")

// Capture implements replica.Host.
func (n *node) Capture() {
	c, t := &capture{refused: n.disk.installing()}, n.table
	c.resume, c.stop = iter.Pull(func(yield func(struct{}) bool) {
		c.checkpoint.Image = t.Snapshot(0, store.Sink{
			Item: func(position uint64, r *store.Record) { c.items = store.AppendItem(c.items, position, r) },
			Room: func() bool { return true },
			Await: func() {
				if n.chance(16) {
					yield(struct{}{})
				}
			},
		})
	})
	n.capture = c
	n.after(captureTimer, n.work(n.run.Sync))
}

func (n *node) continueCapture() {
	c := n.capture
	if c.refused || c.cancelled && n.chance(2) || n.disk.full && n.chance(4) {
		n.run.count("snapshot failed")
		n.endCapture()
		n.replica.Captured(store.Image{}, errNoSnapshot)
	} else if _, more := c.resume(); more {
		n.after(captureTimer, n.work(n.run.Timeout/20))
	} else {
		n.replica.Captured(c.checkpoint.Image, nil)
	}
}

func (n *node) endCapture() {
	if n.capture != nil {
		n.capture.stop()
		n.capture = nil
	}
}

// CancelCapture implements replica.Host.
func (n *node) CancelCapture() { n.capture.cancelled = true }

// Discard implements replica.Host.
func (n *node) Discard() {
	n.run.count("snapshot discarded")
	n.endCapture()
}

// Publish implements replica.Host.
func (n *node) Publish(c group.Checkpoint, _ []uint64) {
	n.capture.checkpoint = c
	n.after(publishTimer, n.work(n.run.Sync*2))
}

func (n *node) finishPublish() {
	s := &n.capture.snapshot
	s.exactFrom = max(n.status.Commit, n.table.exactFrom)
	n.endCapture()
	if s.checkpoint.Image.Position > s.checkpoint.Cursor.Position {
		n.run.count("snapshot ahead of its entry")
	}
	if err := n.disk.publish(s, n.random.Uint64N(3)); err != nil {
		n.run.fail(violated(NoStop, "node %d: %v", n.disk.id, err))
	}
	n.replica.Published(nil)
}
