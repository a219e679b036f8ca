package wire

import "weensydb/internal/base/stamp"

// Op is what a request asks for. The word on the wire may differ: the dialect's
// set and memcached's set are one Op with different fields.
type Op uint8

// The requests of both listeners. Which fields of Request each fills is said
// beside it; Key is filled by all that name a key.
const (
	Nothing        Op = iota // a blank line of the dialect: no reply, no effect
	Error                    // Err is the reply; with Drop, Key's old value goes under --cache or --evict
	Get                      // Keys after Key; CAS wanted: gets; Touch: gat, gats (Exptime)
	Set                      // Flags Exptime Value
	Add                      // as Set
	Replace                  // as Set
	Append                   // Value
	Prepend                  // Value
	CAS                      // as Set; Compare
	CompareSet               // the dialect's cas: Old Value
	Delete                   //
	Incr                     // Delta
	Decr                     // Delta
	Touch                    // Exptime
	Exchange                 // Key2
	FlushAll                 // Exptime: delay in seconds
	MetaGet                  // Meta
	MetaSet                  // Meta Value
	MetaDelete               // Meta
	MetaArith                // Meta
	MetaDebug                //
	MetaNoop                 //
	Stats                    // Arg: the first word; Keys: the other words, see NextKey; Delta: 1 for refresh_certs
	Version                  //
	Verbosity                //
	MemLimit                 // Delta: megabytes
	MetaDump                 // lru_crawler metadump
	MGDump                   // lru_crawler mgdump
	Snapshot                 // make the state durable as a file; Delta: the ms between PROGRESS lines, or 0
	Backup                   // and send it
	Begin                    // what follows is queued
	Commit                   // and executed atomically; Arg: the request ID of commit_once
	Abort                    // or forgotten
	Prepare                  // Key: its name; decided, and held until
	CommitPrepared           // Key: the name; it happens
	AbortPrepared            // Key: the name; or never does
	ListPrepared             // those that are held
	NoWait                   // from now on nothing waits for what they hold
	Lock                     // Keys: the names, see NextName; Delta: TTL in ms; Exptime: wait in ms; Arg: request ID
	Renew                    // Compare: fence; Delta: TTL in ms
	Unlock                   // Compare: fence
	Locks                    // Arg: prefix
	Fence                    // Compare: fence; in a transaction
	Send                     // Value; Arg: request ID
	Receive                  // Exptime: wait in ms
	Take                     // Delta: lease in ms; Exptime: wait in ms
	Ack                      // Delta: the message's number; Compare: its token
	Quit                     // the server closes once all before it is answered
	Hangup                   // the server closes with a log line: Err says why
	Help                     // list the commands
	Protocol                 // Delta: the Dialect of the requests that follow; Exptime: a proxy's lease in ms, or 0
	Auth                     // Key: the user; Value: the password
	Mechanisms               // list the SASL mechanisms
	Role                     // ask whether the node leads
	Watch                    // Arg: prefix; Delta: 1 to start after the position in Compare
	WatchKey                 // the same; Arg: the key
	Position                 // ask for the position of the latest change
	ListKeys                 // Arg: prefix
	Mailboxes                // Arg: prefix
	Purge                    // Arg: prefix or name; Delta: PurgeMailboxes and PurgeExact; Compare: one message, or 0
	Advance                  // Delta: the position to use up to
	Identity                 // ask which database this is
	Shards                   // Delta: the version of the catalog that the client has, or 0
	DeletePrefix             // Arg: prefix
	WatchLog                 // Compare: the position to start after; Arg: its proof in base64, or empty to start now
	LogStatus                // ask for the position and the clock
	BackupVerified           // a client has stored and verified a backup; Delta: the ms since it asked for that, or 0
	Lease                    // Delta and Compare as for Ack; Exptime: lease in ms, or 0 to give the message back
	BackupArchived           // Compare: the identity of a database; Delta: its restorable time in Unix ms, or 0
	After                    // Exptime: delay in ms of the Send that follows; in a transaction
	NoLimit                  // later sends of the transaction are exempt from the limits of mailboxes
	Release                  // Delta and Compare as for Ack; Exptime: delay in ms
	Claim                    // as Take; the reply also has the number of deliveries and the age
	Peek                     // Compare: the number of the message to look after
	Backlog                  // Arg: prefix
	Holders                  // Arg: prefix
	Reserve                  // as Claim; Arg: request ID; Retry, or in Compare the number of the message
	Yield                    // as Release
	BacklogRetries           // as Backlog
	Stamps                   // ask whether the connection may send stamps
	List                     // Range; Arg: its prefix
	opCount
)

