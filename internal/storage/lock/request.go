package lock

import "strings"

// Op is what a Table is asked to do.
type Op uint8

const (
	Lock    Op = iota + 1 // all Names, or none
	Renew                 // give the grant Number a new lease
	Unlock                // end the grant Number, with all its names
	Fence                 // only ask whether the name is held by the grant Number
	Send                  // put Body into a mailbox
	Receive               // remove the oldest message and return it
	Take                  // lend the oldest message for TTL
	Ack                   // remove the message Number, which was lent with Token
	Lease                 // extend that lease to at least TTL, or end it if TTL is 0

	SendAfter // Send with a delay of TTL; it has no ID
	Release   // end that lease, and delay the message for TTL
	Claim     // Take, with the Deliveries and the Age in the answer
	Peek      // return the first message whose number is above Number, in any state

	// Reserve is Claim, but a retry with the same ID gets the same lease while that lasts. With a Number, it does
	// not wait, and leases only that message, even if it is delayed.
	Reserve
	Yield   // Release, but the delivery does not count as an attempt; TTL may be 0
	Discard // remove the message Number, in any state
)

// Sends reports whether op adds a message to a mailbox.
func (op Op) Sends() bool { return op == Send || op == SendAfter }

// Limits of what a request may say. The names are those of keys: without blanks.
const (
	MaxNameLen = 250     // bytes of a name or an ID
	MaxNames   = 64      // of one Lock
	MaxTTL     = 1 << 40 // ms, 34 years: no sum of times overflows
)

// Request is one operation. What it points to is not changed; it has to stay as
// it is while the request waits.
type Request struct {
	Op     Op
	Names  []string // the lock or the mailbox; several for Lock only
	Number uint64   // the fence of a grant, or the number of a message
	Token  uint64   // Ack, Lease, Release, Yield: what Take returned
	TTL    int64    // Lock, Renew, Take, Claim, Reserve, Lease: the lease, in ms. SendAfter, Release, Yield: the delay
	Wait   int64    // Lock, Receive, Take, Claim, Reserve: how long Table.Wait may last, in ms
	ID     string   // a repeated request with the same names and ID gets the answer (Lock, Send) or the place in the queue of the first
	Body   []byte   // Send, SendAfter

	// Unlimited exempts a message from the limits of its mailbox, because it is being restored.
	Unlimited bool

	// Retry says that an earlier Reserve with this ID may still arrive. After the answer to this one, it gets Lost.
	Retry bool

	Owner  Owner  // of the ID
	Client Client // shown by Queue while the request waits

	// Permits, if set, must accept every lock of the grant that Renew, Unlock or Fence refers to.
	Permits func(name []byte) bool
}

// A Client says who has sent a request. Either field may be empty.
type Client struct{ Address, User string }

// Valid reports whether r keeps to the limits. Decide answers Invalid if it does
// not.
func (r *Request) Valid() bool {
	if len(r.Names) == 0 || len(r.Names) > 1 && r.Op != Lock || len(r.Names) > MaxNames {
		return false
	}
	for _, name := range r.Names {
		if name == "" || !isWord(name) {
			return false
		}
	}
	leased := r.Op == Lock || r.Op == Renew || r.Op == Take || r.Op == Claim || r.Op == Reserve ||
		r.Op == Lease && r.TTL != 0
	delayed := r.Op == SendAfter || r.Op == Release || r.Op == Yield && r.TTL != 0
	validTTL := !leased && !delayed || r.TTL > 0 && r.TTL <= MaxTTL
	validID := isWord(r.ID) && (r.Op != SendAfter || r.ID == "")
	validWait := r.Wait >= 0 && r.Wait <= MaxTTL && (r.Op != Reserve || r.Number == 0 || r.Wait == 0)
	return validTTL && validID && validWait
}

func isWord(s string) bool { return len(s) <= MaxNameLen && !strings.Contains(s, " ") }

// Status says how a request ended.
type Status uint8

const (
	OK      Status = iota // done
	Busy                  // the lock is held, the mailbox empty, or others are first: nothing changed; the request may Wait
	Lost                  // that grant, or that loan of a message, is over: nothing changed
	Full                  // the mailbox has no room: nothing changed
	Invalid               // the request breaks a limit: nothing changed
	Bound                 // a prepared transaction depends on it: nothing changed, ask again when that has ended
	Denied                // see Request.Permits: nothing changed
	Reused                // an earlier Send had the same ID and another body: nothing changed
)

// A Decision is the answer to a request, and what has to be logged and applied
// before it is true.
type Decision struct {
	Status Status
	Effect Effect  // of no kind if nothing is to be logged
	Waiter *Waiter // from Next: whose request this answers; nil: nobody's

	// Number and Token are those of the grant or the message. If they are the
	// position of the Effect, Apply fills them in.
	Number, Token uint64

	TTL    int64  // what is left of the lease, in ms, never more than there is
	Waited int64  // ms in the queue, never more than have passed since the request was sent, but for a fraction
	Body   []byte // of the message; it never changes

	// A lease and Peek describe the message.
	Deliveries uint64 // including the current one
	Attempts   uint64 // the Deliveries that were not yielded; only of a leased message
	Age        int64  // ms since it got its place in the queue, or what is left of its delay
	State      MessageState
}
