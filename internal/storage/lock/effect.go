package lock

import "weensydb/internal/storage/recordkind"

// Kind says what an Effect does. Kinds begin above those of items, so that the
// record of a transaction can hold both.
type Kind uint8

// The kinds of effects. One that does not fit the state, such as the Expire of a
// grant that is over, does nothing.
const (
	Grant    Kind = iota + 16 // Names are held for TTL; the position is the fence
	Renewed                   // the grant or the message Number has a new lease of TTL
	Released                  // the grant Number was given back
	Expired                   // the grant Number was not renewed in time
	Sent                      // a message; the position is its number
	Taken                     // the message Number is lent for TTL; the position is the token
	Returned                  // the message Number was given back or not acknowledged in time, or its delay has ended
	Removed                   // the message Number was received or acknowledged
	Answered                  // in snapshots: the request with the key ID was answered with Number; anywhere: a part of a receipt, or a note
	Forgot                    // the answers that were over at position Number or before
	Pinned                    // a prepared transaction depends on the grant Number; see Pin
	Enqueued                  // a message that is delayed or has a Number, or in snapshots one that was delayed
	Deferred                  // the leased message Number was given back with a delay
)

// String returns the kind in lower case, for people who look into a log.
func (k Kind) String() string { return recordkind.Table[k].Name }

// Effect is one change. The log keeps effects; applying them in the order of
// their positions gives the state again.
type Effect struct {
	Kind   Kind
	Names  []string // of the lock or the mailbox
	Number uint64
	TTL    int64 // ms: the length of a lease or a delay
	ID     string
	Body   []byte

	Until int64 // Enqueued, Deferred: the end of the delay, in Unix ms, or 0

	// Place and Deliveries are those of an Enqueued in a snapshot: the position at which the message has moved to
	// the back of the queue, or 0, and the number of its leases that have ended.
	Place      uint64
	Deliveries uint32

	// Time is that of the record, in Unix ms, or 0. It is not encoded with the effect, and affects only the ages
	// that listings and Claim report.
	Time int64
}

// MessageNumber returns the number of the message that e sends, if its record has that position.
func (e *Effect) MessageNumber(position uint64) uint64 {
	if e.Kind == Enqueued && e.Number != 0 {
		return e.Number
	}
	return position
}

// A Change is an effect and the position of its record.
type Change struct {
	Position uint64
	Effect   Effect
}
