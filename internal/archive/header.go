package archive

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"

	"weensydb/internal/backend"
)

// A Sum is a checksum.
type Sum [16]byte

func sumOf(data []byte) Sum {
	hash := sha256.Sum256(data)
	return Sum(hash[:])
}

// A Header describes a segment. All times are Unix milliseconds, by the clocks of the servers.
type Header struct {
	Identity string
	Number   uint64 // from 1
	Previous Sum    // of the previous header; zero at the start of a run

	// These are the same throughout a run.
	Run        uint64   // the number of its first segment
	Began      int64    // the time of its start
	Cause      string   // why it does not continue an earlier run; empty if it is the first of the archive
	Recipients []string // abbreviated; empty without encryption

	After, Through uint64 // the segment has all records with After < position <= Through
	Proof          []byte // with Through, the cursor of the stream
	Complete       Mark   // the newest that the run has reached; zero before the first

	Base      Base  // the newest of the run; zero before the first
	SinceBase int64 // bytes of bodies from the first header that named Base, before this segment

	Records, Puts, Deletes int64
	FirstDelete            Delete  // zero without Deletes
	Shards                 []Times // of the shards that have records, in ascending order
	FlushCount             int64
	Flushes                []Flush // the first maxEvents of them
	Resets                 []Reset // at most maxEvents

	RawSize  int64 // of the records, before compression
	BodySize int64
	BodySum  Sum

	Origin        // zero if the archiver is 0.5.0
	later  string // the fields that a later version has appended

	Sum Sum // of the header itself
}

// An Origin describes the archiver of a segment and its server.
type Origin struct {
	Instance uint64 // of the server; see logstream.Status
	Interval int64  // the archiver's, in milliseconds
	Stopped  bool   // the archiver has shut down after this segment
	Stalled  string // why the archiver cannot read the rest of the log, such as a shard without a leader
	Setup    Setup  // zero unless this is the first header that names Base
}

// A Setup is what a new server or cluster needs to hold a base.
type Setup struct {
	Memory   int64  // bytes that the data takes, in all shards
	Settings string // flags of "weensydb serve"
}

func (o *Origin) code(c *backend.Codec) {
	backend.Number(c, &o.Instance)
	backend.Number(c, &o.Interval)
	c.Flags(&o.Stopped)
	c.String(&o.Stalled)
	backend.Number(c, &o.Setup.Memory)
	c.String(&o.Setup.Settings)
}

// A Mark says that every write that was acknowledged before Time is at or before Position.
type Mark struct {
	Time     int64
	Position uint64
}

// Times is the range of the times of one shard's records in a segment.
type Times struct {
	Shard           int
	Lowest, Highest int64
}

// A Delete has the lowest time and the lowest position of the records that remove items. With shards, these can
// be different records.
type Delete struct {
	Time     int64
	Position uint64
}

// A Flush is a record that removes all items, or all items of a shard.
type Flush struct {
	Time     int64
	Position uint64
	Shard    int
	AllSlots bool // it is the immediate flush of a database with shards
}

// A Reset is a record that sets a shard's clock back.
type Reset struct {
	From, To int64
	Position uint64
	Shard    int
}

// Limits of a header.
const (
	MaxRecipients = 16
	maxEvents     = 64
	maxShards     = 256
	maxHeader     = 16 << 10 // bytes, with its frame
)

