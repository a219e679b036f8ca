package server

import (
	"sync/atomic"
	"time"

	"weensydb/lockcheck"
	"weensydb/wire"
)

// A Transfer is a snapshot on its way from the database to a session: what it is,
// and its bytes if they are wanted, in pieces. A goroutine of the database puts,
// the session takes; the session never blocks.
type Transfer struct {
	// WithBytes says that the bytes are wanted.
	WithBytes bool
	// Unsized says that the client accepts a backup whose size is announced as 0.
	Unsized bool

	follower *follower // if set, this is a watch, and no other field is used

	wake  func()
	taken chan struct{} // holds one token: the piece has been taken, or nobody will

	ended  func()      // called, perhaps repeatedly, when the database has finished; see backups
	queued atomic.Bool // it is in backups.waiting

	mu        lockcheck.Mutex // guards the rest
	failure   string          // the line that says why there is no more
	known     bool            // position and size are
	announced bool            // to the client
	position  uint64
	size      int64
	piece     []byte
	offered   time.Time // when piece was put
	over      bool      // the last piece has been put
	closed    bool      // the session has gone, or the transfer was cancelled
}

func newTransfer(withBytes bool, wake func()) *Transfer {
	return &Transfer{WithBytes: withBytes, wake: wake, ended: func() {}, taken: make(chan struct{}, 1)}
}

// Announce tells which snapshot it is, and its size in bytes.
func (t *Transfer) Announce(position uint64, size int64) {
	t.mu.Lock()
	t.known, t.position, t.size, t.over = true, position, size, !t.WithBytes
	t.mu.Unlock()
	t.wake()
}

// Put passes a piece on, and returns when the session has taken it. It reports
// false if the session has gone.
func (t *Transfer) Put(piece []byte) bool {
	t.mu.Lock()
	t.piece, t.offered = piece, time.Now()
	t.mu.Unlock()
	t.wake()
	<-t.taken
	t.mu.Lock()
	closed := t.closed
	t.mu.Unlock()
	if closed {
		t.ended()
	}
	return !closed
}

// Done says that all pieces have been put.
func (t *Transfer) Done() {
	t.mu.Lock()
	t.over = true
	t.mu.Unlock()
	t.ended()
	t.wake()
}

// Fail ends the transfer with an error line of the protocol. If bytes have been
// sent already, the connection is closed instead.
func (t *Transfer) Fail(line string) {
	t.mu.Lock()
	t.failure = line
	t.mu.Unlock()
	t.ended()
	t.wake()
}

// close lets the database know that the session has gone.
func (t *Transfer) close() {
	t.mu.Lock()
	t.closed = true
	t.mu.Unlock()
	t.release()
}

// blockedSince returns when the piece was put that the session has not taken, if there is one.
func (t *Transfer) blockedSince() (time.Time, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.offered, t.piece != nil && !t.closed
}

// cancel makes Put fail. The session closes the connection when its output has been sent.
func (t *Transfer) cancel() {
	t.mu.Lock()
	t.failure, t.piece, t.closed = errManyBackups, nil, true
	t.mu.Unlock()
	t.release()
	t.wake()
}

func (t *Transfer) release() {
	select {
	case t.taken <- struct{}{}:
	default:
	}
}

// ready reports whether the session can go on.
func (t *Transfer) ready() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.failure != "" || t.over || t.piece != nil || t.known && !t.announced
}

// transferReady reports whether the session can go on with its transfer.
func (s *Session) transferReady() bool {
	if f := s.transfer.follower; f != nil {
		return s.watchReady(f)
	}
	return s.transfer.ready()
}

// transferSome puts what there is of a transfer, which is ready, into the output.
func (s *Session) transferSome() {
	t := s.transfer
	if t.follower != nil {
		s.watchSome(t.follower)
		return
	}
	t.mu.Lock()
	failure, known, announced, piece := t.failure, t.known, t.announced, t.piece
	t.announced = known
	t.mu.Unlock()
	switch {
	case failure != "" && announced:
		s.ending = true // a backup that is cut short must not look whole
		s.endTransfer()
	case failure != "":
		s.forceRoom(len(failure) + replyRoom) // it may name a long path
		s.line(failure)
		s.endTransfer()
	case !announced:
		word := "SNAPSHOT"
		if t.WithBytes {
			word = "BACKUP"
		}
		s.out = wire.AppendSnapshot(s.out, word, t.position, t.size)
	case piece != nil:
		s.takePiece(piece)
	default:
		if t.WithBytes {
			s.line("")
		}
		s.endTransfer()
	}
	s.mark(0)
}

// takePiece copies a piece to the output, or as much as fits if memory is scarce.
func (s *Session) takePiece(piece []byte) {
	s.reserve(len(piece))
	n := min(len(piece), cap(s.out)-len(s.out))
	s.out = append(s.out, piece[:n]...)
	if piece = piece[n:]; len(piece) == 0 {
		piece = nil
		defer s.transfer.release()
	}
	s.transfer.mu.Lock()
	s.transfer.piece = piece
	s.transfer.mu.Unlock()
}

func (s *Session) endTransfer() {
	if f := s.transfer.follower; f != nil {
		s.closeFollower(f)
	} else {
		s.env.backups.withdraw(s.transfer)
		s.transfer.close()
	}
	s.transfer = nil
}
