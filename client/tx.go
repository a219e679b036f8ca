package client

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"weensydb/internal/base/placeholder"
	"weensydb/internal/clients/lowlevel"
)

// A Tx is the transaction that Update and Prepare pass to their function. Its methods do no I/O:
// reads see a snapshot and the Tx's own changes, which are committed after the function returns.
// Keys that were not passed to Update or Prepare fail with ErrKey. A Tx is not safe for concurrent
// use, and is valid only until the function returns.
type Tx struct {
	entries []*entry // in the order of Update's keys
	byKey   map[string]*entry
	others  []lowlevel.Step // about locks and leased messages
	sends   []lowlevel.Step
}

// An entry is a key as it was read, and as the transaction leaves it.
type entry struct {
	step lowlevel.Step
	item Item
	here bool // there is an item

	noToken bool // there was one whose CAS token is 0: nothing can depend on it

	placeholder bool // Fetch is loading the key. It reads as missing, but has a token and can be deleted.
}

// errNoToken: only a client of the meta protocol can make such an item, with E0.
var errNoToken = errors.New("its CAS token is 0, which cannot be compared")

// newTx begins a transaction on keys, of which those in items have an item.
func newTx(keys []string, items map[string]Item) *Tx {
	tx := &Tx{byKey: make(map[string]*entry, len(keys))}
	for _, key := range keys {
		if tx.byKey[key] != nil {
			continue
		}
		item, here := items[key]
		e := &entry{step: lowlevel.Step{Key: key, Seen: item.CAS}, item: item, here: here, noToken: here && item.CAS == 0}
		if here && placeholder.Is(item.Flags, len(item.Value), false, false) {
			e.item, e.here, e.placeholder = Item{}, false, true
		}
		tx.entries = append(tx.entries, e)
		tx.byKey[key] = e
	}
	return tx
}

// Get returns the item under key, or ErrNotFound. An item that was set in this transaction has no
// CAS token yet.
func (tx *Tx) Get(key string) (Item, error) {
	e, err := tx.look("Get", key)
	if err != nil {
		return Item{}, err
	}
	item := e.item
	item.Value = bytes.Clone(item.Value)
	return item, nil
}

// Set stores value under key, replacing any existing item. Pass [KeepTTL] to keep its expiry.
func (tx *Tx) Set(key string, value []byte, options ...Option) error {
	e, err := tx.entry("Set", key)
	if err != nil {
		return err
	}
	p := lowlevel.Apply(options)
	expiry := p.Expiry
	if p.TTL != 0 {
		expiry = time.Now().Add(p.TTL)
	}
	if p.KeepTTL && e.here {
		expiry = e.item.Expiry
	}
	// An expiry that was read is an estimate by the client's clock, so storing it would move it.
	read := e.step.Kind == lowlevel.Expect && e.step.Guarded && e.item.keepsExpiry()
	p.KeepTTL = p.KeepTTL || read && p.TTL == 0 && p.Expiry.Equal(e.item.Expiry)
	// The database sees only the last change to a key.
	if before := &e.step; p.KeepTTL && before.Kind == lowlevel.Put {
		p.TTL, p.Expiry, p.KeepTTL = before.TTL, before.Expiry, before.KeepTTL
	} else if before.Kind == lowlevel.Remove {
		p.KeepTTL = false
	}
	value = bytes.Clone(value)
	e.step.Kind, e.step.Value, e.step.Properties = lowlevel.Put, value, p
	e.item, e.here = Item{Key: key, Value: value, Flags: p.Flags, Expiry: expiry, ID: e.item.ID}, true
	return nil
}

// Delete removes the item under key, or returns ErrNotFound.
func (tx *Tx) Delete(key string) error {
	e, err := tx.look("Delete", key)
	removesPlaceholder := errors.Is(err, ErrNotFound) && e.placeholder && e.step.Kind == lowlevel.Expect
	if err != nil && !removesPlaceholder {
		return err
	}
	if e.noToken { // it was set, and could be: but to remove it needs a token
		return &OpError{"Delete", key, errNoToken}
	}
	e.step.Kind, e.step.Guarded = lowlevel.Remove, true
	if e.step.Seen == 0 { // it was set in this transaction only
		e.step.Kind = lowlevel.Expect
	}
	e.item, e.here = Item{}, false
	return nil
}

