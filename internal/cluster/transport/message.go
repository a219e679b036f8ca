package transport

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/backend/health"
	"weensydb/internal/base/binread"
)

// A frame of a Raft connection begins with one of these bytes.
//
// A report follows as JSON. A message follows as unsigned varints: type, to, from, term, log
// term, index, commit, reject, reject hint, number of entries, and the length of the context,
// then the context. Each entry is its type, term, index and length, then its data.
//
// Unlike protobuf, this needs no copy of the data and three allocations for any message. It cannot
// express the fields that only local messages have.
const (
	frameMessage = 1
	frameReport  = 2
	frameIdle    = 3 // nothing follows; only on connections for entries
)

const (
	maxBatch    = 1 << 20 // bytes of entries in a message, unless it has only one
	maxEnvelope = 4 << 10 // bytes of a message besides its entries, and of a report
	minEntry    = 4       // bytes
)

func writeReport(w *bufio.Writer, r Report) {
	b, _ := json.Marshal(r) // it has only numbers and strings
	if len(b) >= maxEnvelope {
		r.Health = health.WithoutNames(r.Health)
		b, _ = json.Marshal(r)
	}
	for len(b) >= maxEnvelope && len(r.Health) > 0 { // the peer would close the connection
		r.Health = r.Health[:len(r.Health)-1]
		b, _ = json.Marshal(r)
	}
	w.Write(append(binary.BigEndian.AppendUint32(w.AvailableBuffer(), uint32(1+len(b))), frameReport))
	w.Write(b)
}

// writeMessage writes a frame. Errors show when w is flushed.
func writeMessage(w *bufio.Writer, m *pb.Message) {
	reject := uint64(0)
	if m.GetReject() {
		reject = 1
	}
	b := append(w.AvailableBuffer(), 0, 0, 0, 0, frameMessage)
	b = appendNumbers(b, uint64(m.GetType()), m.GetTo(), m.GetFrom(), m.GetTerm(), m.GetLogTerm(), m.GetIndex(), m.GetCommit(),
		reject, m.GetRejectHint(), uint64(len(m.GetEntries())), uint64(len(m.GetContext())))
	b = append(b, m.GetContext()...)
	size := len(b) - frameHeader
	for _, e := range m.GetEntries() {
		size += len(e.GetData())
		for _, n := range entryHeader(e) {
			size += binread.UvarintSize(n)
		}
	}
	binary.BigEndian.PutUint32(b, uint32(size))
	w.Write(b)
	for _, e := range m.GetEntries() {
		header := entryHeader(e)
		w.Write(appendNumbers(w.AvailableBuffer(), header[:]...))
		w.Write(e.GetData())
	}
}

func entryHeader(e *pb.Entry) [4]uint64 {
	return [...]uint64{uint64(e.GetType()), e.GetTerm(), e.GetIndex(), uint64(len(e.GetData()))}
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

// deliver passes a frame from a peer to the Handler, if it is valid.
func (t *Transport) deliver(frame []byte, from uint64) error {
	if len(frame) == 1 && frame[0] == frameIdle {
		return nil
	}
	if len(frame) > 0 && len(frame) <= maxEnvelope && frame[0] == frameReport {
		var r Report
		if err := json.Unmarshal(frame[1:], &r); err != nil {
			return fmt.Errorf("%w: report of node %d: %w", errInvalid, from, err)
		}
		if l := t.link(from); l != nil {
			l.roundTrips.observe(&r)
		}
		t.Handler.Report(from, r)
		return nil
	}
	m := parseMessage(frame)
	if m == nil {
		return fmt.Errorf("%w: malformed frame from node %d", errInvalid, from)
	}
	if err := validate(m, from, t.Identity.Node, false); err != nil {
		return err
	}
	t.Handler.Message(m)
	return nil
}

// parseMessage returns a message that points into frame, or nil if frame is malformed.
func parseMessage(frame []byte) *pb.Message {
	if len(frame) == 0 || frame[0] != frameMessage {
		return nil
	}
	r := binread.Reader{Rest: frame[1:]}
	v := new(struct {
		pb.Message
		kind                                         pb.MessageType
		to, from, term, logTerm, index, commit, hint uint64
		reject                                       bool
	})
	v.kind = pb.MessageType(min(r.Uvarint(), 1<<30))
	v.to, v.from, v.term, v.logTerm, v.index, v.commit = r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Uvarint(), r.Uvarint()
	v.reject, v.hint = r.Uvarint() != 0, r.Uvarint()
	m := &v.Message
	m.Type, m.To, m.From, m.Term, m.LogTerm, m.Index, m.Commit = &v.kind, &v.to, &v.from, &v.term, &v.logTerm, &v.index, &v.commit
	m.Reject, m.RejectHint = &v.reject, &v.hint
	count := r.Uvarint()
	m.Context = readBytes(&r)
	if count > uint64(min(len(r.Rest), maxBatch)/minEntry) {
		return nil
	}
	if count > 0 {
		m.Entries = parseEntries(&r, int(count))
	}
	if r.Bad || r.More() {
		return nil
	}
	return m
}

func parseEntries(r *binread.Reader, count int) []*pb.Entry {
	entries := make([]*pb.Entry, count)
	values := make([]struct {
		pb.Entry
		kind        pb.EntryType
		term, index uint64
	}, count)
	for i := range values {
		v := &values[i]
		v.kind, v.term, v.index = pb.EntryType(min(r.Uvarint(), 1<<30)), r.Uvarint(), r.Uvarint()
		v.Type, v.Term, v.Index, v.Data = &v.kind, &v.term, &v.index, readBytes(r)
		entries[i] = &v.Entry
	}
	return entries
}

// readBytes reads a length and that many bytes. It returns nil for none.
func readBytes(r *binread.Reader) []byte {
	if b := r.Bytes(r.Uvarint()); len(b) > 0 {
		return b[:len(b):len(b)]
	}
	return nil
}
