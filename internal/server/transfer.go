package server

import (
	"sync/atomic"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/lockcheck"
)

// A Transfer is a snapshot on its way from the database to a session: what it is,
// and its bytes if they are wanted, in pieces. A goroutine of the database puts,
// the session takes; the session never blocks.
type Transfer struct {
	// WithBytes says that the bytes are wanted.
	WithBytes bool
	// Unsized says that the client accepts a backup whose size is announced as 0.
	Unsized bool

	wake  func()
	taken chan struct{} // holds one token: the piece has been taken, or nobody will

	ended  func()      // called, perhaps repeatedly, when the database has finished; see backups
	queued atomic.Bool // it is in backups.waiting

	advanced atomic.Bool // a PROGRESS line is due

	mu      lockcheck.Mutex // guards the rest
	state   transferState
	offered time.Time // when the piece was put
	closed  bool      // the session has gone, or the transfer was cancelled
}

func newTransfer(withBytes bool, wake func()) *Transfer {
	return &Transfer{WithBytes: withBytes, wake: wake, ended: func() {}, taken: make(chan struct{}, 1)}
}

// Announce tells which snapshot it is, and its size in bytes.
func (t *Transfer) Announce(position uint64, size int64) {
	t.mu.Lock()
	t.state.known = true
	t.state.position, t.state.size = position, size
	t.state.over = !t.WithBytes
	t.mu.Unlock()
	t.wake()
}

// Put passes a piece on, and returns when the session has taken it. It reports
// false if the session has gone.
func (t *Transfer) Put(piece []byte) bool {
	t.mu.Lock()
	t.state.piece, t.offered = piece, time.Now()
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
	t.state.over = true
	t.mu.Unlock()
	t.ended()
	t.wake()
}

// Fail ends the transfer with an error line of the protocol. If bytes have been
// sent already, the connection is closed instead.
func (t *Transfer) Fail(line string) {
	t.mu.Lock()
	t.state.failure = line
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
	return t.offered, t.state.piece != nil && !t.closed
}

// cancel makes Put fail. The session closes the connection when its output has been sent.
func (t *Transfer) cancel() {
	t.mu.Lock()
	t.state.failure, t.state.piece = errManyBackups, nil
	t.closed = true
	t.mu.Unlock()
	t.release()
	t.wake()
}

func (t *Transfer) release() { chans.Signal(t.taken) }

// A transferState is what the database has reported so far.
type transferState struct {
	failure  string // the line that says why there is no more
	known    bool   // position and size are
	position uint64
	size     int64
	piece    []byte // or nil, if the session has taken it
	over     bool   // the last piece has been put
}

func (t *Transfer) load() transferState {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.state
}

// keepRest notes that the session has taken the piece up to rest. Put returns when nothing is left.
func (t *Transfer) keepRest(rest []byte) {
	if len(rest) == 0 {
		rest = nil
	}
	t.mu.Lock()
	t.state.piece = rest
	t.mu.Unlock()
	if rest == nil {
		t.release()
	}
}
