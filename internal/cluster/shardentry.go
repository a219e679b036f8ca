package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/founding"
	"weensydb/internal/cluster/shard"
)

// ownEntry describes the node's group for the catalog.
func (adm *administrator) ownEntry() shard.Shard {
	members := adm.view.members()
	s := shard.Shard{ID: adm.identity.Shard, Group: adm.identity.Cluster, Voters: len(members.Voters)}
	for _, m := range members.Members {
		s.Addresses = append(s.Addresses, m.Address)
	}
	return s
}

// keepListed keeps the catalog's entry for the node's group current, until ctx ends. It stops the node
// when that group is no longer a shard.
func (adm *administrator) keepListed(ctx context.Context) {
	var rest time.Duration // after the last search
	for warned := false; ctx.Err() == nil; {
		changed := adm.gateway.Changed()
		var retry <-chan time.Time
		if c := adm.gateway.Catalog(); c != nil {
			err := adm.checkListed(ctx, c)
			if errors.Is(err, shard.ErrUnlisted) {
				cause := adm.unlisted()
				adm.step(func() { adm.replica.Stop(cause) })
				return
			}
			if err != nil && !warned && ctx.Err() == nil {
				adm.logger.Warn("cannot update the shard's entry in the catalog; retrying", "error", err)
			}
			warned, retry = err != nil, time.After(max(adm.config.ElectionTimeout, rest))
		}
		select {
		case <-changed:
		case <-adm.relist:
		case <-retry:
			began := time.Now()
			adm.seekCatalog(ctx)
			rest = admin.PollPause(founding.VotersFor(0)*len(adm.gateway.Catalog().Shards), time.Since(began))
		case <-ctx.Done():
		}
	}
}

// recheckEntry makes keepListed compare the entry with the group again. It does not block.
func (adm *administrator) recheckEntry() { chans.Signal(adm.relist) }

// unlisted returns why the node stops. A shard that was removed in the usual way has no slots left.
func (adm *administrator) unlisted() error {
	err := fmt.Errorf("%w: shard %d: %w", ErrRemoved, adm.identity.Shard, shard.ErrUnlisted)
	if stored := adm.table.storedCatalog(); stored != nil {
		if slots := stored.Slots(adm.identity.Shard).Len(); slots > 0 {
			return fmt.Errorf("%w; keep its directory, which may hold the only copy of the items of %d slots", err, slots)
		}
	}
	return err
}

// seekCatalog looks for a shard that the node does not reach. If the node has missed a recovery or a
// change of addresses, the answers bring a newer catalog. Only shard 0 looks for the others.
func (adm *administrator) seekCatalog(ctx context.Context) {
	for _, s := range adm.gateway.Catalog().Serving() {
		if (s.ID == 0) != (adm.identity.Shard == 0) && !adm.gateway.Reaches(&s) {
			adm.surveyor.findLeader(ctx, s.ID)
			return
		}
	}
}

// checkListed compares the newest catalog with the node's group, and tells the coordinator if they differ.
func (adm *administrator) checkListed(ctx context.Context, c *shard.Catalog) error {
	ctx, cancel := context.WithTimeout(ctx, 2*adm.config.leaderWait())
	defer cancel()
	own, leads := adm.ownEntry(), adm.table.currentLeader() != nil
	update := shard.Command{Kind: shard.Update, Shard: own}
	if listed := c.Find(own.ID); listed != nil && listed.Group == own.Group {
		if !leads || listed.Voters == own.Voters && slices.Equal(listed.Addresses, own.Addresses) {
			return nil
		}
	} else if stored := adm.table.storedCatalog(); stored != nil && stored.Find(own.ID) != nil {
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
	_, err := adm.command(ctx, update)
	return err
}
