package backend

import (
	"bytes"
	"hash/maphash"
	"slices"
	"strings"

	"weensydb/internal/backend/auth"
	"weensydb/internal/wire"
)

// Refusals holds the keys of a connection's quiet writes that were refused without its client's knowledge. The
// server and the proxy close the connection instead of sending a reply that would seem to confirm one of them.
// The zero value is empty.
type Refusals struct {
	hashes []uint64 // of at most maxRefusals keys
	all    bool     // a refused write has no key, or there are too many
}

const maxRefusals = 32

var refusalSeed = maphash.MakeSeed()

// IsRefusal reports whether a reply refuses a well-formed request. A failed condition is no refusal.
func IsRefusal(line string) bool {
	return strings.HasPrefix(line, "SERVER_ERROR") || strings.HasPrefix(line, wire.ErrDenied) || line == wire.ErrNoFlush
}

// Empty reports whether there is no refused write.
func (f *Refusals) Empty() bool { return len(f.hashes) == 0 && !f.all }

// Add records that the write r was refused.
func (f *Refusals) Add(r *wire.Request) {
	f.all = f.all || len(r.Key) == 0
	for _, key := range [...][]byte{r.Key, r.Key2} {
		switch {
		case len(key) == 0, f.has(key):
		case len(f.hashes) == maxRefusals:
			f.all = true
		default:
			f.hashes = append(f.hashes, maphash.Bytes(refusalSeed, key))
		}
	}
}

// Supersede is called when r has succeeded. If r has replaced or deleted an item, earlier writes to it no longer matter.
func (f *Refusals) Supersede(r *wire.Request) {
	switch r.Op {
	case wire.Set, wire.Delete:
	case wire.MetaSet, wire.MetaDelete:
		if r.Meta.Stale || r.Meta.Mode == 'A' || r.Meta.Mode == 'P' {
			return
		}
	default:
		return
	}
	if i := slices.Index(f.hashes, maphash.Bytes(refusalSeed, r.Key)); i >= 0 {
		f.hashes = slices.Delete(f.hashes, i, i+1)
	}
}

// ConfirmedBy reports whether the reply to r would seem to confirm a refused write. That is so for a read of its key,
// and for the no-ops with which clients wait for their quiet writes.
func (f *Refusals) ConfirmedBy(r wire.Request) bool {
	o := &Operations[r.Op]
	switch {
	case f.Empty(), r.NoReply:
		return false
	case r.Op == wire.MetaNoop, r.Op == wire.Version:
		return true
	case o.Rights&auth.Read == 0, len(r.Key) == 0:
		return false
	}
	found := f.has(r.Key) || len(r.Key2) > 0 && f.has(r.Key2)
	for !found && o.Names == ManyKeys && r.NextKey() {
		found = f.has(r.Key)
	}
	return found
}

func (f *Refusals) has(key []byte) bool {
	return f.all || slices.Contains(f.hashes, maphash.Bytes(refusalSeed, key))
}

// A proxy sends a quiet write in the form that has a reply, but only the node knows whether a failure loses data. The
// request therefore stays recognizable. A text request has spaces in place of noreply, and a harmless failure is
// answered with NOT_STORED. A binary request has 1 in the unused byte at RelayMark, and so has the reply if it is a refusal.

// RelayMark is the offset of that byte in a binary header.
const RelayMark = 5

// RelaysQuietWrite reports whether a request on a pooled connection is the quiet write of a proxy's client.
func RelaysQuietWrite(d wire.Dialect, request []byte) bool {
	if d == wire.Binary {
		return len(request) > RelayMark && request[RelayMark] == 1
	}
	const blankedNoReply = "        "
	line, _, _ := bytes.Cut(request, []byte("\n"))
	return bytes.HasSuffix(bytes.TrimSuffix(line, []byte("\r")), []byte(blankedNoReply))
}

// OnlyDelivers reports whether op is pointless without its reply, or would take a message or a lock for nobody.
func OnlyDelivers(op wire.Op) bool {
	switch op {
	case wire.Lock, wire.Backup, wire.WatchLog, wire.MetaDump, wire.MGDump:
		return true
	}
	o := &Operations[op]
	return o.Rights&auth.Read != 0 && !o.InTx
}
