package admission

import (
	"net"
	"time"

	"weensydb/internal/base/sys/rawsock"
)

const (
	backlogPeriod = 200 * time.Millisecond
	minBacklog    = 2 * AcceptBatch
)

// A Backlog limits a listener's queue in the kernel to what the server accepts in backlogPeriod, once clients give up
// in it. A longer queue would deliver only such clients, and their retries would keep it full. Queued connections
// stay, and TCP repeats the attempts of the others. A Backlog is not safe for concurrent use.
type Backlog struct {
	since    time.Time // the start of the period; zero if the queue was emptied
	accepted int       // in the period
	late     bool      // the queue has not been empty for a whole period
	gaveUp   bool      // a client has, since the queue was last empty at its original limit
	original int
}

// Next notes that up to n connections are accepted from the listener fd, and returns how many of them are queued.
func (b *Backlog) Next(g *Gate, fd, n int) int {
	queued, limit := rawsock.Backlog(fd)
	b.original = max(b.original, limit)
	b.accepted += n
	switch {
	case queued <= n:
		b.since, b.late = time.Time{}, false
		b.gaveUp = limit < b.original
		b.resize(fd, 2*limit) // with the original limit, a single lull would refill the queue
	case b.since.IsZero():
		b.since, b.accepted = time.Now(), 0
	case time.Since(b.since) >= backlogPeriod:
		enough := int(time.Duration(b.accepted) * backlogPeriod / time.Since(b.since))
		b.resize(fd, enough)
		if queued > enough/2 {
			g.Delayed.Add(1)
		}
		b.since, b.accepted, b.late = time.Now(), 0, true
	}
	return min(queued, n)
}

func (b *Backlog) resize(fd, limit int) {
	if b.gaveUp {
		rawsock.SetBacklog(fd, min(max(limit, minBacklog), b.original))
	}
}

// Inspect notes and reports whether the client of the accepted connection fd has given up in a long queue.
func (b *Backlog) Inspect(fd int) bool {
	gaveUp := b.late && rawsock.GaveUp(fd)
	b.gaveUp = b.gaveUp || gaveUp
	return gaveUp
}

// Accepted is Next and Inspect for a connection c that l has returned. If its client has given up, a listener with
// TLS can close c, because no request precedes a handshake.
func (b *Backlog) Accepted(g *Gate, l net.Listener, c net.Conn) (gaveUp bool) {
	rawsock.Control(l, func(fd int) { b.Next(g, fd, 1) })
	rawsock.Control(c, func(fd int) { gaveUp = b.Inspect(fd) })
	return gaveUp
}
