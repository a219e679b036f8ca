package backend

import (
	"encoding/binary"
	"math"

	"weensydb/internal/base/binread"
	"weensydb/internal/base/stamp"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
)

// A Codec encodes or decodes the messages between a router and a leader. Each method appends its
// argument to Data, or with Decoding sets it from the front of Data, so one function defines both
// directions of a format. Numbers are unsigned varints, and bytes follow their length.
//
// Decoded byte slices point into Data, and absent fields keep their values.
type Codec struct {
	Data     []byte
	Decoding bool
	Bad      bool // the input was malformed; all later fields are zero
}

// Decoder returns a Codec that decodes data.
func Decoder(data []byte) Codec { return Codec{Data: data, Decoding: true} }

// Number codes an integer.
func Number[T ~int | ~int64 | ~uint8 | ~uint16 | ~uint32 | ~uint64](c *Codec, v *T) {
	if c.Decoding {
		*v = T(c.uvarint())
	} else {
		c.Data = binary.AppendUvarint(c.Data, uint64(*v))
	}
}

func (c *Codec) uvarint() uint64 {
	if d := c.Data; len(d) > 0 && d[0] < 0x80 {
		c.Data = d[1:]
		return uint64(d[0])
	}
	r := binread.Reader{Rest: c.Data}
	v := r.Uvarint()
	c.Data, c.Bad = r.Rest, c.Bad || r.Bad
	return v
}

// Bytes codes a byte string.
func (c *Codec) Bytes(v *[]byte) {
	if !c.Decoding {
		c.Data = append(binary.AppendUvarint(c.Data, uint64(len(*v))), *v...)
	} else if n := c.uvarint(); n <= uint64(len(c.Data)) {
		*v, c.Data = c.Data[:n:n], c.Data[n:]
	} else {
		c.Data, c.Bad = nil, true
	}
}

// String codes a string.
func (c *Codec) String(v *string) {
	b := []byte(*v)
	if c.Bytes(&b); c.Decoding {
		*v = string(b)
	}
}

// Flags codes booleans as the bits of one number.
func (c *Codec) Flags(flags ...*bool) {
	var bits uint64
	for i, flag := range flags {
		if *flag {
			bits |= 1 << i
		}
	}
	if Number(c, &bits); c.Decoding {
		for i, flag := range flags {
			*flag = bits>>i&1 != 0
		}
	}
}

// Present codes whether an optional part follows, and returns that.
func (c *Codec) Present(present bool) bool {
	if c.Decoding {
		return c.uvarint() != 0
	}
	if c.Data = append(c.Data, 0); present {
		c.Data[len(c.Data)-1] = 1
	}
	return present
}

// List codes a slice of at most limit elements, each of which takes at least one byte.
func List[T any](c *Codec, list *[]T, limit int, element func(*T)) {
	n := uint64(len(*list))
	if Number(c, &n); c.Decoding {
		if n > uint64(min(limit, len(c.Data))) {
			c.Data, c.Bad, n = nil, true, 0
		}
		*list = make([]T, n)
	}
	for i := range *list {
		element(&(*list)[i])
	}
}

// optional codes a value behind a pointer that may be nil.
func optional[T any](c *Codec, p **T) bool {
	present := c.Present(*p != nil)
	if present && c.Decoding {
		*p = new(T)
	}
	return present
}

// fixed codes bytes of a known length.
func (c *Codec) fixed(v []byte) {
	b := v
	if c.Bytes(&b); c.Decoding {
		copy(v, b)
	}
}

// Request codes r. Decoding rejects what a Table cannot execute.
func (c *Codec) Request(r *store.Request) {
	c.single(r)
	if r.Op != store.Transact {
		return
	}
	if !optional(c, &r.Tx) {
		c.Bad = true
		return
	}
	tx := r.Tx
	c.String(&tx.Name)
	Number(c, &tx.Owner)
	c.receipt(&tx.Receipt)
	List(c, &tx.Requests, store.MaxRequests, func(step *store.Request) {
		c.single(step)
		c.Bad = c.Bad || !isStep(step)
	})
	if c.Decoding {
		c.Bad = c.Bad || tx.Name != "" && tx.Receipt != nil
		tx.Outcomes = make([]store.Outcome, len(tx.Requests))
	}
}

