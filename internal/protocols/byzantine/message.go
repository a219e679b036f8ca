package byzantine

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"

	"weensydb/internal/base/binread"
)

type kind byte

// The kinds of messages and log records. doc.go lists their fields.
const (
	request kind = iota + 1
	prePrepare
	prepare
	commit
	reply
	checkpoint
	viewChange
	newView
	status
	proof
	fetch
	state
	identity // only in the log
	restored // only in the log
)

func (k kind) String() string {
	names := [...]string{
		request: "REQUEST", prePrepare: "PRE-PREPARE", prepare: "PREPARE", commit: "COMMIT", reply: "REPLY",
		checkpoint: "CHECKPOINT", viewChange: "VIEW-CHANGE", newView: "NEW-VIEW", status: "STATUS",
		proof: "CERTIFICATE", fetch: "FETCH", state: "STATE",
	}
	if int(k) >= len(names) {
		return ""
	}
	return names[k]
}

// A header is what a vote asserts. Two votes match if their headers are equal.
type header struct {
	kind              kind
	view, seq, number uint64
	digest            string // SHA-256, or empty
}

// A message is immutable once it is signed, so replicas and their clones can share it.
type message struct {
	header
	from         int
	value        string
	certificates []certificate
	parts        []*message
	signature    string     // of all fields above
	requests     []*message // authenticated by their digests, so they can be left out
}

// A certificate is a quorum of matching votes, in ascending order of their senders.
type certificate struct {
	header
	votes []vote
}

type vote struct {
	from      int
	signature string
}

// nullDigest stands for the null request, which fills a gap and has no effect.
const nullDigest = ""

// hash returns the digest of a request.
func (m *message) hash() string { return hash(m.appendSigned(nil)) }

// attached returns the request with this digest as a list of one, or nil.
func (m *message) attached(digest string) []*message {
	for _, r := range m.requests {
		if r.hash() == digest {
			return []*message{r}
		}
	}
	return nil
}

func (m *message) encode() []byte { return m.append(make([]byte, 0, 128)) }

func (m *message) append(b []byte) []byte {
	return appendMessages(appendString(m.appendSigned(b), m.signature), m.requests)
}

func (m *message) appendSigned(b []byte) []byte {
	b = appendString(append(m.header.append(b), byte(m.from)), m.value)
	b = binary.AppendUvarint(b, uint64(len(m.certificates)))
	for _, c := range m.certificates {
		b = binary.AppendUvarint(c.header.append(b), uint64(len(c.votes)))
		for _, v := range c.votes {
			b = append(append(b, byte(v.from)), v.signature...)
		}
	}
	return appendMessages(b, m.parts)
}

func (h header) append(b []byte) []byte {
	b = append(b, byte(h.kind))
	for _, n := range [...]uint64{h.view, h.seq, h.number} {
		b = binary.AppendUvarint(b, n)
	}
	return appendString(b, h.digest)
}

func appendString(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

func appendMessages(b []byte, list []*message) []byte {
	b = binary.AppendUvarint(b, uint64(len(list)))
	for _, m := range list {
		b = m.append(b)
	}
	return b
}

// maxList limits every list in a message.
const maxList = 256

// decode returns nil if b is not exactly one message. The result does not refer to b.
func decode(b []byte) *message {
	d := decoder{binread.Reader{Rest: b}}
	m := d.message(false)
	if d.Bad || d.More() {
		return nil
	}
	return m
}

type decoder struct{ binread.Reader }

func (d *decoder) message(nested bool) *message {
	m := &message{header: d.header(), from: int(d.Byte()), value: d.string(MaxValue)}
	for n := d.length(maxList); n > 0 && !d.Bad; n-- {
		c := certificate{header: d.header()}
		for n := d.length(maxList); n > 0 && !d.Bad; n-- {
			c.votes = append(c.votes, vote{int(d.Byte()), string(d.Bytes(ed25519.SignatureSize))})
		}
		m.certificates = append(m.certificates, c)
	}
	m.parts = d.messages(nested)
	m.signature = d.string(ed25519.SignatureSize)
	m.requests = d.messages(nested)
	return m
}

// messages reads a list, which must be empty in a nested message.
func (d *decoder) messages(nested bool) (list []*message) {
	limit := uint64(maxList)
	if nested {
		limit = 0
	}
	for n := d.length(limit); n > 0 && !d.Bad; n-- {
		list = append(list, d.message(true))
	}
	return list
}

func (d *decoder) header() header {
	return header{kind(d.Byte()), d.Uvarint(), d.Uvarint(), d.Uvarint(), d.string(sha256.Size)}
}

func (d *decoder) string(limit uint64) string { return string(d.Bytes(d.length(limit))) }

func (d *decoder) length(limit uint64) uint64 {
	n := d.Uvarint()
	if n > limit {
		d.Bad = true
		return 0
	}
	return n
}
