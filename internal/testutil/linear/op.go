package linear

import (
	"fmt"
	"reflect"
	"strings"
)

// A Verb is what a request does, whatever dialect asks for it.
type Verb int

// The verbs, and the commands that have them.
const (
	Get       Verb = iota // get, gets, gat, gats, mg
	Store                 // set, add, replace, append, prepend, cas, ms
	Remove                // delete, md
	Count                 // incr, decr, ma
	Touch                 // touch
	Exch                  // exch
	SwapValue             // the WeensyDB dialect's cas, which compares values
	Flush                 // flush_all
	Transact              // begin, others, commit
)

// A Mode is the condition of a Store, and how it combines values.
type Mode int

// The modes are those of the classic storage commands.
const (
	ModeSet Mode = iota
	ModeAdd
	ModeReplace
	ModeAppend
	ModePrepend
)

// LongTTL is a time to live, in seconds, of which a test sees nothing pass. With a server
// whose clock runs, use only multiples of it: replies are rounded to the nearest one.
// Times below half of it are compared exactly.
const LongTTL = 1_000_000

// An Op is one request on a group of keys. Fields that the verb or the
// dialect does not use are zero.
type Op struct {
	Verb      Verb
	Dialect   Dialect
	Group     int    // Flush concerns all groups
	Key       int    // index within the group
	Other     int    // exch: the second key
	Value     string // or a tag that stands for a long one: see spread
	Old       string // swapValue: the value expected
	Flags     uint32
	TTL       int64 // seconds; 0 never, -1 expired at once
	Touch     bool  // get: also sets ttl; remove with stale: likewise
	Mode      Mode
	Token     uint64
	NewToken  uint64 // E; 0: the server chooses
	Create    int64  // N: seconds to live of an item made by a miss; 0: none is made
	Recache   int64  // R: seconds; 0: none
	Stale     bool   // I
	Drop      bool   // md x
	Down      bool   // count: decr
	Delta     uint64
	Initial   uint64
	ShowToken bool // get: gets, gats, mg c
	NoReply   bool
	Parts     *[]Op // of a transaction
}

// A Status is the first word of a reply, whatever dialect says it.
type Status int

// The statuses.
const (
	Done Status = iota // hit, STORED, DELETED, TOUCHED, EXCHANGED, HD, VA, a number, OK
	NotFound
	NotStored
	Exists
	NotNumber
)

// An Answer is what the client saw of a reply. Pointers are nil and numbers 0 for what
// the reply does not show.
type Answer struct {
	Unknown bool // no reply was seen: noreply, or the connection was lost
	Status  Status
	Value   *string
	Flags   *uint32
	TTL     *int64
	Token   uint64
	ID      uint64
	OtherID uint64
	Marks   *string // of W, X, Z: those shown

	Parts  *[]Answer // of a transaction that was committed
	Number uint64    // likewise
	Failed int       // the request that has aborted a transaction, from 1; status is its

	crashed bool // unknown, and the server has crashed since: it has happened or never will
}

// String is what of a reply the model looks at.
func (a Answer) String() string {
	if a.Unknown {
		return "unknown"
	}
	words := []string{[]string{"done", "not found", "not stored", "exists", "no number"}[a.Status]}
	show := func(name string, field any, shown bool) {
		if shown {
			words = append(words, fmt.Sprintf("%s %v", name, reflect.Indirect(reflect.ValueOf(field))))
		}
	}
	show("value", a.Value, a.Value != nil)
	show("flags", a.Flags, a.Flags != nil)
	show("ttl", a.TTL, a.TTL != nil)
	show("token", a.Token, a.Token != 0)
	show("ID", a.ID, a.ID != 0)
	show("ID", a.OtherID, a.OtherID != 0)
	show("marks", a.Marks, a.Marks != nil)
	show("each", a.Parts, a.Parts != nil)
	if a.Failed > 0 {
		words = append(words, fmt.Sprint("in request ", a.Failed))
	}
	return strings.Join(words, ", ")
}
