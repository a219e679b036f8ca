package engine

import (
	"io"

	"weensydb/internal/backend"
)

// Follow starts the background work of a replica that applies a leader's records: it reclaims
// expired items by the Table's own clock, and allows the extra memory of a recovery. It returns
// the function that ends this, which must be called before Start or Free.
func (e *Engine) Follow() (stop func()) {
	items := e.arena.Limit()
	e.arena.SetLimit(ReplayRoom(items))
	e.sweeper.start(loggedTime)
	return func() {
		e.sweeper.stop()
		e.arena.SetLimit(items)
	}
}

// loggedTime is the time to give to a Table whose clock must not advance.
func loggedTime() int64 { return 0 }

// SendBackup announces a snapshot to t, and sends its bytes if t wants them. It blocks.
func SendBackup(t backend.Transfer, position uint64, size int64, source io.Reader) {
	t.Announce(position, size)
	if t.WithBytes {
		Transmit(t, &exactReader{io.LimitedReader{R: source, N: size}})
	}
}

// FailBackup tells t why there is no snapshot.
func FailBackup(t backend.Transfer, err error) { t.Fail("SERVER_ERROR no snapshot: " + oneLine(err)) }
