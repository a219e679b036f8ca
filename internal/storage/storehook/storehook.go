// Package storehook gives the engine and the shards the part of package store that is not public. Package store
// sets the functions during its initialization.
package storehook

import (
	"weensydb/internal/storage/quota"
	"weensydb/internal/storage/undolog"
)

// A Table is a *store.Table.
type Table interface {
	Replay(position uint64, record []byte) error
}

// A Record is a *store.Record.
type Record interface {
	AppendTo(dst []byte) []byte
}

// ParseInto is store.ParseRecord, but reuses the memory of r.
var ParseInto func(r Record, b []byte) error

// Keys is the size of a set of items, grants and messages without their values.
type Keys struct{ Count, Bytes int64 }

// ReplayCurrent recovers an empty Table within its memory limit, however large the data once was. It
// stores only what exists at the end of the history, and has not expired at now, in Unix milliseconds.
//
// history passes a snapshot and the later records to a Table, through Load and then Replay or Apply. It is
// called at least twice, and must pass the same ones each time. The errors are those of history.
// peak estimates the most keys that existed at one time.
var ReplayCurrent func(t Table, now int64, history func(Table) error) (peak Keys, err error)

// CompactOverLimit frees a few sparse pages of each stripe, if the Table exceeds its memory limit, which
// may have been lowered. It reports whether it has freed any.
var CompactOverLimit func(t Table) bool

// ChangedKeys returns the keys that the commit of a prepared transaction would store or delete. They must not be
// modified.
var ChangedKeys func(t Table, name string) [][]byte

// LogOutcome logs an annotation, and returns a store.Status. In a cluster it may use the disk space that is kept
// for ending prepared transactions, so the caller logs at most one for each of those.
var LogOutcome func(t Table, key string, value []byte) (status uint8)

// BeginUndo activates the undo log of a Table that begins to lead. The caller reports each commit to that log.
// Before the Table follows again, the caller ends the log or calls Undo.
var BeginUndo func(t Table, committed undolog.Mark) *undolog.Log

// Undo returns the Table and its clock to the last commit, and ends the undo log. No request or sweep may be in
// progress. A Snapshot in progress returns early, and its result must be discarded. So must the Table after an error.
var Undo func(t Table) error

// Floor returns the position of the newest flush.
var Floor func(t Table) uint64

// AdvanceClock advances the Table's clock to now, in Unix milliseconds. Unlike a request, it performs no flush.
var AdvanceClock func(t Table, now int64)

// HasMessages reports whether any mailbox has a message.
var HasMessages func(t Table) bool

// SealClock advances the Table's clock to now, in Unix milliseconds. It returns the clock once every record
// with an earlier time has its position.
var SealClock func(t Table, now int64) int64

// SetQuotas replaces the quotas, which may be in any order. If the prefixes change, it counts all items before it
// returns, one stripe at a time. It may run beside anything but the closing of the Table's Arena.
var SetQuotas func(t Table, quotas []quota.Quota)

// Quotas returns the usage of each quota, sorted by prefix. It takes no lock.
var Quotas func(t Table) []quota.Usage

// SetShortTouches selects whether a request that only extends the life of an item is logged as a store.Retime.
var SetShortTouches func(t Table, on bool)

// TakeLostTouches returns how many replayed store.Retime effects have found no item since the last call.
var TakeLostTouches func(t Table) uint64

// Extends reports whether the store.Retime of a parsed record is known not to have shortened the life of its item.
// That is unknown if a release before 0.8.0 has logged it.
var Extends func(r Record) bool

// CopyItem returns an item as a record with one store.Put, or nil, and the position that this result rests on. It
// changes and counts nothing, disregards prepared transactions, and may return an item that has expired. served is
// false if the Table is a shard that does not serve the key. The Table must not have an SSD.
var CopyItem func(t Table, key []byte) (record []byte, position uint64, served bool)

// LastUnordered returns upper bounds for the positions of the latest write of a value whose token is below its
// position, and of the latest silent import. The Table must have appended all records after since itself.
var LastUnordered func(t Table, since uint64) (lowToken, imported uint64)