// code defines the format. A later version may append fields, which this one ignores.
func (h *Header) code(c *backend.Codec) {
	c.String(&h.Identity)
	backend.Number(c, &h.Number)
	h.Previous.code(c)
	backend.Number(c, &h.Run)
	backend.Number(c, &h.Began)
	c.String(&h.Cause)
	backend.List(c, &h.Recipients, MaxRecipients, c.String)
	backend.Number(c, &h.After)
	backend.Number(c, &h.Through)
	c.Bytes(&h.Proof)
	backend.Number(c, &h.Complete.Time)
	backend.Number(c, &h.Complete.Position)
	h.Base.code(c)
	backend.Number(c, &h.SinceBase)
	backend.Number(c, &h.Records)
	backend.Number(c, &h.Puts)
	backend.Number(c, &h.Deletes)
	backend.Number(c, &h.FirstDelete.Time)
	backend.Number(c, &h.FirstDelete.Position)
	backend.List(c, &h.Shards, maxShards, func(t *Times) {
		backend.Number(c, &t.Shard)
		backend.Number(c, &t.Lowest)
		backend.Number(c, &t.Highest)
	})
	backend.Number(c, &h.FlushCount)
	backend.List(c, &h.Flushes, maxEvents, func(f *Flush) {
		backend.Number(c, &f.Time)
		backend.Number(c, &f.Position)
		backend.Number(c, &f.Shard)
		c.Flags(&f.AllSlots)
	})
	backend.List(c, &h.Resets, maxEvents, func(r *Reset) {
		backend.Number(c, &r.From)
		backend.Number(c, &r.To)
		backend.Number(c, &r.Position)
		backend.Number(c, &r.Shard)
	})
	backend.Number(c, &h.RawSize)
	backend.Number(c, &h.BodySize)
	h.BodySum.code(c)
	// A header of 0.5.0 ends here. The header of any version must keep its sum when it is copied to an index.
	switch {
	case c.Decoding && len(c.Data) > 0:
		h.Origin.code(c)
		h.later = string(c.Data)
	case !c.Decoding && (h.Origin != Origin{} || h.later != ""):
		h.Origin.code(c)
		c.Data = append(c.Data, h.later...)
	}
}

func (s *Sum) code(c *backend.Codec) {
	data := s[:]
	c.Bytes(&data)
	if c.Decoding {
		copy(s[:], data)
	}
}

const (
	headerMagic = "weensyAS"
	headerStart = len(headerMagic) + 4
)

// appendTo appends h with its frame, and sets h.Sum.
func (h *Header) appendTo(dst []byte) []byte {
	var c backend.Codec
	h.code(&c)
	start := len(dst)
	dst = append(dst, headerMagic...)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(c.Data)))
	dst = append(dst, c.Data...)
	h.Sum = sumOf(dst[start:])
	return append(dst, h.Sum[:]...)
}

// The texts of these errors are the Problem of a DamageError.
var (
	errTruncated = errors.New("is truncated")
	errForeign   = errors.New("is not a segment of an archive")
	errHeader    = errors.New("has a damaged header")
)

// parseHeader reads a framed header from the start of data, and returns the bytes after it.
func parseHeader(data []byte) (h *Header, rest []byte, err error) {
	if !bytes.HasPrefix([]byte(headerMagic), data[:min(len(data), len(headerMagic))]) {
		return nil, nil, errForeign
	}
	if len(data) < headerStart {
		return nil, nil, errTruncated
	}
	length := binary.LittleEndian.Uint32(data[len(headerMagic):])
	if length > uint32(maxHeader-headerStart-len(Sum{})) {
		return nil, nil, errHeader
	}
	end := headerStart + int(length)
	if len(data) < end+len(Sum{}) {
		return nil, nil, errTruncated
	}
	h = &Header{Sum: Sum(data[end:])}
	if h.Sum != sumOf(data[:end]) {
		return nil, nil, errHeader
	}
	c := backend.Decoder(data[headerStart:end])
	h.code(&c)
	if c.Bad || h.BodySize < 0 || h.RawSize < 0 || h.After > h.Through {
		return nil, nil, errHeader
	}
	h.Proof = bytes.Clone(h.Proof)
	return h, data[end+len(Sum{}):], nil
}

// Follows reports whether h is the segment after previous, in the same run.
func (h *Header) Follows(previous *Header) bool {
	return h.Number == previous.Number+1 && h.Previous == previous.Sum && h.After == previous.Through
}

// Encrypted reports whether the bodies and bases of the run need a key.
func (h *Header) Encrypted() bool { return len(h.Recipients) > 0 }

// Next returns the header of an empty segment that follows h. Its Previous is right if h has been sealed.
func (h *Header) Next() Header {
	return Header{
		Identity: h.Identity, Number: h.Number + 1, Previous: h.Sum,
		Run: h.Run, Began: h.Began, Cause: h.Cause, Recipients: h.Recipients,
		After: h.Through, Through: h.Through, Proof: h.Proof, Complete: h.Complete,
		Base: h.Base, SinceBase: h.SinceBase + h.BodySize,
		Origin: Origin{Instance: h.Instance, Interval: h.Interval},
	}
}