// opNames has the word of each Op. The parser recognizes those in coordinations by these words.
var opNames = [opCount]string{
	Nothing: "nothing", Error: "error", Get: "get", Set: "set", Add: "add", Replace: "replace", Append: "append",
	Prepend: "prepend", CAS: "cas", CompareSet: "compare-set", Delete: "delete", Incr: "incr", Decr: "decr",
	Touch: "touch", Exchange: "exch", FlushAll: "flush_all", MetaGet: "mg", MetaSet: "ms", MetaDelete: "md",
	MetaArith: "ma", MetaDebug: "me", MetaNoop: "mn", Stats: "stats", Version: "version", Verbosity: "verbosity",
	MemLimit: "cache_memlimit", MetaDump: "metadump", MGDump: "mgdump", Snapshot: "snapshot", Backup: "backup",
	Begin: "begin", Commit: "commit", Abort: "abort", Prepare: "prepare", CommitPrepared: "commit", AbortPrepared: "abort",
	ListPrepared: "prepared", NoWait: "nowait", Lock: "lock", Renew: "renew", Unlock: "unlock", Locks: "locks",
	Fence: "fence", Send: "send", Receive: "recv", Take: "take", Ack: "ack", Quit: "quit", Hangup: "hangup", Help: "help",
	Protocol: "protocol", Auth: "auth", Mechanisms: "mechanisms", Role: "role", Watch: "watch", WatchKey: "watch",
	Position: "position", ListKeys: "keys", Mailboxes: "mailboxes", Purge: "purge", Advance: "advance",
	Identity: "identity", Shards: "shards", DeletePrefix: "delete_prefix", WatchLog: "watch log", Lease: "lease",
	LogStatus: "watch log status", BackupVerified: "backup_verified", BackupArchived: "backup_archived",
	After: "after", NoLimit: "nolimit", Release: "release", Claim: "claim", Peek: "peek", Backlog: "backlog",
	Holders: "holders", Reserve: "reserve", Yield: "yield", BacklogRetries: "backlog_retries", Stamps: "protocol stamps",
	List: "list",
}

// String returns the word of the protocol.
func (op Op) String() string { return opNames[op] }

// Valid reports whether op is one of the constants above.
func (op Op) Valid() bool { return op < opCount }

// Request is one parsed request. Its slices point into the input or into the
// Request itself and are valid until either is used again. One Request serves a
// connection for its life: nothing is allocated per request, except a Range.
type Request struct {
	Op      Op
	NoReply bool // classic noreply: no reply, not even an error's; meta q: see Meta
	WantCAS bool // Get: gets, gats
	Touch   bool // Get: gat, gats
	Drop    bool // Error: it was a set or an ms, so under --cache or --evict the old value goes
	Retry   bool // Reserve: an earlier request with its ID may still arrive

	Key     []byte // decoded, if it came as base64
	Key2    []byte
	Keys    []byte // Get: what follows Key in the line; see NextKey
	Arg     []byte
	Value   []byte
	Old     []byte
	Flags   uint32
	Exptime int64  // seconds, as sent
	Delta   uint64 //
	Compare uint64 // the CAS token to compare with
	Err     string // without its \r\n

	Range *Range // It is undefined unless Op is List.
	Meta  Meta
	Stamp stamp.Stamp // Its other fields are undefined if Session is 0.

	keybuf [maxEncodedKey / 4 * 3]byte // a decoded key
}

// reset empties r but for its key buffer, which needs no emptying.
func (r *Request) reset() {
	r.Op, r.NoReply, r.WantCAS, r.Touch, r.Drop, r.Retry = Nothing, false, false, false, false, false
	r.Key, r.Key2, r.Keys, r.Arg, r.Value, r.Old = nil, nil, nil, nil, nil, nil
	r.Flags, r.Exptime, r.Delta, r.Compare, r.Err = 0, 0, 0, 0, ""
	r.Stamp.Session = 0
	if r.Meta.used {
		r.Meta = Meta{}
	}
}

// fail turns r into an error reply.
func (r *Request) fail(err string) {
	r.Op, r.Err = Error, err
}

// NextKey takes the next key of a Get from Keys and reports whether there is one.
func (r *Request) NextKey() bool {
	r.Key, r.Keys = nextToken(r.Keys)
	return len(r.Key) > 0
}

// Meta is what the flags of a meta request say (docs/memcached.md#meta-commands).
type Meta struct {
	used       bool
	longOpaque bool // O is too long: said only if nothing else is wrong

	Tokens []byte // the flags as sent, for the reply, which repeats some in order

	Base64   bool // b: the key came, and goes back, as base64
	Quiet    bool // q
	Value    bool // v
	NoBump   bool // u
	Stale    bool // I
	Drop     bool // x
	HasCAS   bool // C: Request.Compare
	HasNew   bool // E: NewCAS
	HasTouch bool // T: Request.Exptime
	Vivify   bool // N: VivifyTTL
	Recache  bool // R: RecacheTTL
	KeepTTL  bool // K, of ms; not in memcached

	// TouchBeforeRecache and TouchAfterVivify say in which order T came: the
	// flags act in the order sent.
	TouchBeforeRecache bool
	TouchAfterVivify   bool

	Mode       byte // M: one of EAPRS for ms, I or D for ma
	NewCAS     uint64
	Initial    uint64 // J
	VivifyTTL  int64  // seconds, as sent
	RecacheTTL int64  // seconds, as sent
}
