package wire

import "math"

// ErrPurgeUsage is the error of purge (docs/protocol.md#purging).
const ErrPurgeUsage = "CLIENT_ERROR usage: purge {locks, mailboxes} {all, prefix PREFIX, name NAME}"

// The bits of a Purge request's Delta.
const (
	PurgeMailboxes = 1 << iota // it removes messages; otherwise it releases locks
	PurgeExact                 // Arg is a name; otherwise it is a prefix
)

// parsePurge rejects extra words on both listeners, since a misread request would destroy data.
func (w *words) parsePurge(r *Request) {
	switch what := w.next(); {
	case isWord(what, "message"):
		r.Delta, r.Arg, r.Compare = PurgeMailboxes|PurgeExact, w.name(), w.number(math.MaxUint64)
		w.bad = w.bad || r.Compare == 0
	case isWord(what, "mailboxes"):
		r.Delta = PurgeMailboxes
		w.parsePurgeScope(r)
	case isWord(what, "locks"):
		w.parsePurgeScope(r)
	default:
		w.bad = true
	}
	if w.bad || len(w.next()) > 0 {
		r.fail(ErrPurgeUsage)
	}
}

func (w *words) parsePurgeScope(r *Request) {
	switch scope := w.next(); {
	case isWord(scope, "all"):
	case isWord(scope, "prefix"):
		r.Arg = w.name()
	case isWord(scope, "name"):
		r.Arg, r.Delta = w.name(), r.Delta|PurgeExact
	default:
		w.bad = true
	}
}

// AppendPurgeMessage asks for a ReplyPurged. box must have passed CheckKey. A server before 0.7.0 replies
// ErrPurgeUsage.
func (d Dialect) AppendPurgeMessage(dst []byte, box string, number uint64) []byte {
	return AppendNumbers(append(dst, "purge message "...), box, number)
}

// AppendPurge asks for a ReplyPurged. An empty prefix selects all names; any other arg must have
// passed CheckKey.
func (d Dialect) AppendPurge(dst []byte, bits uint64, arg string) []byte {
	what := "purge locks"
	if bits&PurgeMailboxes != 0 {
		what = "purge mailboxes"
	}
	switch {
	case bits&PurgeExact != 0:
		return appendLine(dst, what, " name ", arg)
	case arg != "":
		return appendLine(dst, what, " prefix ", arg)
	}
	return appendLine(dst, what, " all")
}
