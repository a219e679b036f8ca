package client

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"weensydb/internal/base/counter"
	"weensydb/internal/base/errs"
	"weensydb/internal/clients/lowlevel"
)

// A Tx is the transaction that Update and Prepare pass to their function. It may use any key. Reads see one consistent
// state of the database and the Tx's own changes, which are committed after the function returns.
//
// The first read of a key makes a request, unless the key was passed to Update or Prepare. That request may also check
// the earlier reads, so pass the keys if there are more than a few dozen. All methods on keys read, except Set.
//
// A method that fails with anything but ErrNotFound or ErrExists dooms the transaction: later methods return the same
// error, and nothing is committed, whatever the function returns. If the error is ErrAborted, an earlier read is out
// of date, and the function is called again.
//
// A Tx is not safe for concurrent use, and is valid only until the function returns.
type Tx struct {
	ctx context.Context
	db  Coordinator

	entries []*entry // in the order of their first use
	byKey   map[string]*entry
	others  []lowlevel.Step // about locks and leased messages
	sends   []lowlevel.Step
	err     error // that has doomed it
}

// Get returns the item under key, or ErrNotFound. An item that was set in this transaction has no
// CAS token yet.
func (tx *Tx) Get(key string) (Item, error) {
	e, err := tx.look("Get", key)
	if err != nil {
		return Item{}, err
	}
	item := e.current()
	item.Value = bytes.Clone(item.Value)
	return item, nil
}

// Set stores value under key, replacing any existing item. Pass [KeepTTL] to keep its expiry.
func (tx *Tx) Set(key string, value []byte, options ...Option) error {
	if err := tx.check("Set", checkKey(key)); err != nil {
		return err
	}
	tx.entry(key).put(bytes.Clone(value), lowlevel.Apply(options))
	return nil
}

// Add stores value under key. If the key already exists, the error matches both ErrExists and ErrNotStored.
func (tx *Tx) Add(key string, value []byte, options ...Option) error {
	e, err := tx.look("Add", key)
	switch {
	case err == nil:
		return &OpError{"Add", key, errs.ErrKeyExists}
	case e == nil:
		return err
	}
	return tx.Set(key, value, options...)
}

// Delete removes the item under key, or returns ErrNotFound.
func (tx *Tx) Delete(key string) error {
	e, err := tx.look("Delete", key)
	removesPlaceholder := errors.Is(err, ErrNotFound) && e.step.Kind == lowlevel.Expect && e.stored
	if err != nil && !removesPlaceholder {
		return err
	}
	if err := tx.check("Delete", tx.guard(e)); err != nil { // even if it was set, because a removal needs a token
		return err
	}
	e.step.Kind, e.step.Value, e.step.Properties = lowlevel.Remove, nil, lowlevel.Properties{}
	if !e.stored { // it was set in this transaction only
		e.step.Kind = lowlevel.Expect
	}
	return nil
}

// Touch sets the item under key to expire after ttl, or returns ErrNotFound. See [TTL] for the
// meaning of a zero or negative ttl. A touch keeps the CAS token, so two touches of a key do not conflict.
func (tx *Tx) Touch(key string, ttl time.Duration) error {
	e, err := tx.look("Touch", key)
	if err != nil {
		return err
	}
	if e.step.Kind == lowlevel.Expect {
		e.step.Kind = lowlevel.Touch
	}
	e.setProperties(lowlevel.Properties{Flags: e.step.Flags, TTL: ttl})
	return nil
}

// Increment is [Client.Increment] in the transaction. Because it returns the sum, it reads the key, so transactions
// that increment the same key conflict.
func (tx *Tx) Increment(key string, delta uint64) (uint64, error) {
	return tx.count("Increment", key, func(n uint64) uint64 { return n + delta })
}

// IncrementOrAdd is [Client.IncrementOrAdd] in the transaction.
func (tx *Tx) IncrementOrAdd(key string, delta, initial uint64, ttl time.Duration) (uint64, error) {
	n, err := tx.count("IncrementOrAdd", key, func(n uint64) uint64 { return n + delta })
	if errors.Is(err, ErrNotFound) {
		return initial, tx.Set(key, counter.Format(nil, initial, 0), TTL(ttl))
	}
	return n, err
}

// Decrement is [Client.Decrement] in the transaction.
func (tx *Tx) Decrement(key string, delta uint64) (uint64, error) {
	return tx.count("Decrement", key, func(n uint64) uint64 { return n - min(n, delta) })
}

