package proxy

import (
	"io"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/sys/netconn"
	"weensydb/internal/wire"
)

// Like a server, the proxy mutes a session instead of sending a reply that would seem to confirm a refused quiet write,
// or an error that would read as a miss. It sends the earlier replies, closes its sending side, and still executes
// the client's requests.

// parse returns the request that q was made from.
func (s *session) parse(q *request) *wire.Request {
	parser := wire.Parser{Dialect: s.dialect, MaxItemSize: len(q.data), MaxGet: int32(len(q.data))}
	r := new(wire.Request)
	parser.Next(q.data, r)
	return r
}

// muteConfirmation is called before the reply to q is read. A binary client has received the error of a quiet write,
// and only libmemcached skips it.
func (s *session) muteConfirmation(q *request) {
	if s.refusals.Empty() || q.hides == hideAll || s.dialect == wire.Binary && !q.misreads {
		return
	}
	if s.refusals.ConfirmedBy(*s.parse(q)) {
		s.out.muted = true
	}
}

// followRefusals is called with each frame of the reply to q.
func (s *session) followRefusals(q *request, f *frame) {
	lost := q.hides == hideAll && q.writes() && backend.IsRefusal(f.refusal)
	skipped := q.hides == hideMiss && f.refusal == wire.ErrHeld // by Dalli 5, in reply to a quiet mg
	misread := q.misreads && f.refusal != "" || skipped && s.dialect != wire.Binary
	if s.dialect == wire.Binary {
		// Dalli, which does not number its requests, would reconnect and repeat a denied get_multi without end.
		deniedToDalli := f.refusal == wire.ErrUnauthenticated && !wire.PacketOf(f.head).Numbered()
		misread = misread && !deniedToDalli || q.quietWrite() && f.refusal == wire.ErrHeld
		lost = f.head[backend.RelayMark] == 1
		f.head[backend.RelayMark] = 0
	}
	if misread && !s.out.muted {
		s.listener.noteClosed(&s.listener.counters.Failed, "closed a client that would take a refusal for a miss")
	}
	if misread {
		s.out.dropReply()
		s.out.muted = true
	}
	switch {
	case lost:
		s.refusals.Add(s.parse(q))
		s.listener.noteRefusal()
	case f.success && !s.refusals.Empty():
		s.refusals.Supersede(s.parse(q))
	}
}

// endMutedOutput is called after each step. The node of a pinned client could not know of its earlier refusals.
func (s *session) endMutedOutput(next sequel) {
	if next == pin && !s.refusals.Empty() {
		s.out.muted = true
	}
	if s.out.muted && (next == pin || s.queue.length() == 0 && len(s.out.backlog) == 0) {
		netconn.CloseWrite(s.conn)
	}
}

// A mutedUpload passes the requests of a muted, pinned client to its node, which does not know that nobody gets its
// replies. It leaves out those that would take a message or a lock.
type mutedUpload struct {
	node     io.Writer
	parser   wire.Parser // without a MaxItemSize, it passes over values instead of waiting for their end
	unparsed []byte
	queuing  bool // a transaction is open
}

func (m *mutedUpload) Write(data []byte) (int, error) {
	m.unparsed = append(m.unparsed, data...)
	var kept []byte
	var r wire.Request
	for {
		n, complete := m.parser.Next(m.unparsed, &r)
		if !complete || m.passes(&r) {
			kept = append(kept, m.unparsed[:n]...)
		}
		if n == 0 {
			_, err := m.node.Write(kept)
			return len(data), err
		}
		m.unparsed = m.unparsed[n:]
	}
}

func (m *mutedUpload) passes(r *wire.Request) bool {
	switch r.Op {
	case wire.Protocol:
		m.parser.Dialect = wire.Dialect(r.Delta)
	case wire.Begin, wire.Commit, wire.Abort, wire.Prepare:
		m.queuing = r.Op == wire.Begin
	}
	return m.queuing || !backend.OnlyDelivers(r.Op)
}

func (l *Listener) noteRefusal() {
	total := l.counters.LostWrites.Add(1)
	if l.warnings.allow(time.Second) {
		l.logger.Warn("a write without a reply was refused; the server's log gives the cause", "dropped_writes", total)
	}
}
