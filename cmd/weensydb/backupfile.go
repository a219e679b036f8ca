package main

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"weensydb"
	"weensydb/stable"
	"weensydb/store"
)

// eachBlock begins a block: it returns what takes its items one after the other, and
// what is called after the last. Blocks are taken from several goroutines, in no
// order.
type eachBlock func() (item func(position uint64, r *store.Record) error, end func() error)

// maxBackupBlock bounds a block of a backup, in bytes: it holds at most the
// largest item and some small ones.
const maxBackupBlock = weensydb.MaxMaxItemSize + 1<<20

// limitBlocks enforces maxBackupBlock. Bytes after the footer are passed on, to be
// reported as corruption.
func limitBlocks(source io.Reader) io.Reader {
	return io.MultiReader(stable.LimitSnapshot(source, maxBackupBlock), source)
}

// readBackup reads a backup from its front to its end, checks all of it, and gives
// its items to each, if that is not nil. name is for people.
func readBackup(source io.Reader, name string, each eachBlock) (b backup, err error) {
	var items atomic.Int64
	info, meta, err := stable.ReadSnapshot(limitBlocks(source), name, workers(), func(block []byte) error {
		n, err := readBlock(block, each)
		items.Add(n)
		return err
	})
	b.SnapshotInfo, b.items = info, items.Load()
	if err == nil {
		b.image, err = store.ParseImage(meta)
	}
	return b, explainBackup(name, err)
}

// readBlock takes a block apart.
func readBlock(block []byte, each eachBlock) (items int64, err error) {
	item := func(uint64, *store.Record) error { return nil }
	end := func() error { return nil }
	if each != nil {
		item, end = each()
	}
	err = store.Items(block, func(position uint64, b []byte) error {
		r, err := store.ParseRecord(b)
		switch {
		case err != nil:
			return err
		case r.Effects[0].Kind == store.Remove || r.Effects[0].Kind == store.Put && len(r.Effects) > 1:
			return store.ErrRecord
		case r.Effects[0].Kind == store.Put: // the others are locks, mailboxes and prepared transactions
			items++
		}
		return item(position, &r)
	})
	return items, errors.Join(err, end())
}

// explainBackup makes of an error what a person wants to know: where the damage is.
func explainBackup(name string, err error) error {
	if !isDamage(err) {
		return err
	}
	return &failure{exitRefused, &backupDamage{name, err}}
}

// backupDamage says that a backup is not what was written.
type backupDamage struct {
	name  string
	cause error
}

func (d *backupDamage) Error() string { return d.name + " is damaged: " + d.where() }
func (d *backupDamage) Unwrap() error { return d.cause }

// where is the place of the damage, without the name.
func (d *backupDamage) where() string {
	var damage *stable.DamageError
	if errors.As(d.cause, &damage) {
		return fmt.Sprintf("at byte %d: %s", damage.Offset, damage.Reason)
	}
	return d.cause.Error()
}