func (tx *Tx) count(op, key string, change func(uint64) uint64) (uint64, error) {
	e, err := tx.look(op, key)
	if err != nil {
		return 0, err
	}
	item := e.current()
	n, ok := counter.Parse(item.Value)
	if !ok {
		return 0, tx.check(op, errs.At(key, ErrNotNumber))
	}
	n = change(n)
	e.put(counter.Format(nil, n, len(item.Value)), lowlevel.Properties{Flags: item.Flags, KeepTTL: true})
	return n, nil
}

// Fenced makes the commit conditional on g still being held. Otherwise Update changes nothing and
// returns ErrLost. The database checks this atomically with the commit, so it also stops a holder
// that lost the lock during a process pause.
func (tx *Tx) Fenced(g *Grant) {
	tx.others = append(tx.others, lowlevel.Step{Kind: lowlevel.Hold, Key: g.names[0], Seen: g.fence, Database: g.database})
}

// Ack acknowledges m atomically with the commit, so the result of processing a message is stored
// once, however often it is delivered. If the message has already returned to its mailbox or been
// acknowledged, Update changes nothing and returns ErrLost.
func (tx *Tx) Ack(m *Message) {
	m.tried.Store(true)
	tx.others = append(tx.others, m.ackStep())
}

// Send appends a message to a mailbox atomically with the commit. If the mailbox is full, Update changes
// nothing and returns ErrFull. An invalid name is ErrKey, both here and for Update. Prepare cannot send.
//
// Update never sends a message twice. If the caller repeats it after ErrUnknownOutcome, a Tx.Ack or a key
// that the transaction reads and changes must prevent the duplicate.
func (tx *Tx) Send(mailbox string, body []byte) error { return tx.send("Send", mailbox, body, 0, nil) }

// SendAfter is like Send, but delays the message as [Mailbox.SendAfter] does.
func (tx *Tx) SendAfter(mailbox string, body []byte, delay time.Duration) error {
	return tx.send("SendAfter", mailbox, body, delay, nil)
}

// Schedule is like SendAfter, and stores the message's number in *number when the commit succeeds. Pass that to
// [Mailbox.Cancel]. A server of 0.7.0 fails the transaction with errors.ErrUnsupported. Through an upgraded node whose
// leader runs 0.7.0, only the last message of a transaction gets its number, and the others get 0.
func (tx *Tx) Schedule(mailbox string, body []byte, delay time.Duration, number *uint64) error {
	return tx.send("Schedule", mailbox, body, delay, number)
}

func (tx *Tx) send(op, mailbox string, body []byte, delay time.Duration, number *uint64) error {
	step := lowlevel.Step{Kind: lowlevel.Enqueue, Key: mailbox, Value: bytes.Clone(body), Delay: delay, Number: number}
	tx.sends = append(tx.sends, step)
	return tx.check(op, checkName(mailbox))
}

// check dooms the transaction if err is not nil. It returns the first such error.
func (tx *Tx) check(op string, err error) error {
	tx.err = cmp.Or(tx.err, err)
	return opError(op, nil, tx.err)
}

// look returns the entry of a key whose state the function learns, so that it must not change until the commit. The
// error is ErrNotFound if there is no item. With any other, the entry is nil.
func (tx *Tx) look(op, key string) (*entry, error) {
	if err := tx.check(op, checkKey(key)); err != nil {
		return nil, err
	}
	e := tx.entry(key)
	if e.step.Kind == lowlevel.Expect || e.step.KeepTTL {
		if tx.err = tx.guard(e); tx.err != nil {
			return nil, opError(op, []string{key}, tx.err)
		}
	}
	if !e.exists() {
		return e, &OpError{op, key, ErrNotFound}
	}
	return e, nil
}

// guardAll makes the transaction depend on those of keys that it does not change.
func (tx *Tx) guardAll(keys []string) error {
	for _, key := range keys {
		if e := tx.entry(key); e.step.Kind == lowlevel.Expect {
			if err := tx.guard(e); err != nil {
				return err
			}
		}
	}
	return nil
}

// steps returns what is to be committed: nothing if nothing was changed, unless always. Locks
// and messages come first: that they are lost is more than that an item has changed. Sends come
// last, because a full mailbox matters only if all conditions hold.
func (tx *Tx) steps(always bool) []lowlevel.Step {
	steps := slices.Grow(tx.others, len(tx.entries)+len(tx.sends))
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