// isStep reports whether a transaction may contain r.
func isStep(r *store.Request) bool {
	if r.Op != store.Coordinate {
		return r.Op.OnItems()
	}
	allowed := r.Lock.Op == lock.Fence || r.Lock.Op == lock.Ack || r.Lock.Op.Sends()
	return allowed && len(r.Lock.Names) == 1
}

// single codes a request without its transaction.
func (c *Codec) single(r *store.Request) {
	parts := uint64(r.Op) << 2
	if !c.Decoding {
		parts |= bit(len(r.Value) > 0 || r.Flags != 0 || r.Expiry != 0) | bit(hasOptions(r))<<1
	}
	if Number(c, &parts); c.Decoding {
		r.Op = store.Op(min(parts>>2, math.MaxUint8))
	}
	if c.Bytes(&r.Key); parts&1 != 0 {
		c.Bytes(&r.Value)
		Number(c, &r.Flags)
		Number(c, &r.Expiry)
	}
	if parts&2 != 0 {
		stamped := r.Stamp.Session != 0
		c.Flags(&r.HasCompare, &r.HasNewCAS, &r.Touch, &r.Vivify, &r.MayWin, &r.Recache, &r.TouchFirst, &r.NoBump, &r.Uncounted,
			&r.NoValue, &r.Stale, &r.DropValue, &r.Admin, &r.KeepTTL, &r.KeepIfRefused, &stamped)
		if stamped {
			c.stamp(&r.Stamp)
		}
		c.Bytes(&r.Key2)
		c.Bytes(&r.Old)
		Number(c, &r.Delta)
		Number(c, &r.Compare)
		Number(c, &r.NewCAS)
		Number(c, &r.Initial)
		Number(c, &r.Owner)
		Number(c, &r.VivifyExpiry)
		Number(c, &r.RecacheAt)
	}
	switch {
	case !r.Op.Defined(), max(len(r.Key), len(r.Key2)) > store.MaxKeyLen:
		c.Bad = true
	case r.Op != store.Coordinate:
	case optional(c, &r.Lock):
		c.coordination(r.Lock)
	default:
		c.Bad = true
	}
}

func (c *Codec) stamp(s *stamp.Stamp) {
	Number(c, &s.Session)
	Number(c, &s.Deadline)
	Number(c, &s.Batch)
	Number(c, &s.Index)
	Number(c, &s.Connection)
	Number(c, &s.Life)
	Number(c, &s.Mode)
}

func hasOptions(r *store.Request) bool {
	return r.Stamp.Session != 0 || r.HasCompare || r.HasNewCAS || r.Touch || r.Vivify || r.MayWin || r.Recache || r.TouchFirst || r.NoBump || r.Uncounted ||
		r.NoValue || r.Stale || r.DropValue || r.Admin || r.KeepTTL || r.KeepIfRefused || len(r.Key2)+len(r.Old) > 0 ||
		r.Delta|r.Compare|r.NewCAS|r.Initial|uint64(r.Owner)|uint64(r.VivifyExpiry|r.RecacheAt) != 0
}

func bit(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}

func (c *Codec) coordination(l *store.Coordination) {
	Number(c, &l.Op)
	List(c, &l.Names, lock.MaxNames, c.String)
	Number(c, &l.Number)
	if l.Op == lock.Reserve { // It has no token.
		c.Flags(&l.Retry)
	} else {
		Number(c, &l.Token)
	}
	Number(c, &l.TTL)
	Number(c, &l.Wait)
	c.String(&l.ID)
	c.Bytes(&l.Body)
	Number(c, &l.Owner)
	c.String(&l.Client.Address)
	c.String(&l.Client.User)
	c.receipt(&l.Receipt)
	if optional(c, &l.Purge) {
		c.String(&l.Purge.Prefix)
		c.Flags(&l.Purge.Mailboxes, &l.Purge.Exact)
		Number(c, &l.Purge.Purged)
		Number(c, &l.Purge.Kept)
	}
}

