package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"weensydb/internal/cluster/shard"
)

// ownEntry describes the node's group for the catalog.
func (n *Node) ownEntry() shard.Shard {
	members := n.view.members()
	s := shard.Shard{ID: n.identity.Shard, Group: n.identity.Cluster, Voters: len(members.Voters)}
	for _, m := range members.Members {
		s.Addresses = append(s.Addresses, m.Address)
	}
	return s
}

// keepListed keeps the catalog's entry for the node's group current, and stops the node when that
// group is no longer a shard.
func (n *Node) keepListed() {
	for warned := false; n.life.Err() == nil; {
		changed := n.gateway.Changed()
		var retry <-chan time.Time
		if c := n.gateway.Catalog(); c != nil {
			err := n.checkListed(c)
			if errors.Is(err, shard.ErrUnlisted) {
				cause := n.unlisted()
				n.step(func() { n.replica.Stop(cause) })
				return
			}
			if err != nil && !warned && n.life.Err() == nil {
				n.logger.Warn("cannot update the shard's entry in the catalog; retrying", "error", err)
			}
			warned, retry = err != nil, time.After(n.config.ElectionTimeout)
		}
		select {
		case <-changed:
		case <-n.relist:
		case <-retry:
			n.seekCatalog()
		case <-n.life.Done():
		}
	}
}

// unlisted returns why the node stops. A shard that was removed in the usual way has no slots left.
func (n *Node) unlisted() error {
	err := fmt.Errorf("%w: shard %d: %w", ErrRemoved, n.identity.Shard, shard.ErrUnlisted)
	if stored := n.table.storedCatalog(); stored != nil {
		if slots := stored.Slots(n.identity.Shard).Len(); slots > 0 {
			return fmt.Errorf("%w; keep its directory, which may hold the only copy of the items of %d slots", err, slots)
		}
	}
	return err
}

// seekCatalog looks for a shard that the node does not reach. If the node has missed a recovery or a
// change of addresses, the answers bring a newer catalog. Only shard 0 looks for the others.
func (n *Node) seekCatalog() {
	for _, s := range n.Catalog().Serving() {
		if (s.ID == 0) != (n.identity.Shard == 0) && !n.gateway.Reaches(&s) {
			n.findLeader(n.life, s.ID)
			return
		}
	}
}

// checkListed compares the newest catalog with the node's group, and tells the coordinator if they differ.
func (n *Node) checkListed(c *shard.Catalog) error {
	ctx, cancel := context.WithTimeout(n.life, 2*n.leaderWait())
	defer cancel()
	own, leads := n.ownEntry(), n.table.leader.Load() != nil
	update := shard.Command{Kind: shard.Update, Shard: own}
	if listed := c.Find(own.ID); listed != nil && listed.Group == own.Group {
		if !leads || listed.Voters == own.Voters && slices.Equal(listed.Addresses, own.Addresses) {
			return nil
		}
	} else if stored := n.table.storedCatalog(); stored != nil && stored.Find(own.ID) != nil {
		switch before := stored.Find(own.ID).Group; {
		case before == own.Group && c.Version > stored.Version:
			return shard.ErrUnlisted
		case before == own.Group, !leads:
			return nil
		default:
			update.Replaces = before
		}
	} else if own.Voters == 0 || c.Version == 0 && !leads { // it is new, and has yet to catch up
		return nil
	}
	_, err := n.command(ctx, update)
	return err
}
