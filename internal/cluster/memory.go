package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"weensydb/internal/backend/config"
	"weensydb/internal/cluster/replica"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/engine"
	"weensydb/internal/storage/store"
)

// fits reports false if the node's memory limit was lowered below the size of the data in e. The leader
// would adopt that limit and refuse all writes. Evictions leave gaps in a follower's pages.
func (w *tableWorker) fits(e *engine.Engine) bool {
	n := w.node
	limit, members := n.config.Memory, n.view.members()
	me, _ := members.Find(n.identity.Node)
	if lowered := limit < members.Memory(me.Memory); !lowered || n.memoryChecked.Load() {
		return true
	}
	stats, room := e.Stats(), config.ItemsMemory(limit, n.identity.MaxItemSize)
	if stats.Eviction == store.EvictNone {
		return stats.Bytes <= room
	}
	return stats.Live+stats.IndexBytes <= room
}

// checkHolds refuses a joining node whose memory limit is too low for the data. It accepts the limit of
// any member: the items of a full cluster can exceed that, because each node packs them differently.
func (w *tableWorker) checkHolds(limit int64) error {
	n := w.node
	members := n.view.members()
	holds := limit >= members.Memory(n.config.Memory)
	if !holds {
		w.withEngine((*engine.Engine).Reclaim) // the data may have shrunk just now
	}
	stats, _ := w.stats()
	holds = holds || config.ItemsMemory(limit, n.identity.MaxItemSize) >= stats.Bytes
	if !holds || limit < config.MinMemory {
		return fmt.Errorf("the cluster's items take %d bytes, which the joining node's --memory of %d bytes cannot hold; raise its --memory", stats.Bytes, limit)
	}
	return nil
}

// keepRecordedMemory raises the node's limit to the one that its cluster has recorded for it, as far
// as Config.MaxMemory allows. The cluster may have filled that limit while the node was down.
func (n *Node) keepRecordedMemory() error {
	c := &n.config
	if c.MaxMemory <= c.Memory {
		return nil
	}
	recorded, err := n.storage.RecordedMemory()
	if err != nil {
		return err
	}
	c.raiseMemory(recorded)
	return nil
}

// matchMemory raises the node's limit to that of the member at address, as far as Config.MaxMemory
// allows. A lower limit would become that of the whole shard.
func (n *newcomer) matchMemory(ctx context.Context, address string) error {
	if n.MaxMemory <= n.Memory {
		return nil
	}
	member := n.ask(ctx, address)
	if member.Cluster == 0 {
		return errors.New(cmp.Or(member.Failure, address+" is not a member"))
	}
	n.raiseMemory(member.Memory)
	n.options.Memory, n.machine.Self.Memory = n.Memory, n.Memory
	return nil
}

// raiseMemory raises Engine.Memory to limit, but not beyond MaxMemory. A limit of 0 is unknown.
func (c *Config) raiseMemory(limit int64) {
	allowed := min(cmp.Or(limit, c.MaxMemory), c.MaxMemory)
	c.Memory = max(c.Memory, allowed)
}

// A memoryRefusal is a replica.ErrOverflow as the user sees it.
type memoryRefusal struct{ *transport.Refusal }

func (r memoryRefusal) Unwrap() []error { return []error{r.Refusal, replica.ErrOverflow} }

func (n *Node) tooLittleMemory() error {
	return memoryRefusal{&transport.Refusal{
		Cause: transport.WrongLimit,
		Text:  fmt.Sprintf("the cluster's data does not fit in this node's memory limit of %d bytes; raise --memory", n.config.Memory),
	}}
}
