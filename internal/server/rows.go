package server

import (
	"cmp"
	"fmt"
	"strconv"

	"weensydb/internal/wire"
)

// rows writes a reply in the form of stats, as lines or as binary statistics. It never waits for memory.
type rows struct {
	out    *output
	packet *wire.Packet // the request, if it is a binary one
}

// rowOverhead is the most that a row adds to the lengths of its parts: a binary header.
const rowOverhead = 24

// rows returns the writer for the reply to the current request.
func (s *Session) rows() rows {
	if s.binary() {
		return rows{out: &s.out, packet: &s.parser.Packet}
	}
	return rows{out: &s.out}
}

// append appends the line "word name text" to dst, or its binary equivalent.
func (w rows) append(dst []byte, word, name, text string) []byte {
	if w.packet != nil {
		return w.packet.AppendStat(dst, cmp.Or(name, word), text)
	}
	dst = append(append(dst, word...), ' ')
	dst = append(append(dst, name...), ' ')
	return wire.AppendLine(dst, text)
}

// put puts a row into the output.
func (w rows) put(word, name, text string) {
	w.out.forceRoom(len(word) + len(name) + len(text) + rowOverhead)
	w.out.buf = w.append(w.out.buf, word, name, text)
}

// stat puts a statistic into the output.
func (w rows) stat(name string, value any) {
	var text string
	switch v := value.(type) {
	case string:
		text = v
	case uint64:
		text = strconv.FormatUint(v, 10)
	default:
		text = fmt.Sprint(v)
	}
	w.put("STAT", name, text)
}

// end ends the reply.
func (w rows) end() {
	w.out.forceRoom(rowOverhead)
	if w.packet != nil {
		w.out.buf = w.packet.AppendLine(w.out.buf, "END")
	} else {
		w.out.buf = wire.AppendLine(w.out.buf, "END")
	}
}

// endListing ends an activity and its reply.
func (s *Session) endListing() {
	s.rows().end()
	s.endActivity()
}
