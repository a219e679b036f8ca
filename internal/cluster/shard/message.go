package shard

import (
	"math"

	"weensydb/internal/backend"
	"weensydb/internal/base/slot"
	"weensydb/internal/storage/store"
)

// A kind says what a message asks of a participant. Each comment names the fields that it uses.
type kind uint8

const (
	probeKind   kind = iota // numbers
	inspectKind             // moving, inquire, forget; the reply has a survey
	recallKind              // nothing; the reply has the catalog
	prepareKind             // tx, large
	commitKind              // promise, numbers, data, which is an outcome to remember
	abortKind               // promise, data
	installKind             // data, numbers
	reserveKind             // slots

	// These apply only under their version of the catalog.
	holdKind    // slots
	captureKind // session, which is the ID of a backup
	sourceKind  // slots; the reply has the session
	targetKind  // likewise
	exportKind  // session, batch, large
	importKind  // session, batch, data, numbers
	tidyKind    // large; the last reply has the sizes
	loadKind    // data, numbers
	resendKind  // data, and batch, which counts the earlier messages
	emptyKind   // nothing; the reply is store.Exists if the shard has items or messages
)

var kindNames = [...]string{
	"PROBE", "INSPECT", "RECALL", "PREPARE", "COMMIT", "ABORT", "INSTALL", "RESERVE",
	"HOLD", "CAPTURE", "BEGIN-EXPORT", "BEGIN-IMPORT", "EXPORT", "IMPORT", "TIDY", "LOAD", "RESEND", "EMPTY",
}

// KindOf names the kind of a message that Config.Send was given.
func KindOf(message []byte) string { return kindNames[message[0]] }

// Slow reports whether Handle may take milliseconds for a message.
func Slow(message []byte) bool { return len(message) > 0 && kind(message[0]) >= exportKind }

// A message is encoded as its fields in order, by backend.Codec, and so is a reply.
type message struct {
	kind    kind
	version uint64
	numbers store.Numbers // that the next record must follow
	promise promise
	session uint64 // the position at which this side of the move began
	batch   uint64 // counted from 1
	large   bool   // the vote may exceed smallVote; a batch may be a largeBatch
	moving  bool   // a move waits for the listings in progress
	inquire bool   // the data of the reply is evidence
	forget  bool   // remove the outcomes up to numbers, except for those named in data
	data    []byte
	slots   *slot.Set
	tx      *store.Transaction // with a Span

	stampTime int64 // of the sender of an inspection, or 0

	resumed bool // data is the rest of a message that was handled in part; never sent
}

// A promise identifies a prepare record on a participant.
type promise struct {
	name     string
	position uint64
}

func (p *promise) code(c *backend.Codec) {
	c.String(&p.name)
	backend.Number(c, &p.position)
}

func (m *message) code(c *backend.Codec) {
	backend.Number(c, &m.kind)
	backend.Number(c, &m.version)
	codeNumbers(c, &m.numbers)
	m.promise.code(c)
	backend.Number(c, &m.session)
	backend.Number(c, &m.batch)
	c.Flags(&m.large, &m.moving, &m.inquire, &m.forget)
	c.Bytes(&m.data)
	switch m.kind {
	case reserveKind, holdKind, sourceKind, targetKind:
		codeSlots(c, &m.slots)
	case prepareKind:
		req := store.Request{Op: store.Transact, Tx: m.tx}
		if c.Request(&req); c.Bad || req.Tx == nil {
			c.Bad = true
			return
		}
		m.tx = req.Tx
		codeSpan(c, m.tx)
	}
	codeLast(c, &m.stampTime)
}

// codeLast codes a number at the end of a message, unless it is 0. Release 0.7.0 neither sends nor reads it.
func codeLast(c *backend.Codec, n *int64) {
	if *n != 0 || c.Decoding && len(c.Data) > 0 {
		backend.Number(c, n)
	}
}

func (m *message) encode() []byte {
	c := backend.Codec{Data: make([]byte, 0, 128+len(m.data))}
	m.code(&c)
	return c.Data
}

func codeNumbers(c *backend.Codec, n *store.Numbers) {
	backend.Number(c, &n.Position)
	backend.Number(c, &n.NextID)
	backend.Number(c, &n.Expiry)
}

func codeSlots(c *backend.Codec, slots **slot.Set) {
	if c.Decoding {
		*slots = new(slot.Set)
	}
	for i := range *slots {
		backend.Number(c, &(*slots)[i])
	}
}

