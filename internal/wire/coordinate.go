package wire

import (
	"math"
	"slices"
)

// Limits of the requests about locks and mailboxes.
const (
	// MaxTime bounds a lease, a wait and a delay, in milliseconds: 34 years.
	MaxTime = 1 << 40

	// MaxLocks is how many locks a lockall can name.
	MaxLocks = 64
)

// WantNumber takes the place of the request ID in a send of a transaction, whose reply then has the message's number.
const WantNumber = "number"

// coordinations are the requests that have the same word and syntax in both dialects. They concern locks,
// mailboxes, the end of a transaction, or the connection.
var coordinations = [...]Op{
	Commit, Abort, Prepare, ListPrepared, NoWait, Lock, Renew, Unlock, Locks, Fence, Send, Receive, Take, Ack, Lease,
	Help, Protocol, Role, Identity, Watch, Position, ListKeys, Mailboxes, Purge, Shards, DeletePrefix,
	After, NoLimit, Release, Claim, Peek, Backlog, Holders, Reserve, Yield, BacklogRetries, List,
}

// parseCoordination parses one of the coordinations (docs/protocol.md#locks, docs/protocol.md#mailboxes). It returns
// false if word names none of them. Text after the last argument is ignored on Weensy, and an error on Memcache.
func (p *Parser) parseCoordination(word, rest []byte, r *Request) bool {
	is := func(name string) bool { return string(word) == name || p.Dialect == Weensy && isWord(word, name) }
	w := words{dialect: p.Dialect, rest: rest}
	switch i := slices.IndexFunc(coordinations[:], func(op Op) bool { return is(opNames[op]) }); {
	case i >= 0:
		r.Op = coordinations[i]
	case is("commit_once"):
		r.Op, w.once = Commit, true
	case is("lockall"):
		r.Op, w.locks = Lock, w.number(MaxLocks)
		w.bad = w.bad || w.locks == 0
	default:
		return false
	}
	p.coordinate(&w, r)
	return true
}

func (p *Parser) coordinate(w *words, r *Request) {
	mayBeHTTP := [...]Op{Help, Protocol, Watch, Position, Identity, ListKeys, List, Purge, Shards, DeletePrefix}
	if slices.Contains(mayBeHTTP[:], r.Op) && endsLikeHTTP(w.rest) {
		p.refuseHTTP(r)
		return
	}
	switch r.Op {
	case Lock:
		r.Keys = w.names()
		r.Delta, r.Exptime, r.Arg = w.lease(), w.wait(), w.requestID()
	case Renew:
		r.Key, r.Compare, r.Delta = w.name(), w.number(math.MaxUint64), w.lease()
	case Unlock, Fence:
		r.Key, r.Compare = w.name(), w.number(math.MaxUint64)
	case Locks, Mailboxes, Backlog, Holders, BacklogRetries:
		r.Arg = w.id()
	case Purge:
		w.parsePurge(r)
	case DeletePrefix:
		w.parseDeletePrefix(r)
	case Send:
		p.send(w, r)
	case Receive:
		r.Key, r.Exptime = w.name(), w.wait()
	case Take, Claim:
		r.Key, r.Delta, r.Exptime = w.name(), w.lease(), w.wait()
	case Reserve:
		w.parseReserve(r)
	case Ack:
		r.Key, r.Delta, r.Compare = w.name(), w.number(math.MaxUint64), w.number(math.MaxUint64)
	case Lease, Release, Yield:
		r.Key, r.Delta, r.Compare = w.name(), w.number(math.MaxUint64), w.number(math.MaxUint64)
		r.Exptime = int64(w.number(MaxTime))
	case After:
		r.Exptime = int64(w.number(MaxTime))
	case Peek:
		r.Key, r.Compare = w.name(), w.number(math.MaxUint64)
	case Shards:
		if version := w.next(); len(version) > 0 {
			var ok bool
			r.Delta, ok = parseUint(version, math.MaxUint64)
			w.bad = !ok
		}
	case Watch:
		w.parseWatch(r)
	case ListKeys:
		w.parseKeys(r)
	case List:
		w.parseList(r)
	case Help:
		w.rest = nil // "help set" gets the list too
	case Protocol:
		w.parseProtocol(r)
	case Prepare:
		r.Key = w.name()
	case Commit, Abort:
		if w.once {
			r.Arg = w.requestID()
			w.bad = w.bad || len(r.Arg) == 0
		} else if r.Key = w.id(); len(r.Key) > 0 {
			r.Op = ofPrepared[r.Op]
		}
	}
	if r.Op != Error && (w.bad || p.Dialect == Memcache && len(w.next()) > 0) {
		r.fail(p.formatError())
	}
}

