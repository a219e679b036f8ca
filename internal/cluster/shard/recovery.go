package shard

import (
	"errors"
	"fmt"
	"slices"

	"weensydb/internal/storage/store"
)

// recoveryGap separates the versions of a recovered shard 0 from those that only its lost members had.
const recoveryGap = 1 << 20

// numberGap separates new positions and item IDs from those that a lost shard may have issued. They
// end at maxNumber.
const numberGap, maxNumber = 1 << 40, 1 << 48

// beyondLost returns numbers above those of a lost shard that has last been in touch at n. It reports false if
// too few are left. A shard that follows only the position of a recovered one can have much lower IDs.
func beyondLost(n store.Numbers) (store.Numbers, bool) {
	next := max(n.Position, n.NextID) + numberGap
	return store.Numbers{Position: next, NextID: next}, next < maxNumber-numberGap
}

// recovery is the state of a recovered shard 0 until it has rebuilt the catalog.
type recovery struct {
	committed uint64          // the newest version that a shard has installed; the survivor's own may never have been committed
	highest   store.Numbers   // of the other shards
	givenUp   [MaxShards]bool // shards that it does not wait for
	silent    [MaxShards]bool // shards that have not answered the last recall
}

// rebuild finds the newest catalog, and makes the next version list this group. It reports false after stop.
func (c *coordinator) rebuild() bool {
	if !c.retry(never, c.recall) {
		return false
	}
	c.reportLoss(0, c.local.catalog)
	after, ok := beyondLost(c.highest) // the survivor may be too old to know the numbers that the others have seen
	if !ok {
		after = c.highest
	}
	c.local.follow(after)
	if !c.retry(never, c.adoptOutcomes) {
		return false
	}
	c.catalog = c.catalog.next()
	c.catalog.Version += recoveryGap
	c.catalog.Shards[0].Group = c.config.Group
	c.catalog.Compacted = max(c.catalog.Compacted, after.Position, c.local.table.Numbers().Position)
	return true
}

// recall adopts newer catalogs, and reports whether all serving shards have confirmed that there is none.
func (c *coordinator) recall() bool {
	found, problem := c.search()
	if found != nil && found.Version > c.catalog.Version {
		c.catalog = found
	}
	known := c.catalog
	others := known.Shards[1:]
	for i, r := range c.callAll(others, &message{kind: recallKind}) {
		s := &others[i]
		c.silent[s.ID] = r.status != store.OK
		if c.silent[s.ID] && s.State != Joining && !c.givenUp[s.ID] {
			problem = missingShard(s.ID)
		}
		if other, err := ParseCatalog(r.data); err == nil && other.Version > c.committed && other.Version >= c.catalog.Version {
			c.catalog, c.committed = other, other.Version
		}
		c.highest.Position = max(c.highest.Position, r.numbers.Position)
		c.highest.NextID = max(c.highest.NextID, r.numbers.NextID)
	}
	if problem != "" {
		c.setProblem("the recovered shard 0 waits for %s", problem)
	}
	return problem == "" && c.catalog == known
}

func missingShard(id int) string {
	return fmt.Sprintf("shard %d; start its nodes, or if it is gone for good, "+
		"run 'weensydb cluster shard abandon %[1]d'", id)
}

// search waits for Config.Search.
func (c *coordinator) search() (found *Catalog, waitsFor string) {
	done, waiter := false, c.current
	c.config.Search(func(catalog *Catalog, reason string) {
		c.post(func() {
			found, waitsFor, done = catalog, reason, true
			c.signal(waiter)
		})
	})
	if !c.await(never, func() bool { return done }) {
		return nil, "the next coordinator"
	}
	return found, waitsFor
}

var errRecovering = fmt.Errorf("%w: the recovered shard 0 is waiting for the other shards", ErrStopped)

// duringRecovery takes a command before the catalog is rebuilt, and returns nil if it can run now.
func (c *coordinator) duringRecovery(command *Command) error {
	if command.Kind != Abandon {
		c.redirect(command)
		return errRecovering
	}
	c.givenUp[command.Shard.ID] = true
	if !c.retry(3*c.config.Wait, c.open.Load) {
		return errors.New("the recovered shard 0 also waits for something else, which 'weensydb cluster status' names; resolve that, and repeat this command")
	}
	return nil
}

// redirect lets a recovered shard 0 find a shard that has moved, or was recovered too. It logs nothing.
func (c *coordinator) redirect(command *Command) {
	next, s := c.catalog.next(), &command.Shard
	next.Version--
	if old := next.Find(s.ID); command.Kind == Update && s.ID != 0 && old != nil && (old.Group == s.Group || old.Group == command.Replaces) &&
		(old.Group != s.Group || !slices.Equal(old.Addresses, s.Addresses)) {
		old.Group, old.Addresses, c.catalog = s.Group, s.Addresses, next
	}
}

// readmit asks a recovered shard what it has, and changes next, in which it replaces its former group.
func (c *coordinator) readmit(s *Shard, next *Catalog) error {
	r := c.call(s, &message{kind: recallKind})
	if err := errorOf(r.status); err != nil {
		return err
	}
	had, _ := ParseCatalog(r.data) // it may have none
	c.reportLoss(s.ID, had)
	after := store.Numbers{Position: r.numbers.Position}
	lost := store.Numbers{Position: c.lastSeen[s.ID]}
	missedGap := after.Position < lost.Position+numberGap/2 // so its own gap does not pass the lost members' numbers
	if beyond, ok := beyondLost(lost); ok && missedGap {
		after = beyond
		next.Compacted = max(next.Compacted, after.Position)
	}
	c.local.follow(after)
	return nil
}

// reportLoss logs the slots that a recovered shard has gained after the catalog that it had, which may be nil.
func (c *coordinator) reportLoss(id int, had *Catalog) {
	gained := c.catalog.Slots(id)
	if had != nil {
		gained = gained.Without(had.Slots(id))
	}
	if n := gained.Len(); n > 0 {
		c.config.Logger.Error("a recovered shard may lack the items of slots that had moved to it", "shard", id, "slots", n)
	}
}
