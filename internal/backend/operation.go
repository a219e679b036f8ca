package backend

import (
	"slices"

	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/counters"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// Names says where a request has the names of its keys, locks or mailboxes.
type Names uint8

const (
	Undefined Names = iota // the operation is not in the table, and is denied to every user
	Public                 // none, and it is allowed before login
	Nameless               // none
	OneKey                 // Key
	TwoKeys                // Key and Key2
	ManyKeys               // Key and Keys
	LockNames              // Keys
	Prefix                 // Arg
)

// An Operation holds the properties of a command, whichever protocol it came in.
type Operation struct {
	Names  Names
	Rights auth.Rights    // a request whose reply or effect depends on a value needs Read too
	Class  counters.Class // selects the latency histogram
	InTx   bool           // it may be queued in a transaction
	Store  store.Op       // what the backend executes, if anything
	Lock   lock.Op        // for store.Coordinate
	Reply  string         // of a success in memcached's text protocol, if that is a single word

	Meta    bool // it is a meta command with a key and flags
	Modern  bool // libmemcached never sends it as text, so its client does not take an error for a miss
	Audited bool // it can be an administrative or destructive action, which is logged
}

const readWrite = auth.Read | auth.Write

// item describes a command on items.
func item(names Names, rights auth.Rights, op store.Op, reply string) Operation {
	class := counters.Write
	if rights == auth.Read {
		class = counters.Read
	}
	return Operation{Names: names, Rights: rights, Class: class, InTx: true, Store: op, Reply: reply}
}

// coordination describes a command on locks or mailboxes.
func coordination(names Names, rights auth.Rights, op lock.Op, reply string) Operation {
	inTx := op == lock.Fence || op == lock.Ack || op == lock.Send
	return Operation{Names: names, Rights: rights, Class: counters.Coordination, InTx: inTx, Store: store.Coordinate, Lock: op, Reply: reply}
}

// meta describes a meta command on an item.
func meta(rights auth.Rights, op store.Op) Operation {
	o := item(OneKey, rights, op, "")
	o.Meta, o.Modern = true, true
	return o
}

func audited(o Operation) Operation {
	o.Audited = true
	return o
}

var (
	public  = Operation{Names: Public}
	anyUser = Operation{Names: Nameless}
	reader  = Operation{Names: Nameless, Rights: auth.Read}
	admin   = Operation{Names: Nameless, Rights: auth.Admin, Audited: true}
	listing = Operation{Names: Prefix, Rights: auth.Read}
)

// Operations is indexed by wire.Op.
var Operations = [256]Operation{
	wire.Get:        item(ManyKeys, auth.Read, store.Get, ""),
	wire.Set:        item(OneKey, auth.Write, store.Set, "STORED"),
	wire.Add:        item(OneKey, auth.Write, store.Add, "STORED"),
	wire.Replace:    item(OneKey, auth.Write, store.Replace, "STORED"),
	wire.Append:     item(OneKey, auth.Write, store.Append, "STORED"),
	wire.Prepend:    item(OneKey, auth.Write, store.Prepend, "STORED"),
	wire.CAS:        item(OneKey, auth.Write, store.Set, "STORED"),
	wire.CompareSet: item(OneKey, readWrite, store.CompareSet, "STORED"),
	wire.Delete:     item(OneKey, auth.Write, store.Delete, "DELETED"),
	wire.Incr:       item(OneKey, readWrite, store.Incr, ""),
	wire.Decr:       item(OneKey, readWrite, store.Decr, ""),
	wire.Touch:      item(OneKey, auth.Write, store.Touch, "TOUCHED"),
	wire.Exchange:   item(TwoKeys, readWrite, store.Exchange, "EXCHANGED"),
	wire.MetaGet:    meta(auth.Read, store.Get),
	wire.MetaSet:    meta(auth.Write, store.Set),
	wire.MetaDelete: meta(auth.Write, store.Delete),
	wire.MetaArith:  meta(readWrite, store.Incr),
	wire.MetaDebug:  meta(auth.Read, store.Peek),

	wire.Lock:    coordination(LockNames, auth.Write, lock.Lock, ""),
	wire.Renew:   coordination(OneKey, auth.Write, lock.Renew, ""),
	wire.Unlock:  audited(coordination(OneKey, auth.Write, lock.Unlock, "UNLOCKED")),
	wire.Fence:   coordination(OneKey, auth.Write, lock.Fence, "FENCED"),
	wire.Send:    coordination(OneKey, auth.Write, lock.Send, ""),
	wire.Receive: coordination(OneKey, readWrite, lock.Receive, ""),
	wire.Take:    coordination(OneKey, readWrite, lock.Take, ""),
	wire.Ack:     coordination(OneKey, auth.Write, lock.Ack, "ACKED"),
	wire.Lease:   coordination(OneKey, auth.Write, lock.Lease, ""),
	wire.Release: coordination(OneKey, auth.Write, lock.Release, "RELEASED"),
	wire.Claim:   coordination(OneKey, readWrite, lock.Claim, ""),
	wire.Peek:    coordination(OneKey, readWrite, lock.Peek, ""), // A user who may only read could not see bodies before.
	wire.Reserve: coordination(OneKey, readWrite, lock.Reserve, ""),
	wire.Yield:   coordination(OneKey, auth.Write, lock.Yield, "RELEASED"),

	// These modify the sends of their transaction.
	wire.After:   {Names: Nameless, InTx: true, Reply: "OK"},
	wire.NoLimit: {Names: Nameless, Rights: auth.Admin, InTx: true, Reply: "OK"},

	// Each request of a transaction is checked when it is queued.
	wire.Begin: anyUser, wire.Abort: anyUser, wire.ListPrepared: reader,
	wire.Commit:         {Names: Nameless, Class: counters.Write, Store: store.Transact},
	wire.Prepare:        {Names: Nameless, Rights: auth.Write, Class: counters.Write, Store: store.Transact, Audited: true},
	wire.CommitPrepared: {Names: Nameless, Rights: auth.Write, Class: counters.Write, Store: store.Commit, Audited: true},
	wire.AbortPrepared:  {Names: Nameless, Rights: auth.Write, Class: counters.Write, Store: store.Abort, Audited: true},

	wire.FlushAll: {Names: Nameless, Rights: auth.Admin, Class: counters.Write, Store: store.Flush, Reply: "OK", Audited: true},
	wire.Advance:  {Names: Nameless, Rights: auth.Admin, Store: store.Advance, Audited: true},
	wire.Purge:    {Names: Nameless, Rights: auth.Admin, Store: store.Coordinate, Lock: lock.Discard, Audited: true},
	wire.Error:    {Names: Nameless, Store: store.Delete}, // in a cache, a failed set deletes the old value

	wire.DeletePrefix: {Names: Prefix, Rights: auth.Write, Audited: true},

	wire.Locks: listing, wire.Mailboxes: listing, wire.Holders: listing, wire.Backlog: listing,
	wire.BacklogRetries: listing, wire.ListKeys: listing, wire.List: listing,
	wire.Watch: listing, wire.WatchKey: listing,
	wire.Position: reader, wire.WatchLog: admin, wire.LogStatus: {Names: Nameless, Rights: auth.Admin},

	wire.Stats: admin, wire.MemLimit: admin, wire.MetaDump: admin, wire.MGDump: admin, wire.Snapshot: admin, wire.Backup: admin,
	wire.BackupVerified: admin,                                 // with a lesser right, a user could silence the alert
	wire.BackupArchived: {Names: Nameless, Rights: auth.Admin}, // too frequent for the audit log

	wire.Help: anyUser, wire.Protocol: anyUser, wire.Version: anyUser, wire.Identity: anyUser,
	wire.NoWait: anyUser, wire.Verbosity: anyUser, wire.Shards: anyUser, wire.Stamps: anyUser,

	wire.Role:     {Names: Nameless, Modern: true},
	wire.MetaNoop: {Names: Nameless, Modern: true},

	wire.Nothing: public, wire.Quit: public, wire.Hangup: public, wire.Auth: public, wire.Mechanisms: public,
}

// OperationOf returns the Operation of r, with the rights that its arguments need.
func OperationOf(r *wire.Request) Operation {
	o := Operations[r.Op]
	switch m := &r.Meta; {
	case r.Op == wire.Get && r.Touch, r.Op == wire.MetaGet && (m.HasTouch || m.Vivify || m.Recache || m.HasNew):
		o.Rights |= auth.Write
	case r.Op == wire.Error && r.Drop:
		o = Operations[wire.Delete]
	case r.Op == wire.Stats && slices.Contains([]string{"", "settings", "items", "slabs", "sizes", "health", "quotas"}, string(r.Arg)):
		o.Rights = auth.Read
	case r.Op == wire.Stats && string(r.Arg) == "node": // it accompanies the reports of either right
		o.Rights = 0
	}
	return o
}

// Permits reports whether g allows the operation on all of names.
func (o Operation) Permits(g *auth.Grant, names ...[]byte) bool {
	if o.Names == Undefined || !g.Has(o.Rights) {
		return false
	}
	return !g.Restricted() || !slices.ContainsFunc(names, func(name []byte) bool { return !g.Permits(name) })
}

// Permits reports whether g allows the whole of r, which was parsed in dialect d.
func Permits(g *auth.Grant, d wire.Dialect, r *wire.Request) bool {
	if r.Op == wire.Purge && r.Compare != 0 && Operations[wire.Reserve].Permits(g, r.Arg) {
		return true // The user can take and discard any message of that mailbox once it is available.
	}
	o := OperationOf(r)
	if ok := o.Permits(g); !ok || !g.Restricted() {
		return ok
	}
	key, keys, ok := r.Key, r.Keys, true
	switch o.Names {
	case OneKey:
		ok = g.Permits(r.Key)
	case TwoKeys:
		ok = g.Permits(r.Key) && g.Permits(r.Key2)
	case ManyKeys:
		for ok = g.Permits(r.Key); ok && len(r.Keys) > 0 && r.NextKey(); {
			ok = g.Permits(r.Key)
		}
	case LockNames:
		for name := r.NextName(d); ok && name != nil; name = r.NextName(d) {
			ok = g.Permits(name)
		}
	case Prefix:
		ok = g.Permits(r.Arg)
	}
	r.Key, r.Keys = key, keys
	return ok
}

// listsKeys reports whether r reveals keys that it does not name.
func listsKeys(r *wire.Request) bool {
	switch r.Op {
	case wire.MetaDump, wire.MGDump, wire.Backup, wire.Watch, wire.WatchLog, wire.ListKeys, wire.List:
		return true
	case wire.Stats:
		return slices.Contains([]string{"cachedump", "detail", "hotkeys", "slowlog"}, string(r.Arg))
	}
	return false
}

// Coordinate returns the request for r.
func Coordinate(r lock.Request) store.Request {
	return store.Request{Op: store.Coordinate, Lock: &store.Coordination{Request: r}}
}

// LockOp returns the operation of a request on locks or mailboxes whose lease or delay is ttl.
func LockOp(op wire.Op, ttl int64) lock.Op {
	if op == wire.Release && ttl == 0 {
		return lock.Lease
	}
	return Operations[op].Lock
}

// Send returns the step of a transaction that sends a message. delay is in ms, and may be 0.
func Send(mailbox string, body []byte, delay int64) store.Request {
	r := lock.Request{Op: lock.Send, Names: []string{mailbox}, Body: body}
	if delay > 0 {
		r.Op, r.TTL = lock.SendAfter, delay
	}
	return Coordinate(r)
}

// FirstSend returns the first step of a transaction that sends a message, counted from 1. It returns 0 if there
// is none, or if req is no transaction.
func FirstSend(req *store.Request) int {
	if req.Tx == nil {
		return 0
	}
	for i := range req.Tx.Requests {
		if c := req.Tx.Requests[i].Lock; c != nil && c.Op.Sends() {
			return i + 1
		}
	}
	return 0
}

// LockRequest translates a request of package client.
func LockRequest(r *wire.Coordination) lock.Request {
	return lock.Request{
		Op: LockOp(r.Op, r.TTL), Names: r.Names, Number: r.Number, Token: r.Token, TTL: r.TTL, Wait: r.Wait, ID: r.ID,
		Body: r.Body, Retry: r.Retry,
	}
}

// AppendCheck appends the requests of a transaction that change nothing, and fail unless key has
// the CAS token cas, or is absent if cas is 0.
func AppendCheck(requests []store.Request, key []byte, cas uint64) []store.Request {
	if cas == 0 {
		return append(requests, store.Request{Op: store.Add, Key: key}, store.Request{Op: store.Delete, Key: key})
	}
	return append(requests, store.Request{Op: store.Append, Key: key, HasCompare: true, Compare: cas, HasNewCAS: true, NewCAS: cas})
}