// codeSpan codes the steps that exchange an item with another shard.
func codeSpan(c *backend.Codec, tx *store.Transaction) {
	if c.Decoding {
		tx.Span = &store.Span{Steps: make([]store.Step, len(tx.Requests))}
	}
	c.Flags(&tx.Span.Wrong)
	for i := range tx.Requests {
		step := &tx.Span.Steps[i]
		if tx.Requests[i].Op != store.Exchange {
			continue
		}
		if c.Flags(&step.Foreign[0], &step.Foreign[1]); step.Foreign[0] == step.Foreign[1] {
			continue
		}
		if c.Decoding {
			step.Guess = new([2]store.Outcome)
		}
		c.Outcome(&step.Guess[0])
		c.Outcome(&step.Guess[1])
	}
}

// A reply has the status backend.Unavailable if there was none.
type reply struct {
	status  store.Status // store.Elsewhere for the message of another version or session
	numbers store.Numbers
	version uint64
	held    bool
	more    bool   // the export or the tidying continues; a vote allows pipelining
	number  uint64 // a session; the bytes that were not imported; or Report.Unsettled
	data    []byte // a vote, a batch, a catalog or evidence
	sizes   []size
	survey

	stampTime int64 // if the message had one

	scheduled, flushed bool // see participant.flushState
	prepared, moving   bool // see Report
	diskFull           bool // likewise
	shareTaken         bool // the vote is store.TooMany, and no brief promise is open
}

// A survey describes a shard to the coordinator.
type survey struct {
	promises []promise // on shard 0, the decisions of clients' transactions instead, without positions
	untidy   bool      // it may have items that are unowned or flushed
	listed   bool      // a listing is in progress
	loading  bool      // a restore is in progress
	items    int64
	bytes    int64 // of the items
	capacity int64 // bytes that items may take, beside the present index
	memory   int64 // its limit

	remembers bool // it has outcomes

	evicts    bool  // it has an eviction policy
	evictable int64 // the part of bytes that the policy covers
}

// A size is that of the items of a slot, which has some.
type size struct {
	slot  int
	bytes int64
}

func (r *reply) code(c *backend.Codec) {
	c.ReplyStatus(&r.status)
	codeNumbers(c, &r.numbers)
	backend.Number(c, &r.version)
	c.Flags(&r.held, &r.more, &r.untidy, &r.listed, &r.scheduled, &r.flushed, &r.prepared, &r.moving, &r.evicts,
		&r.loading, &r.remembers, &r.diskFull, &r.shareTaken)
	backend.Number(c, &r.number)
	c.Bytes(&r.data)
	backend.List(c, &r.sizes, slot.Count, func(s *size) {
		backend.Number(c, &s.slot)
		backend.Number(c, &s.bytes)
	})
	backend.List(c, &r.promises, math.MaxInt, func(p *promise) { p.code(c) })
	for _, n := range [...]*int64{&r.items, &r.bytes, &r.capacity, &r.memory} {
		backend.Number(c, n)
	}
	if r.evicts {
		backend.Number(c, &r.evictable)
	}
	codeLast(c, &r.stampTime)
}

func parseReply(data []byte) (r reply) {
	c := backend.Decoder(data)
	if r.code(&c); c.Bad {
		return reply{status: backend.Unavailable}
	}
	return r
}

// codeVote codes the result of a prepare.
func codeVote(c *backend.Codec, tx *store.Transaction, res *store.Result) {
	c.Vote(tx, res)
	if c.Present(tx.Span.Wrong) {
		codeSpan(c, tx)
	}
}

// Probe returns the message that raises a shard to a position, if it is behind, and asks for a Report.
func Probe(position uint64) []byte {
	return (&message{kind: probeKind, numbers: store.Numbers{Position: position}}).encode()
}

// A Report is the reply to a Probe.
type Report struct {
	Position uint64 // it may be below the one asked for, if the log had no room
	Version  uint64 // of the installed catalog
	Held     bool   // slots are held
	// Unsettled is the position of the oldest promise of a transaction that may have been acknowledged, or 0.
	Unsettled uint64
	// Prepared says that the shard has a part of a client's prepared transaction, which may have been committed.
	Prepared bool
	// Moving says that a move waits for listings, so a new one should wait for the next catalog.
	Moving bool
	// DiskFull says that the shard has no space to raise its position.
	DiskFull bool
}

// ParseReport reports false if there was no reply.
func ParseReport(reply []byte) (Report, bool) {
	r := parseReply(reply)
	return Report{r.numbers.Position, r.version, r.held, r.number, r.prepared, r.moving, r.diskFull}, r.status == store.OK
}

// Inspect returns the message whose reply ParsePromises takes.
func Inspect() []byte { return (&message{kind: inspectKind}).encode() }

// ParsePromises returns the names of a shard's promises. For shard 0, it returns those of the clients'
// transactions that are committed, but may not be settled everywhere. It reports false if there was no reply.
func ParsePromises(reply []byte) (names []string, ok bool) {
	r := parseReply(reply)
	for _, p := range r.promises {
		names = append(names, p.name)
	}
	return names, r.status == store.OK
}
