package lock

import "math"

// A MessageState says whether a message can be delivered.
type MessageState uint8

const (
	Ready   MessageState = iota // it waits in the queue
	Leased                      // a receiver holds it
	Delayed                     // it joins the back of the queue when its delay ends
)

// String returns the state in lower case.
func (s MessageState) String() string {
	switch s {
	case Leased:
		return "leased"
	case Delayed:
		return "delayed"
	}
	return "ready"
}

// A message is in the one schedule that belongs to its state:
//
//	state     schedule       due
//	Ready     box.ready      its place
//	Leased    Table.dues     the end of the lease, by the monotonic clock
//	Delayed   Table.delays   the end of the delay, by the wall clock
type message struct {
	timer
	box   *box
	body  []byte    // never changes: who has read it, or takes a snapshot, may keep it
	token uint64    // of the lease, or 0
	lease leaseWord // it has the length of the delay while the message is Delayed

	place uint64 // its number, or the position at which it has last moved to the back of the queue
	at    int64  // when it got that place, or the logged end of its delay, in Unix ms; 0 if that is unknown

	failures uint32 // deliveries that have ended without an acknowledgement
	attempts uint16 // the failures that were not yielded; see attempt.go
	state    MessageState
}

// requeueAfter is the number of expired leases from which on a message returns to
// the back of its mailbox, so that it cannot starve the others.
// A lease that is given back counts as expired.
const requeueAfter = 3

// maxFailures is where the count stops. It leaves room for the current delivery in a signed 32-bit number.
const maxFailures = math.MaxInt32 - 1

func (m *message) countFailure() {
	m.failures = min(m.failures+1, maxFailures)
	m.setAttempts(uint32(m.attempts) + 1)
}

// extension returns 1 if only an Enqueued can describe m in a snapshot, and otherwise 0.
func (m *message) extension() int {
	wasDelayed := m.place != m.number && m.failures < requeueAfter
	if m.state == Delayed || wasDelayed {
		return 1
	}
	return 0
}