func (c *Codec) receipt(r **store.Receipt) {
	if optional(c, r) {
		c.fixed((*r).ID[:])
		c.fixed((*r).Digest[:])
	}
}

// Result codes the result of req, a request of a Window. A brief one has only what the classic commands reply.
func (c *Codec) Result(req *store.Request, res *store.Result, brief bool) {
	c.result(req, res, brief, Skipped)
}

// Vote codes the result of a participant's part of a cross-shard transaction.
func (c *Codec) Vote(tx *store.Transaction, res *store.Result) {
	c.result(&store.Request{Tx: tx}, res, false, VoteTooLarge)
}

// ReplyStatus codes the status of a participant's reply to the coordinator. The format has one number
// for Pending and store.LogBusy, which is decoded as Pending. Only an export is answered with the number
// of store.TooMany.
func (c *Codec) ReplyStatus(status *store.Status) {
	number := toWire(*status)
	Number(c, &number)
	if c.Decoding {
		number = fromWire(number, Pending)
		*status = fromWire(number, ExportOverflow)
	}
}

// result codes a result. noRoom is the status that the number of store.NoRoom stands for.
func (c *Codec) result(req *store.Request, res *store.Result, brief bool, noRoom store.Status) {
	if res.Status == ShardBusy {
		res.Number = busyMark
	}
	c.outcome(&res.Outcome, brief)
	if c.Decoding {
		res.Status = fromWire(res.Status, noRoom)
		if res.Number == busyMark {
			res.Status = fromWire(res.Status, ShardBusy)
		}
	}
	if !brief {
		Number(c, &res.Now)
	}
	if toWire(res.Status) == store.NoRoom || res.Status == store.Elsewhere {
		return
	}
	if tx := req.Tx; tx != nil {
		Number(c, &tx.Failed)
		Number(c, &tx.Number)
		c.Flags(&tx.Repeated)
		c.Bad = c.Bad || uint(tx.Failed) > uint(len(tx.Requests)+1)
		for i := 0; i < len(tx.Outcomes) && res.Status == store.OK; i++ {
			c.outcome(&tx.Outcomes[i], brief)
		}
	}
	if l := req.Lock; l != nil {
		a := &l.Answer
		Number(c, &a.Status)
		Number(c, &a.Number)
		Number(c, &a.Token)
		Number(c, &a.TTL)
		Number(c, &a.Waited)
		c.Bytes(&a.Body)
		// A leader that does not send these fields never succeeds with their operations.
		succeeded := res.Status == store.OK && a.Status == lock.OK
		if succeeded && (l.Op == lock.Claim || l.Op == lock.Peek || l.Op == lock.Reserve) {
			Number(c, &a.Deliveries)
			Number(c, &a.Age)
			Number(c, &a.State)
		}
		if succeeded && l.Op == lock.Reserve {
			Number(c, &a.Attempts)
		}
		if l.Purge != nil {
			Number(c, &l.Purge.Purged)
			Number(c, &l.Purge.Kept)
			c.Flags(&l.Purge.Done)
		}
	}
}

// Outcome codes o in full.
func (c *Codec) Outcome(o *store.Outcome) { c.outcome(o, false) }

func (c *Codec) outcome(o *store.Outcome, brief bool) {
	if c.Decoding {
		*o = store.Outcome{}
	}
	it := &o.Item
	parts := uint64(toWire(o.Status))<<1 | bit(it.Flags != 0 || o.Number != 0 || o.ValueLen != len(o.Value))
	Number(c, &parts)
	Number(c, &it.ID)
	Number(c, &it.CAS)
	if c.Bytes(&o.Value); c.Decoding {
		o.Status, o.ValueLen = store.Status(parts>>1), len(o.Value)
	}
	if parts&1 != 0 {
		Number(c, &it.Flags)
		Number(c, &o.Number)
		Number(c, &o.ValueLen)
	}
	if brief {
		return
	}
	c.Flags(&it.Stale, &it.Won, &it.Fetched, &o.Created, &o.WonNow)
	Number(c, &it.Expiry)
	Number(c, &it.LastAccess)
	Number(c, &o.Size)
	Number(c, &o.Before)
	Number(c, &o.ID2)
}
