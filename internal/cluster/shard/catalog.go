package shard

import (
	"bytes"
	"errors"
	"math"
	"slices"

	"weensydb/internal/backend"
	"weensydb/internal/base/slot"
)

// MaxShards limits the shards of a cluster. Their IDs are below it.
const MaxShards = 64

// CatalogKey is the key of the store.Annotate effect that logs a Catalog.
const CatalogKey = "catalog"

// A Catalog lists the shards and the owners of the slots. Shard 0 has the newest version, and every
// other shard the last one that it has installed. Values are shared, and never modified.
type Catalog struct {
	Version  uint64
	Database uint64  // the group ID that shard 0 had when shards were enabled; it never changes
	Shards   []Shard // by ID

	Flushes  uint64 // a shard that installs a higher count removes all items; see participant.mustFlush
	FlushDue int64  // of a delayed flush in Unix ms, until all shards have performed it; or 0

	Moved     uint64 // after this position, only the present owners have changed items
	Compacted uint64 // no watch resumes before this position, because of a removal, a recovery or a delayed flush

	Owners [slot.Count]uint8 // shard IDs

	// Only in a database that was founded or closed for a restore; see restoring.go.
	Attempt  uint64 // the token of the latest attempt to load it
	Restored bool   // that attempt has succeeded
}

// A Shard is a Raft group.
type Shard struct {
	ID        int      `json:"id"`
	Group     uint64   `json:"group"` // its cluster ID, which a recovery changes
	State     State    `json:"state"`
	Voters    int      `json:"voters"`
	Addresses []string `json:"addresses"`       // the cluster ports of its members
	Since     uint64   `json:"since,omitempty"` // Catalog.Moved of its first move; it has changed no item up to there
}

// A State is a stage in the life of a shard.
type State uint8

// The states of a shard, in order.
const (
	Joining State = iota // it has never owned a slot, and no request depends on it
	Active
	Leaving // its slots are moving away
)

// String returns the name in lower case.
func (s State) String() string { return [...]string{"joining", "active", "leaving"}[min(s, Leaving)] }

// Find returns the shard with an ID, or nil.
func (c *Catalog) Find(id int) *Shard {
	for i := range c.Shards {
		if c.Shards[i].ID == id {
			return &c.Shards[i]
		}
	}
	return nil
}

// Owner returns the ID of the shard that owns a key.
func (c *Catalog) Owner(key []byte) int { return int(c.Owners[slot.Of(key)]) }

// Slots returns the slots that a shard owns.
func (c *Catalog) Slots(id int) *slot.Set {
	var owned slot.Set
	for first, n := range c.runs {
		if int(c.Owners[first]) == id {
			owned.AddRange(first, first+n)
		}
	}
	return &owned
}

// runs yields the first slot and the length of each sequence with one owner.
func (c *Catalog) runs(yield func(first, n int) bool) {
	const stride = 128
	for first, end := 0, 1; first < slot.Count; first, end = end, end+1 {
		for end+stride <= slot.Count && bytes.Equal(c.Owners[end:end+stride], c.Owners[end-1:end+stride-1]) {
			end += stride
		}
		for end < slot.Count && c.Owners[end] == c.Owners[first] {
			end++
		}
		if !yield(first, end-first) {
			return
		}
	}
}

// Serving returns the shards that are not Joining. The first is shard 0.
func (c *Catalog) Serving() []Shard {
	return slices.DeleteFunc(slices.Clone(c.Shards), func(s Shard) bool { return s.State == Joining })
}

// next returns a copy to modify, with the next version.
func (c *Catalog) next() *Catalog {
	next := *c
	next.Version, next.Shards = c.Version+1, slices.Clone(c.Shards)
	return &next
}

// Encode returns the fields of c in order, as in backend.Codec. The owners are runs of an ID and a length.
func (c *Catalog) Encode() []byte {
	var out backend.Codec
	c.codeHead(&out)
	for first, n := range c.runs {
		backend.Number(&out, &c.Owners[first])
		backend.Number(&out, &n)
	}
	if c.Attempt != 0 {
		c.codeRestore(&out)
	}
	return out.Data
}

var errCatalog = errors.New("malformed shard catalog")

// ParseCatalog is the inverse of Encode.
func ParseCatalog(data []byte) (*Catalog, error) {
	c, in := new(Catalog), backend.Decoder(data)
	if c.codeHead(&in); in.Bad || len(c.Shards) == 0 || c.Shards[0].ID != 0 {
		return nil, errCatalog
	}
	for rest := c.Owners[:]; len(rest) > 0; {
		var owner, n int
		backend.Number(&in, &owner)
		if backend.Number(&in, &n); n <= 0 || n > len(rest) || c.Find(owner) == nil {
			return nil, errCatalog
		}
		rest[0] = uint8(owner)
		for filled := 1; filled < n; filled *= 2 {
			copy(rest[filled:n], rest[:filled])
		}
		rest = rest[n:]
	}
	if len(in.Data) > 0 {
		c.codeRestore(&in)
	}
	if in.Bad {
		return nil, errCatalog
	}
	return c, nil
}

func (c *Catalog) codeRestore(codec *backend.Codec) {
	backend.Number(codec, &c.Attempt)
	codec.Flags(&c.Restored)
}

func (c *Catalog) codeHead(codec *backend.Codec) {
	backend.Number(codec, &c.Version)
	backend.Number(codec, &c.Database)
	backend.List(codec, &c.Shards, MaxShards, func(s *Shard) {
		backend.Number(codec, &s.ID)
		backend.Number(codec, &s.Group)
		backend.Number(codec, &s.State)
		backend.Number(codec, &s.Voters)
		backend.Number(codec, &s.Since)
		backend.List(codec, &s.Addresses, math.MaxInt, codec.String)
		codec.Bad = codec.Bad || uint(s.ID) >= MaxShards
	})
	backend.Number(codec, &c.Flushes)
	backend.Number(codec, &c.FlushDue)
	backend.Number(codec, &c.Moved)
	backend.Number(codec, &c.Compacted)
}
