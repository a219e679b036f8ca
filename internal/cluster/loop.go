package cluster

import (
	"context"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/cluster/group"
	"weensydb/internal/cluster/relay"
	"weensydb/internal/cluster/replica"
)

// wake makes the loop call Advance.
func (n *Node) wake() {
	select {
	case n.wakeup <- struct{}{}:
	default:
	}
}

// post runs f in the loop. It reports false if the node has stopped; f may also be dropped
// if the node stops later.
func (n *Node) post(f func()) bool {
	select {
	case n.events <- f:
		return true
	case <-n.life.Done():
		return false
	}
}

// loop owns the Replica.
func (n *Node) loop() {
	defer close(n.looped)
	n.transport.SetMembership(n.replica.Membership())
	for !n.drive() {
		n.replica.Stop(n.storage.Err())
	}
}

// drive runs the Replica until the node stops. It returns false if Raft has panicked because the
// storage could not read an entry: the library has no other way to report that.
func (n *Node) drive() (done bool) {
	defer func() {
		if !done && n.storage.Err() != nil && n.replica.Err() == nil {
			recover()
		}
	}()
	r := n.replica
	timer, armed := time.NewTimer(0), time.Duration(0)
	defer timer.Stop()
	stopped, diskFailed := n.life.Done(), n.storage.Failed()
	for {
		select {
		case m := <-n.inbox:
			r.Receive(m)
			for range len(n.inbox) {
				r.Receive(<-n.inbox)
			}
		case <-n.wakeup:
		case f := <-n.events:
			f()
		case <-timer.C:
			armed = 0
		case <-diskFailed:
			diskFailed = nil
			r.Stop(n.storage.Err())
		case <-stopped:
			r.Stop(errStopping)
			return true
		}
		r.Synced(n.synced.Load())
		if deadline := r.Advance(); deadline != armed {
			armed = deadline
			timer.Reset(deadline - time.Since(n.began))
		}
		n.publish()
	}
}

// publish passes the Replica's state to the rest of the node.
func (n *Node) publish() {
	r, v := n.replica, &n.view
	now, before := r.Status(), v.status // only the loop writes it
	if now != before {
		v.update(now, r)
	}
	if !n.memoryChecked.Load() && !now.Rebuilding {
		n.checkMemory()
	}
	if now.Memberships != before.Memberships {
		n.transport.SetMembership(v.membership)
		n.table.setMemory(v.membership.Memory(n.config.Engine.Memory))
	}
	if now.Serving != before.Serving || now.Leader != before.Leader {
		var route relay.Route
		if now.Serving {
			route.Local = n.table.server.Load()
		} else if now.Leader != n.identity.Node {
			route.Leader = now.Leader
		}
		n.front.SetRoute(route)
	}
	if now.Retired && v.retired != nil {
		close(v.retired)
		v.retired = nil
	}
	if err := r.Err(); err != nil && n.err == nil {
		n.err = err
		close(n.failed)
	}
}

// host implements replica.Host. Its methods run in the loop.
type host struct{ *Node }

func (h host) Send(m *pb.Message)         { h.transport.Send(m) }
func (h host) SendSnapshot(m *pb.Message) { h.snapshots.send(m) }
func (h host) Run(j replica.Job)          { h.table.jobs <- j }
func (h host) Capture()                   { h.snapshots.capture() }
func (h host) CancelCapture()             { h.snapshots.cancelled.Store(true) }
func (h host) Publish(c group.Checkpoint) { h.snapshots.publish(c) }
func (h host) Discard()                   { h.snapshots.steps <- h.snapshots.discard }

func (h host) Deposed() {
	if s := h.table.server.Load(); s != nil {
		s.Abort()
	}
	h.snapshots.stopSending()
}

// await calls start in the loop, and waits for the value that it passes to done. It reports false
// if ctx ends or the node stops first.
func await[T any](ctx context.Context, n *Node, start func(done func(T))) (result T, ok bool) {
	results := make(chan T, 1)
	n.post(func() { start(func(v T) { results <- v }) })
	select {
	case result = <-results:
		return result, true
	case <-ctx.Done():
	case <-n.life.Done():
	}
	return result, false
}
