package admin

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	"weensydb/internal/base/slot"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/recordkind"
	"weensydb/internal/storage/store"
	"weensydb/internal/storage/wal"
)

// RestoreBytes is how much of a block fits in one call, as JSON.
const RestoreBytes = 704 << 10

// MaxRestoreLanes limits the blocks of a restore that are in flight.
const MaxRestoreLanes = 16

// A Backup is the input of Restore. Its caller reads the backup once, passes each record to Note, and then sets the
// first three fields.
type Backup struct {
	Info  wal.SnapshotInfo
	Image store.Image

	// Read passes each record to visit again, one at a time.
	Read func(visit func(position uint64, r *store.Record) error) error

	Messages                 []lock.Change
	Locks, Answers, Prepared int64 // records that Restore leaves out

	summary BackupSummary
}

// Note takes a record of the first pass.
func (b *Backup) Note(position uint64, r *store.Record) error {
	switch e := &r.Effects[0]; e.Kind {
	case store.Put:
		b.summary.AddItem(e)
	case store.Kind(lock.Sent), store.Kind(lock.Enqueued):
		b.addMessage(e.Lock.MessageNumber(position), e.Lock)
	case store.Kind(lock.Grant):
		b.Locks++
	case store.Kind(lock.Answered), store.Committed, store.Aborted:
		b.Answers++
	case store.Promise:
		b.Prepared++
	default:
		return recordkind.Skip(recordkind.Upload, e.Kind)
	}
	return nil
}

// addMessage keeps the body and the delay of a message. Without a delay, it is a Sent, which every node accepts.
func (b *Backup) addMessage(number uint64, e *lock.Effect) {
	message := lock.Effect{Kind: lock.Sent, Names: e.Names, Body: slices.Clone(e.Body)}
	if e.Until != 0 {
		message.Kind, message.Until, message.TTL = lock.Enqueued, e.Until, e.TTL
	}
	b.summary.AddMessage(message.Body)
	b.Messages = append(b.Messages, lock.Change{Position: number, Effect: message})
}

// A BackupSummary describes a backup that is to be loaded into an empty cluster with shards.
type BackupSummary struct {
	After   store.Numbers `json:"after"`   // the counters continue after these
	Bytes   int64         `json:"bytes"`   // of its keys and values
	Largest int64         `json:"largest"` // value or message, in bytes

	// Estimates of the memory, in bytes.
	Slots  []int64 `json:"slots,omitempty"`  // of each slot, without Tokens
	Tokens int64   `json:"tokens,omitempty"` // what the items need in addition to keep their CAS tokens

	Attempt uint64 `json:"attempt,omitempty"` // set by Creation.BeginLoad; 0 if the cluster is not restoring

	// Close asks a cluster that has group.ClosedRestore to refuse clients until a shard.Open. If it does so already,
	// the restore replaces an earlier one.
	Close bool `json:"close,omitempty"`
}

// Estimates of the memory of an item, in bytes. See internal/storage/store/item.go.
const (
	itemOverhead = 32 // its header and its place in the index
	expiryBytes  = 6
	tokenBytes   = 8
)

// AddItem counts an item of the backup.
func (r *BackupSummary) AddItem(e *store.Effect) {
	bytes := int64(len(e.Key) + e.ValueLen())
	r.Bytes += bytes
	r.Largest = max(r.Largest, int64(e.ValueLen()))
	if e.Item.Expiry == store.Never {
		r.Tokens += tokenBytes
	} else { // it has room for a token anyway
		bytes += expiryBytes + tokenBytes
	}
	r.addToSlot(slot.Of(e.Key), bytes+itemOverhead)
}

// AddMessage counts a message of the backup. Like slot 0, it belongs to shard 0.
func (r *BackupSummary) AddMessage(body []byte) {
	r.Bytes += int64(len(body))
	r.Largest = max(r.Largest, int64(len(body)))
	r.addToSlot(0, int64(len(body))+itemOverhead)
}

func (r *BackupSummary) addToSlot(s int, bytes int64) {
	if r.Slots == nil {
		r.Slots = make([]int64, slot.Count)
	}
	r.Slots[s] += bytes
}

// NeedsNewTokens reports whether keeping the CAS tokens may be what prevents the items from fitting in memory.
// Where they were written, most items had their position as the token, which takes no memory.
func (r *BackupSummary) NeedsNewTokens(memory int64) bool {
	needed := r.Tokens
	for _, bytes := range r.Slots {
		needed += bytes
	}
	return needed > memory/8*7 && r.Tokens > memory/256
}

// BeginRestore changes nothing if the cluster is not empty or too small.
func (c Client) BeginRestore(ctx context.Context, backup BackupSummary) (Begun, error) {
	return BeginRestore.Call(ctx, c, BeginRestoreRequest{ID: rand.Uint64() | 1, Backup: backup})
}

// CheckItemSize refuses a backup with a value above the limit, in bytes.
func (r *BackupSummary) CheckItemSize(limit int64) error {
	if r.Largest > limit {
		return fmt.Errorf("the backup has a value of %d bytes, and the cluster's --max-item-size is %d",
			r.Largest, limit)
	}
	return nil
}