// Fenced makes the commit conditional on g still being held. Otherwise Update changes nothing and
// returns ErrLost. The database checks this atomically with the commit, so it also stops a holder
// that lost the lock during a process pause.
func (tx *Tx) Fenced(g *Grant) {
	tx.others = append(tx.others, lowlevel.Step{Kind: lowlevel.Hold, Key: g.names[0], Seen: g.fence, Database: g.database})
}

// Ack acknowledges m atomically with the commit, so the result of processing a message is stored
// once, however often it is delivered. If the message has already returned to its mailbox, Update
// changes nothing and returns ErrLost.
func (tx *Tx) Ack(m *Message) {
	m.tried.Store(true)
	tx.others = append(tx.others, m.ackStep())
}

// Send appends a message to a mailbox atomically with the commit. If the mailbox is full, Update changes
// nothing and returns ErrFull. An invalid name is ErrKey, both here and for Update. Prepare cannot send.
//
// Update never sends a message twice. If the caller repeats it after ErrUnknownOutcome, a Tx.Ack or a key
// that the transaction reads and changes must prevent the duplicate.
func (tx *Tx) Send(mailbox string, body []byte) error { return tx.send("Send", mailbox, body, 0) }

// SendAfter is like Send, but delays the message as [Mailbox.SendAfter] does.
func (tx *Tx) SendAfter(mailbox string, body []byte, delay time.Duration) error {
	return tx.send("SendAfter", mailbox, body, delay)
}

// send adds its step even if the name is invalid, so that the other changes are not committed without it.
func (tx *Tx) send(op, mailbox string, body []byte, delay time.Duration) error {
	tx.sends = append(tx.sends, lowlevel.Step{Kind: lowlevel.Enqueue, Key: mailbox, Value: bytes.Clone(body), Delay: delay})
	if err := checkNames([]string{mailbox}); err != nil {
		return &OpError{op, mailbox, err}
	}
	return nil
}

// entry returns the entry of a key that Update has read.
func (tx *Tx) entry(op, key string) (*entry, error) {
	e := tx.byKey[key]
	if e == nil {
		return nil, &OpError{op, key, fmt.Errorf("%w: it is not one of the keys passed to Update", ErrKey)}
	}
	return e, nil
}

// look is entry for one whose state f learns, so that it must not change until the
// transaction is committed. It returns the entry with ErrNotFound if there is no item.
func (tx *Tx) look(op, key string) (*entry, error) {
	e, err := tx.entry(op, key)
	if err != nil {
		return nil, err
	}
	if e.step.Kind == lowlevel.Expect {
		if e.noToken {
			return nil, &OpError{op, key, errNoToken}
		}
		e.step.Guarded = true
	}
	if !e.here {
		return e, &OpError{op, key, ErrNotFound}
	}
	return e, nil
}

// guardAll makes the transaction depend on all of its keys.
func (tx *Tx) guardAll() error {
	for _, e := range tx.entries {
		if e.step.Kind == lowlevel.Expect && e.noToken {
			return errNoToken
		}
		e.step.Guarded = e.step.Guarded || e.step.Kind == lowlevel.Expect
	}
	return nil
}

// steps returns what is to be committed: nothing if nothing was changed, unless always. Locks
// and messages come first: that they are lost is more than that an item has changed. Sends come
// last, because a full mailbox matters only if all conditions hold.
func (tx *Tx) steps(always bool) []lowlevel.Step {
	steps := tx.others
	changes := always || len(steps) > 0 || len(tx.sends) > 0
	for _, e := range tx.entries {
		if e.step.Guarded || e.step.Kind != lowlevel.Expect {
			steps = append(steps, e.step)
			changes = changes || e.step.Kind != lowlevel.Expect
		}
	}
	if !changes {
		return nil
	}
	return append(steps, tx.sends...)
}
