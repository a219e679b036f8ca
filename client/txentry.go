package client

import (
	"context"
	"errors"
	"time"

	"weensydb/internal/base/errs"
	"weensydb/internal/base/placeholder"
	"weensydb/internal/clients/lowlevel"
)

// An entry is a key as it was read, and the change that the transaction makes to it. All entries that are known
// were current together, at the latest read. One that the function has seen is Guarded, and stays known.
type entry struct {
	step   lowlevel.Step
	expiry time.Time // that a Put or a Touch gives the item, by the client's clock

	known  bool // the rest, and step.Seen, have been read
	stored bool // the key has an item, which may be a placeholder
	item   Item
}

// maxTxKeys is the number of keys that a database can read atomically.
const maxTxKeys = 1024

// errNoToken: only a client of the meta protocol can make such an item, with E0.
var errNoToken = errors.New("its CAS token is 0, which cannot be compared")

// existed reports whether the key had an item. While Fetch is loading a key, it reads as missing, but has a token and
// can be deleted.
func (e *entry) existed() bool {
	return e.stored && !placeholder.Is(e.item.Flags, len(e.item.Value), false, false)
}

// exists is existed after the changes so far.
func (e *entry) exists() bool {
	if e.step.Kind == lowlevel.Expect {
		return e.existed()
	}
	return e.step.Kind != lowlevel.Remove
}

// current returns the item of a key that exists, after the changes so far.
func (e *entry) current() Item {
	item := e.item
	if e.step.Kind == lowlevel.Put {
		item = Item{Key: e.step.Key, Value: e.step.Value, Flags: e.step.Flags, Expiry: item.Expiry, ID: item.ID}
	}
	if e.step.Kind != lowlevel.Expect && !(e.step.KeepTTL && e.existed()) {
		item.Expiry = e.expiry
	}
	return item
}

// put records a new value.
func (e *entry) put(value []byte, p lowlevel.Properties) {
	before := &e.step
	// An expiry that was read is an estimate by the client's clock, so storing it would move it.
	read := before.Kind == lowlevel.Expect && before.Guarded && e.exists() && e.item.keepsExpiry()
	p.KeepTTL = p.KeepTTL || read && p.TTL == 0 && p.Expiry.Equal(e.item.Expiry)
	// The database sees only the last change to a key.
	if before.Kind == lowlevel.Remove {
		p.KeepTTL = false
	} else if p.KeepTTL && before.Kind != lowlevel.Expect {
		p.TTL, p.Expiry, p.KeepTTL = before.TTL, before.Expiry, before.KeepTTL
	}
	e.step.Kind, e.step.Value = lowlevel.Put, value
	e.setProperties(p)
}

func (e *entry) setProperties(p lowlevel.Properties) {
	e.step.Properties, e.expiry = p, p.Expiry
	if p.TTL != 0 {
		e.expiry = time.Now().Add(p.TTL)
	}
}

// entry returns the entry of key, and adds it if there is none.
func (tx *Tx) entry(key string) *entry {
	e := tx.byKey[key]
	if e == nil {
		e = &entry{step: lowlevel.Step{Key: key}}
		tx.entries = append(tx.entries, e)
		tx.byKey[key] = e
	}
	return e
}

// guard makes the commit depend on the stored state of e, and reads that if necessary.
func (tx *Tx) guard(e *entry) error {
	e.step.Guarded = true
	if !e.known {
		if err := tx.read(tx.ctx, e); err != nil {
			return err
		}
	}
	if e.stored && e.step.Seen == 0 {
		return errs.At(e.step.Key, errNoToken)
	}
	return nil
}

// read reads entries, and atomically checks all that are known. It returns ErrAborted if one has changed
// that the function has seen. Any other is only forgotten, also if the request has no space for it.
func (tx *Tx) read(ctx context.Context, entries ...*entry) error {
	keys := make([]string, 0, len(tx.entries))
	for _, e := range tx.entries {
		if e.known && e.step.Guarded {
			keys = append(keys, e.step.Key)
		}
	}
	for _, e := range tx.entries {
		if e.known && !e.step.Guarded {
			if e.known = len(keys)+len(entries) < maxTxKeys; e.known {
				keys = append(keys, e.step.Key)
			}
		}
	}
	checked := len(keys)
	for _, e := range entries {
		keys = append(keys, e.step.Key)
	}

	items, err := tx.db.Reread(ctx, keys, checked)
	if err != nil {
		return err
	}
	for _, key := range keys[:checked] {
		e := tx.byKey[key]
		item, stored := items[key]
		e.known = stored == e.stored && item.CAS == e.step.Seen
		if !e.known && e.step.Guarded {
			return errs.At(key, ErrAborted)
		}
	}
	for _, e := range entries {
		e.item, e.stored = items[e.step.Key]
		e.known, e.step.Seen = true, e.item.CAS
	}
	return nil
}

// prefetch begins an attempt. It reads the declared keys, and those that the previous attempt has used.
func (tx *Tx) prefetch(declared, learned []string) error {
	n := len(declared) + len(learned)
	tx.byKey, tx.entries = make(map[string]*entry, n), make([]*entry, 0, n)
	for _, key := range declared {
		tx.entry(key)
	}
	needed := len(tx.entries)
	for _, key := range learned {
		tx.entry(key)
	}
	if len(tx.entries) == needed {
		return tx.read(tx.ctx, tx.entries...)
	}
	// This attempt may not need the learned keys. One of them may be held, or together they may be too large.
	wait := maxGuess
	if deadline, ok := tx.ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(tx.ctx, wait)
	defer cancel()
	err := tx.read(ctx, tx.entries...)
	if err != nil && tx.ctx.Err() == nil {
		return tx.prefetch(declared, nil)
	}
	return err
}

// maxGuess is how long an attempt waits for the keys that the previous one has used.
const maxGuess = time.Second

// guarded returns the keys that the function has seen, or has asked for.
func (tx *Tx) guarded() (keys []string) {
	for _, e := range tx.entries {
		if e.step.Guarded {
			keys = append(keys, e.step.Key)
		}
	}
	return keys
}