// parseReserve parses "BOX LEASE_MS WAIT_MS REQUEST_ID [retry|N]". A request for message N does not wait.
func (w *words) parseReserve(r *Request) {
	r.Key, r.Delta, r.Exptime, r.Arg = w.name(), w.lease(), int64(w.number(MaxTime)), w.requestID()
	w.bad = w.bad || len(r.Arg) == 0
	last := w.next()
	if r.Retry = isWord(last, "retry"); r.Retry || len(last) == 0 {
		return
	}
	number, ok := parseUint(last, math.MaxUint64)
	r.Compare, r.Exptime = number, 0
	w.bad = w.bad || !ok || number == 0
}

// ofPrepared is what commit and abort mean if they name a transaction.
var ofPrepared = [...]Op{Commit: CommitPrepared, Abort: AbortPrepared}

// send parses "BOX LEN [REQUEST_ID] [noreply]". Once LEN is known to be a length, the body is
// swallowed whatever else is wrong.
func (p *Parser) send(w *words, r *Request) {
	r.Key = w.name()
	length, ok := parseUint(w.next(), math.MaxInt32-2)
	if !ok {
		r.fail(p.formatError())
		return
	}
	if r.NoReply = w.noReply(); !r.NoReply {
		r.Arg = w.requestID()
		r.NoReply = w.noReply()
	}
	if w.bad {
		r.fail(p.formatError())
	}
	p.announce(r, length)
}

// formatError is what each listener says to a line that it cannot take.
func (p *Parser) formatError() string {
	if p.Dialect == Weensy {
		return ErrUnknown
	}
	return ErrFormat
}

// words takes a line apart. After the first mistake it is bad.
type words struct {
	dialect Dialect
	rest    []byte
	locks   uint64 // how many names lockall has; 0: it is another request
	once    bool   // it is commit_once
	bad     bool
}

func (w *words) next() (word []byte) {
	if w.dialect == Weensy {
		word, w.rest = nextWord(w.rest)
	} else {
		word, w.rest = nextToken(w.rest)
	}
	return word
}

// name takes the name of a lock or a mailbox, which is as that of a key.
func (w *words) name() []byte {
	name := w.next()
	w.bad = w.bad || CheckKey(w.dialect, name) != nil
	return name
}

// names takes the names of locks, and returns the part of the line that they are.
func (w *words) names() []byte {
	all := w.rest
	for range max(w.locks, 1) {
		w.name()
	}
	return all[:len(all)-len(w.rest)]
}

func (w *words) number(limit uint64) uint64 {
	n, ok := parseUint(w.next(), limit)
	w.bad = w.bad || !ok
	return n
}

// lease takes a time of at least 1 ms.
func (w *words) lease() uint64 {
	n := w.number(MaxTime)
	w.bad = w.bad || n == 0
	return n
}

// wait takes a time in ms that may be left out.
func (w *words) wait() int64 {
	word := w.next()
	if len(word) == 0 {
		return 0
	}
	n, ok := parseUint(word, MaxTime)
	w.bad = w.bad || !ok
	return int64(n)
}

// id takes a word that may be left out.
func (w *words) id() []byte {
	id := w.next()
	w.bad = w.bad || len(id) > 0 && CheckKey(w.dialect, id) != nil
	return id
}

// requestID is id for a request ID. It rejects "noreply", which would make unrelated requests retries of each other.
func (w *words) requestID() []byte {
	id := w.id()
	w.bad = w.bad || isWord(id, "noreply")
	return id
}

// noReply takes the word "noreply" if that is all that remains.
func (w *words) noReply() bool {
	ahead := *w
	found := isWord(ahead.next(), "noreply") && len(ahead.next()) == 0
	if found {
		*w = ahead
	}
	return found
}

// parseProtocol takes the name of a Dialect, "stamps", "pooled LEASE" or "login USER".
func (w *words) parseProtocol(r *Request) {
	switch name := w.next(); {
	case isWord(name, Memcache.String()):
		r.Delta = uint64(Memcache)
	case isWord(name, "stamps"):
		r.Op = Stamps
	case isWord(name, "login"), isWord(name, "via"): // only a proxy tells them apart
		r.Arg = w.next()
		w.bad = w.bad || len(r.Arg) == 0
	case isWord(name, "pooled"):
		r.Delta, r.Exptime = uint64(Memcache), int64(w.lease())
	default:
		r.Delta = uint64(Weensy)
		w.bad = w.bad || !isWord(name, Weensy.String())
	}
}

// NextName takes the next name from the Keys of a Lock, or returns nil.
func (r *Request) NextName(d Dialect) []byte {
	w := words{dialect: d, rest: r.Keys}
	name := w.next()
	if r.Keys = w.rest; len(name) == 0 {
		return nil
	}
	return name
}
