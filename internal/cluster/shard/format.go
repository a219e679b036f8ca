package shard

import (
	"errors"
	"fmt"

	"weensydb/internal/backend"
	"weensydb/internal/backend/health"
)

// A knownFormat is the last one that a group has reported. It never falls.
type knownFormat struct {
	group   uint64
	version int
}

// checkFormats fails if one of the shards may get slots, but has an older format than another. That
// happens if it was founded during an upgrade, or recovered from a node that had missed one.
func (c *coordinator) checkFormats(shards []Shard) error {
	if c.config.Format == nil {
		return nil
	}
	newest := c.askFormat(c.catalog.Shards[0])
	for _, s := range shards {
		known := &c.formats[s.ID]
		if known.group != s.Group || known.version < newest {
			*known = knownFormat{s.Group, c.askFormat(s)}
		}
		newest = max(newest, known.version)
	}
	for _, s := range shards {
		switch version := c.formats[s.ID].version; {
		case s.ID == 0, s.State == Leaving:
		case version == 0:
			return fmt.Errorf("shard %d: %w", s.ID, backend.ErrUnavailable)
		case version < newest:
			c.formats[s.ID] = knownFormat{} // ask again next time
			return errors.New(health.OutdatedFormat(s.ID, version, newest))
		}
	}
	return nil
}

// askFormat waits for Config.Format.
func (c *coordinator) askFormat(s Shard) (version int) {
	if c.stopped {
		return 0
	}
	done, waiter := false, c.current
	c.config.Format(s, func(reported int) {
		c.post(func() {
			version, done = reported, true
			c.signal(waiter)
		})
	})
	c.await(never, func() bool { return done })
	return version
}
