package group

import (
	"encoding/json"
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/storage/store"
)

// A Checkpoint describes a snapshot. The Table's image is exact at Image.Position, which may be
// later than the entry of Cursor, because a leader does not pause at an entry boundary. A
// snapshot is published only when all that it holds is committed.
type Checkpoint struct {
	Cursor     Cursor      `json:"cursor"`
	Membership Membership  `json:"membership"` // at Cursor.Index
	Image      store.Image `json:"image"`
}

// Start returns the Cursor of a Table that was loaded from the snapshot.
func (c *Checkpoint) Start() Cursor {
	cursor := c.Cursor
	cursor.Through, cursor.Clock = c.Image.Position, c.Image.Clock
	return cursor
}

// Encode returns c as JSON.
func (c *Checkpoint) Encode() []byte {
	b, _ := json.Marshal(c) // it has only numbers and strings
	return b
}

// ParseCheckpoint is the inverse of Encode.
func ParseCheckpoint(b []byte) (c Checkpoint, err error) {
	if err := json.Unmarshal(b, &c); err != nil {
		return c, fmt.Errorf("invalid checkpoint: %w", err)
	}
	return c, checkVersion(c.Membership.Version)
}

// Snapshot returns c in Raft's form. Its data is c itself; the items travel separately.
func (c *Checkpoint) Snapshot() *pb.Snapshot {
	return &pb.Snapshot{Data: c.Encode(), Metadata: &pb.SnapshotMetadata{
		Index: new(c.Cursor.Index), Term: new(c.Cursor.Term), ConfState: c.Membership.ConfState(),
	}}
}

// HardState is what Raft must not forget.
type HardState struct {
	Term   uint64 `json:"term"`
	Vote   uint64 `json:"vote"`
	Commit uint64 `json:"commit"`
}

// A Write is one change of a replica's storage. Writes become durable in order.
type Write struct {
	Number  uint64      // rises with each Write
	Install *Checkpoint // if set, the received snapshot that replaces the log, before Entries
	Entries []*pb.Entry // they replace the log from their first index on
	State   HardState   // always complete; a change of Commit alone need not be stored
}
