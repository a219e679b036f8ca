package server

import (
	"bytes"

	"weensydb/internal/wire"
)

// pieceSize is the size of one piece of a long get, in bytes.
const pieceSize = 32 << 10

// A longGet is a get whose line is too long to be parsed at once. Its keys are cut into pieces, each
// a get of its own. A piece is executed only when the line has ended or there is no memory for
// another: most clients send the whole line before they read, so early replies could block both sides.
type longGet struct {
	basicActivity
	account *account

	head   []byte   // "get " or "gat EXPTIME "
	pieces [][]byte // checked lines, in borrowed buffers
	open   []byte   // the piece that is being filled, or nil

	ended   bool // the end of the line has been consumed
	hasKeys bool
	begun   bool // a piece has been executed
	running bool // pieces[0] is the session's request

	failed bool   // the rest of the line is discarded
	err    string // the reply after that, unless it was sent already
}

// newLongGet consumes the command of the line at the front of the input.
func newLongGet(s *Session) *longGet {
	g := &longGet{account: &s.account}
	s.account.acquired = true
	command, rest, _ := bytes.Cut(s.in.rest(), []byte(" "))
	g.head = append(bytes.Clone(command), ' ')
	s.in.start += len(g.head)
	if bytes.HasPrefix(command, []byte("gat")) {
		line := rest[:wire.MaxLine]
		exptime, keys, _ := bytes.Cut(bytes.TrimLeft(line, " "), []byte(" "))
		g.head = append(append(g.head, exptime...), ' ')
		s.in.start += len(line) - len(keys)
		if len(exptime) == 0 || len(exptime) > wire.MaxKeyLen {
			g.fail(wire.ErrExptime)
		}
	}
	if s.tx != nil {
		g.fail(wire.ErrManyRequests)
	}
	return g
}

// step is not called while the session executes a piece.
func (g *longGet) step(s *Session) {
	switch {
	case g.running:
		g.endPiece(s)
	case !g.ended:
		g.receive(s)
	case len(g.pieces) > 0:
		g.runPiece(s)
	default:
		g.finish(s)
	}
}

// receive takes more of the line, or executes a piece if it needs the memory of that.
func (g *longGet) receive(s *Session) {
	if !g.failed && g.open == nil {
		g.openPiece()
		if g.open == nil {
			g.runPiece(s)
			return
		}
	}
	progressed := g.takeKeys(s)
	switch {
	case progressed:
	case s.in.eof:
		s.ending = true
	default:
		if cap(s.in.buf) > maxInput { // the buffer in which the line began
			s.moveInput(s.account.force(heldInput, s.in.size()))
		}
		s.blocked = forInput
	}
}

// openPiece opens a piece, unless memory is scarce and an earlier one can be freed.
func (g *longGet) openPiece() {
	buf := g.account.tryBuffer(heldActivity, pieceSize)
	if buf == nil {
		if len(g.pieces) > 0 {
			return
		}
		buf = g.account.lend(heldActivity, smallBuffer)
	}
	g.open = append(buf, g.head...)
}

// takeKeys moves whole keys from the input to the open piece, or discards them after a failure. It
// reports false if there are none.
func (g *longGet) takeKeys(s *Session) bool {
	room := pieceSize
	if !g.failed {
		room = cap(g.open) - len(g.open) - 1 // for a line end
	}
	in := s.in.rest()[:min(s.in.size(), room)]
	n := bytes.IndexByte(in, '\n') + 1
	g.ended = n > 0
	switch {
	case g.ended:
	case g.failed:
		n = len(in)
	default:
		n = bytes.LastIndexByte(in, ' ') + 1
	}
	s.in.start += n
	s.workLeft -= n / bytesPerWork
	if g.failed {
		return n > 0
	}
	g.open = append(g.open, in[:n]...)
	switch {
	case len(in)-n > wire.MaxKeyLen+1 && !g.ended:
		g.fail(wire.ErrFormat)
	case g.ended:
		g.closePiece(s, g.open)
	case len(in) == room:
		g.closePiece(s, append(g.open, '\n'))
	default:
		return n > 0
	}
	return true
}

// closePiece checks a piece and queues it. An error is thus the only reply, as for a short get, unless
// some pieces had to be executed early.
func (g *longGet) closePiece(s *Session, line []byte) {
	g.open = nil
	keys := bytes.TrimSuffix(line[len(g.head):len(line)-1], []byte("\r"))
	if len(bytes.TrimLeft(keys, " ")) == 0 {
		g.account.giveBack(heldActivity, line)
		return
	}
	g.pieces = append(g.pieces, line)
	g.hasKeys = true
	g.parsePiece(s, line)
	s.forget()
}

// parsePiece makes line the session's request. The get fails unless that is valid and permitted.
func (g *longGet) parsePiece(s *Session, line []byte) {
	p := wire.Parser{Dialect: wire.Memcache}
	p.Next(line, &s.req)
	if s.env.guarded {
		s.authorize()
	}
	if s.req.Op != wire.Get {
		g.fail(s.req.Err)
	}
}

// runPiece begins to execute the oldest piece.
func (g *longGet) runPiece(s *Session) {
	g.parsePiece(s, g.pieces[0])
	if g.failed {
		return
	}
	if s.idle.refusals() != nil && s.idle.confirmsRefusal(&s.req, &s.parser) {
		s.out.mute()
	}
	if !g.begun {
		s.meter.count(&s.req, s.env)
	}
	g.begun, g.running = true, true
	s.served++ // so the request timeout limits the time between pieces
	s.plan(s.routing.origin(s.env, s.now()))
	s.execute()
}

// endPiece frees the piece that has been executed.
func (g *longGet) endPiece(s *Session) {
	s.forget()
	g.account.giveBack(heldActivity, g.pieces[0])
	g.pieces[0] = nil
	g.pieces = g.pieces[1:]
	g.running = false
	if !s.laterKey { // an error line has ended the reply
		g.fail("")
	}
}

// fail frees the pieces. No request may point into them.
func (g *longGet) fail(err string) {
	for _, piece := range append(g.pieces, g.open) {
		g.account.giveBack(heldActivity, piece)
	}
	g.pieces, g.open = nil, nil
	g.running = false
	if !g.failed {
		g.failed, g.err = true, err
	}
}

// finish ends the reply.
func (g *longGet) finish(s *Session) {
	if !g.hasKeys {
		g.fail(wire.ErrFormat)
	}
	failed := g.failed
	s.endActivity()
	s.laterKey = false
	s.served++
	switch {
	case !failed:
		s.line("END")
	case g.err != "":
		s.req = wire.Request{Op: wire.Get}
		if g.err == wire.ErrNoMemoryGet && s.misreadsError() {
			s.out.mute()
		}
		(&rejection{err: g.err}).answer(s)
	}
}

// leave does not wait for the rest of the line, over which the client may take any time.
func (g *longGet) leave(s *Session) {
	switch {
	case g.ended:
	case g.begun || s.stockClient() && !s.idle.pooled():
		s.sayNotLeader("")
	default:
		s.sayNotLeader(wire.ErrNotLeader)
	}
}

func (g *longGet) shed(*Session)  { g.fail(wire.ErrNoMemoryGet) }
func (g *longGet) close(*Session) { g.fail("") }
