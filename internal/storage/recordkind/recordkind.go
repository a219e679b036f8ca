// Package recordkind describes the kinds of effects in log records, which are the constants of store.Kind and
// lock.Kind. The encoders, the parsers, verify and inspect take all that they know about a kind from Table.
// Every other consumer has a case for each kind that it handles, and fails on any other, unless the kind's row
// says that this consumer ignores it.
//
// To add a kind, declare its constant, add its row, and run the tests whose names contain EveryKind. Each failure
// names a consumer that needs either a case or a place in IgnoredBy. Earlier releases reject the new kind, so it
// also needs a new format (docs/dev/formats.md#released-formats).
package recordkind

import "strconv"

// Fields is the set of fields that follow the kind in an encoded effect, in the order of these constants.
// internal/storage/store/record.go and internal/storage/lock/record.go describe their bytes.
type Fields uint16

// The fields of a store.Effect, and then those of a lock.Effect.
const (
	Item Fields = 1 << iota // a whole item with its key; no other field follows
	Key
	Expiry
	Value

	Names
	Number
	TTL
	ID
	Body
	Delay   // its end and its length
	History // the place and the deliveries of a message
)

// A Subject says what an effect applies to.
type Subject uint8

const (
	Undefined   Subject = iota // the kind has no row, and the parsers reject it
	OneItem                    // it changes the item of its key
	Transaction                // it prepares or ends a transaction, to which the rest of its record belongs
	Locks                      // it is a lock.Effect on locks or mailboxes
	Other                      // it is about the database, or about its own record
)

// Consumers is a set of the consumers that need only some of the kinds.
type Consumers uint8

const (
	Watch   Consumers = 1 << iota // watches, both live and resumed
	Header                        // the counts in the header of an archive's segment
	Archive                       // the replay of an archive, and its comparison with the next base
	Listing                       // the list of the changes in an archive
	Export                        // the export of a backup
	Import                        // the import of a backup
	Upload                        // the restore of a backup into a running cluster
)

// Properties describes a kind.
type Properties struct {
	Name       string // as inspect prints it
	Fields     Fields
	Subject    Subject
	InSnapshot bool // a record of a snapshot or a backup may begin with it
	InPrepared bool // it may follow the first effect of a record about a prepared transaction
	IgnoredBy  Consumers
}

// Table is indexed by store.Kind or lock.Kind. Only tests modify it. A consumer that ignores "silent" as an effect may
// still pass over the whole record that begins with it, as watches do.
var Table = [256]Properties{
	1:  {"put", Item, OneItem, true, true, 0},
	2:  {"remove", Key, OneItem, false, true, 0},
	3:  {"flush_at", Expiry, Other, false, false, Watch | Header | Listing},
	4:  {"flush", 0, Other, false, false, 0},
	5:  {"prepared", Key | Value, Transaction, true, true, Watch | Header | Archive | Listing | Export},
	6:  {"held", Key, Other, false, true, Watch | Header | Archive | Listing},
	7:  {"committed", Key, Transaction, true, false, Watch | Header | Archive | Listing | Export | Import},
	8:  {"aborted", Key, Transaction, true, false, Watch | Header | Archive | Listing | Export | Import},
	9:  {"clock_reset", Expiry, Other, false, false, Watch | Listing},
	10: {"annotation", Key | Value, Other, true, true, Archive | Listing | Export | Import | Upload},
	11: {"silent", 0, Other, false, false, Watch | Header | Archive | Listing},
	12: {"retime", Key | Expiry, OneItem, false, false, 0},
	13: {"note", Value, Other, true, false, Watch | Header | Archive | Listing | Export | Import | Upload},

	16: {"grant", Names | TTL | ID, Locks, true, false, Watch | Header | Archive | Listing | Export},
	17: {"renewed", Names | Number | TTL, Locks, false, false, Watch | Archive | Listing},
	18: {"released", Names | Number, Locks, false, false, Watch | Header | Archive | Listing},
	19: {"expired", Names | Number, Locks, false, false, Watch | Header | Archive | Listing},
	20: {"sent", Names | ID | Body, Locks, true, false, Watch | Header | Listing},
	21: {"taken", Names | Number | TTL, Locks, true, false, Watch | Header | Archive | Listing | Export | Import | Upload},
	22: {"returned", Names | Number, Locks, true, false, Watch | Header | Archive | Listing | Export | Import | Upload},
	23: {"removed", Names | Number, Locks, false, true, Watch | Header | Listing},
	24: {"answered", Number | ID, Locks, true, false, Watch | Header | Archive | Listing | Export | Import},
	25: {"forgot", Number, Locks, false, false, Watch | Header | Archive | Listing},
	26: {"pinned", Names | Number, Locks, false, true, Watch | Header | Archive | Listing},
	27: {"enqueued", Names | Number | Body | Delay | History, Locks, true, false, Watch | Header | Listing},
	28: {"deferred", Names | Number | Delay, Locks, false, false, Watch | Header | Listing},
}

// Raises reports whether a kind needs the versions of the control file and of snapshots that releases before 0.6.0
// refuse. Those releases know none of the kinds that have a delay.
func Raises[Kind ~uint8](kind Kind) bool { return Table[kind].Fields&Delay != 0 }

// Skip is for a consumer that has no case for a kind. It returns an UnhandledError unless c ignores the kind.
func Skip[Kind ~uint8](c Consumers, kind Kind) error {
	if Table[kind].IgnoredBy&c == 0 {
		return UnhandledError(kind)
	}
	return nil
}

// An UnhandledError is a kind that a consumer has met, and neither handles nor ignores.
type UnhandledError uint8

func (e UnhandledError) Error() string {
	return "cannot handle effects of kind " + strconv.Itoa(int(e))
}
