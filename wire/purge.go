package wire

// ErrPurgeUsage is the error of purge (docs/protocol.md#purging).
const ErrPurgeUsage = "CLIENT_ERROR usage: purge {locks, mailboxes} {all, prefix PREFIX, name NAME}"

// The bits of a Purge request's Delta.
const (
	PurgeMailboxes = 1 << iota // it removes messages; otherwise it releases locks
	PurgeExact                 // Arg is a name; otherwise it is a prefix
)

// parsePurge rejects extra words on both listeners, since a misread request would destroy data.
func (w *words) parsePurge(r *Request) {
	if what := w.next(); isWord(what, "mailboxes") {
		r.Delta = PurgeMailboxes
	} else if !isWord(what, "locks") {
		w.bad = true
	}
	switch scope := w.next(); {
	case isWord(scope, "all"):
	case isWord(scope, "prefix"):
		r.Arg = w.name()
	case isWord(scope, "name"):
		r.Arg, r.Delta = w.name(), r.Delta|PurgeExact
	default:
		w.bad = true
	}
	if w.bad || len(w.next()) > 0 {
		r.fail(ErrPurgeUsage)
	}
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
