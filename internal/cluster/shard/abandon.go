package shard

import (
	"errors"
	"fmt"
	"slices"

	"weensydb/internal/storage/store"
)

// abandon deletes a shard that does not answer, and gives its slots to shard 0, without items. That needs no
// other shard, and the balancer spreads them later.
func (c *coordinator) abandon(id int) error {
	s := c.catalog.Find(id)
	switch {
	case id == 0:
		return errors.New("shard 0 still has a quorum")
	case s == nil:
		return nil
	case c.call(s, &message{kind: probeKind}).status == store.OK:
		return fmt.Errorf("shard %d still has a quorum; 'weensydb cluster shard remove %[1]d' keeps its data", id)
	}
	slots := c.catalog.Slots(id).Len()
	if slots == 0 {
		c.emptied[id].position = c.catalog.Moved
		return c.drop(id)
	}
	if err := errorOf(c.checkDisk()); err != nil {
		return err
	}
	if err := errorOf(c.tidy(&c.catalog.Shards[0]).status); err != nil { // or outdated copies of the items would reappear
		return err
	}
	after, ok := beyondLost(c.local.table.Numbers())
	if !ok {
		return errors.New("too few positions are left: giving up a shard skips 2^40 of 2^48")
	}
	next := c.catalog.next()
	next.Shards = slices.DeleteFunc(next.Shards, func(s Shard) bool { return s.ID == id })
	for i, owner := range next.Owners {
		if int(owner) == id {
			next.Owners[i] = 0
		}
	}
	next.Moved, next.Compacted = after.Position, after.Position // watchers must list again
	if err := errorOf(c.publish(next, after, nil, nil)); err != nil {
		return err
	}
	c.emptied[id] = emptied{}
	c.recheck()
	c.config.Logger.Error("gave up a shard; the items of its slots are lost", "shard", id, "slots", slots)
	return nil
}
