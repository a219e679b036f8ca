package server

import (
	"bytes"

	"weensydb/wire"
)

// pieceSize is the size of one piece of a long get, in bytes.
const pieceSize = 32 << 10

// A longGet is a get whose line is too long to be parsed at once. Its keys are cut into pieces, each
// a get of its own. A piece is executed only when the line has ended or there is no memory for
// another: most clients send the whole line before they read, so early replies could block both sides.
type longGet struct {
	head   []byte   // "get " or "gat EXPTIME "
	pieces [][]byte // checked lines, in borrowed buffers
	open   []byte   // the piece that is being filled, or nil
	cost   int64    // of these buffers

	ended    bool // the end of the line has been consumed
	hasKeys  bool
	begun    bool // a piece has been executed
	running  bool // pieces[0] has been started
	answered bool // and all of its keys are in the output

	failed bool   // the rest of the line is discarded
	err    string // the reply after that, unless it was sent already
}

// beginLongGet consumes the command of the line at the front of the input.
func (s *Session) beginLongGet() {
	g := &longGet{}
	s.long, s.acquired = g, true
	command, rest, _ := bytes.Cut(s.in[s.begin:], []byte(" "))
	g.head = append(bytes.Clone(command), ' ')
	s.begin += len(g.head)
	if bytes.HasPrefix(command, []byte("gat")) {
		line := rest[:wire.MaxLine]
		exptime, keys, _ := bytes.Cut(bytes.TrimLeft(line, " "), []byte(" "))
		g.head = append(append(g.head, exptime...), ' ')
		if s.begin += len(line) - len(keys); len(exptime) == 0 || len(exptime) > wire.MaxKeyLen {
			s.failLongGet(wire.ErrExptime)
		}
	}
	if s.tx != nil {
		s.failLongGet(wire.ErrManyRequests)
	}
}

// stepLongGet takes one step, and reports false if it needs input. The output has room for a line.
func (s *Session) stepLongGet() bool {
	g := s.long
	switch {
	case g.running:
		s.forget()
		s.releasePiece(g.pieces[0])
		g.pieces[0], g.pieces, g.running = nil, g.pieces[1:], false
		if !g.answered { // an error line has ended the reply
			s.failLongGet("")
		}
	case g.ended && len(g.pieces) == 0:
		s.finishLongGet()
	case g.ended || !g.failed && !s.openPiece():
		s.runPiece()
	case s.takeKeys():
	case s.eof:
		s.ending = true
	default:
		s.compactInput()
		return false
	}
	return true
}

// openPiece makes sure that a piece is open, unless the memory for it must first be freed.
func (s *Session) openPiece() bool {
	g, b := s.long, s.env.Buffers
	if g.open != nil {
		return true
	}
	size := pieceSize
	if !b.budget().Take(bufferCost(size)) {
		if size = smallBuffer; len(g.pieces) > 0 {
			return false
		}
	}
	g.open, g.cost = append(b.allocate(size), g.head...), g.cost+bufferCost(size)
	return true
}

func (s *Session) releasePiece(piece []byte) {
	if piece != nil {
		s.long.cost -= bufferCost(cap(piece))
		s.env.Buffers.giveBack(piece)
	}
}

// takeKeys moves whole keys from the input to the open piece, or discards them after a failure. It
// reports false if there are none.
func (s *Session) takeKeys() bool {
	g, in := s.long, s.in[s.begin:]
	room := pieceSize
	if !g.failed {
		room = cap(g.open) - len(g.open) - 1 // for a line end
	}
	in = in[:min(len(in), room)]
	n := bytes.IndexByte(in, '\n') + 1
	switch g.ended = n > 0; {
	case g.ended:
	case g.failed:
		n = len(in)
	default:
		n = bytes.LastIndexByte(in, ' ') + 1
	}
	s.begin += n
	s.efforts -= n / pageSize
	if g.failed {
		return n > 0
	}
	g.open = append(g.open, in[:n]...)
	switch {
	case len(in)-n > wire.MaxKeyLen+1 && !g.ended:
		s.failLongGet(wire.ErrFormat)
	case g.ended:
		s.closePiece(g.open)
	case len(in) == room:
		s.closePiece(append(g.open, '\n'))
	default:
		return n > 0
	}
	return true
}

// closePiece checks a piece and queues it. An error is thus the only reply, as for a short get, unless
// some pieces had to be executed early.
func (s *Session) closePiece(line []byte) {
	g := s.long
	keys := bytes.TrimSuffix(line[len(g.head):len(line)-1], []byte("\r"))
	if g.open = nil; len(bytes.TrimLeft(keys, " ")) == 0 {
		s.releasePiece(line)
		return
	}
	g.pieces, g.hasKeys = append(g.pieces, line), true
	s.parsePiece(line)
	s.forget()
}

// parsePiece makes line the request, and reports whether it is valid and permitted.
func (s *Session) parsePiece(line []byte) bool {
	p := wire.Parser{Dialect: wire.Memcache}
	if p.Next(line, &s.req); s.env.guarded {
		s.authorize()
	}
	if s.req.Op != wire.Get {
		s.failLongGet(s.req.Err)
	}
	return s.req.Op == wire.Get
}

// runPiece begins to execute the oldest piece.
func (s *Session) runPiece() {
	g := s.long
	if !s.parsePiece(g.pieces[0]) {
		return
	}
	if !g.begun {
		s.count()
	}
	g.begun, g.running, g.answered = true, true, false
	s.served++ // so the request timeout limits the time between pieces
	s.plan(s.origin())
	s.execute()
}

// failLongGet frees the pieces. No request may point into them.
func (s *Session) failLongGet(err string) {
	g := s.long
	for _, piece := range append(g.pieces, g.open) {
		s.releasePiece(piece)
	}
	if g.pieces, g.open, g.running = nil, nil, false; !g.failed {
		g.failed, g.err = true, err
	}
}

// finishLongGet ends the reply.
func (s *Session) finishLongGet() {
	g := s.long
	s.long, s.laterKey = nil, false
	if !g.failed && !g.hasKeys {
		g.err = wire.ErrFormat
	}
	switch {
	case g.err != "":
		s.answerRejection(&rejection{err: g.err})
	case !g.failed:
		s.line("END")
		s.mark(0)
	}
	s.served++
}

// compactInput gives up the large buffer in which the line began.
func (s *Session) compactInput() {
	if cap(s.in) > maxInput {
		s.moveInput(s.env.Buffers.force(len(s.in) - s.begin))
	}
}
