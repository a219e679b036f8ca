package proxy

import (
	"context"
	"errors"
	"net"
	"os"
	"time"

	"weensydb/internal/backend/admission"
	"weensydb/internal/base/chans"
	"weensydb/internal/wire"
)

const (
	// smallBuffer is what a client may hold for each direction without a charge to the budget, in bytes.
	smallBuffer = 4 << 10

	// maxPipeline is how far the input buffer grows for several requests, in bytes.
	maxPipeline = 1 << 20

	// spareInput is the room after a large request, in bytes. Without any, the end of the input could not be read.
	spareInput = 64

	// bytesPerRequest relates the number of unfinished requests to the size of the input buffer. Their other memory
	// is then a multiple of that size, which inputCost includes.
	bytesPerRequest = 16
	inputCost       = 4

	// shrinkAfter is how long an idle client keeps a large buffer.
	shrinkAfter = time.Second

	// transferTimeout limits the arrival of a request, and each write to a client. It is the server's default.
	transferTimeout = 30 * time.Second

	// A proxy that stops serves its clients for closeTime, so that an application can finish a page. It has only
	// handOverTime if the others wait for the next process. After that, it waits for drainPause for the rest of a
	// request, or for one that follows a quiet one.
	closeTime    = time.Second
	handOverTime = 250 * time.Millisecond
	drainPause   = 50 * time.Millisecond
)

var errNoMemory = errors.New("no memory for the request")

// An input divides what a client sends into batches. Their requests point into its buffer. One goroutine at a time uses
// it, apart from interrupt.
type input struct {
	listener *Listener
	session  *session
	conn     net.Conn
	queue    *queue
	account  admission.Account
	parser   wire.Parser
	parsed   wire.Request

	buf      []byte
	start    int       // of the bytes that belong to no batch yet
	crowded  bool      // the last read or batch was limited by the size of buf
	quiet    bool      // the last request was quiet
	begun    time.Time // when an incomplete request was first seen, or zero
	deadline time.Time // of conn
	silence  time.Time // since when reads have found nothing, or zero
	waited   bool      // the input has ended after a silence of Proxy.minWait
	unread   bool      // the input has ended between two requests, so that another process can read the next
	stays    bool      // no other process has taken the client

	pastLogin bool // no further set can be a login

	closing chan struct{} // closed when the session executes nothing more
}

func (in *input) rest() []byte { return in.buf[in.start:] }

// read waits for the next batch.
func (in *input) read() *batch {
	var err error
	for len(in.rest()) == 0 && err == nil { // an idle client holds no batch
		err = in.fill()
	}
	b := freeBatches.Get().(*batch)
	b.session = in.session
	for ; err == nil; err = in.fill() {
		if in.parse(b); len(b.requests) > 0 || b.next != moreRequests {
			break
		}
	}
	if err == errNoMemory {
		in.shed(b)
	} else if err != nil {
		b.next = endOfInput
	}
	b.markTrail()
	in.quiet, in.begun = b.endsQuietly(), time.Time{}
	return b
}

// parse adds the complete requests to b.
func (in *input) parse(b *batch) {
	limit := max(cap(in.buf), smallBuffer) / bytesPerRequest
	if in.queue.length() >= limit && !in.tryGrow(0) {
		in.queue.awaitEmpty()
	}
	for r := &in.parsed; b.next == moreRequests; {
		if len(b.requests) >= limit {
			in.crowded = true
			return
		}
		n, complete := in.parser.Next(in.rest(), r)
		switch {
		case !complete && in.parser.AtLongGet():
			b.next = pin
		case !complete && n == 0:
			return
		case !complete: // the value of a malformed request is discarded
		case r.Op == wire.Error && (r.Drop || r.Err == wire.ErrTooLarge): // only the server knows what to do
			b.next = pin
		default:
			in.accept(b, in.rest()[:n:n])
		}
		if b.next != pin {
			in.start += n
			b.size += n
		}
	}
}

// accept adds the request that has just been parsed from data to b.
func (in *input) accept(b *batch, data []byte) {
	r, binary := &in.parsed, in.parser.Dialect == wire.Binary
	var version string
	if r.Op == wire.Version && !in.pastLogin {
		version = in.listener.version()
	}
	switch {
	case r.Op == wire.Error:
		in.answer(b, r.Err)
	case r.Op == wire.Hangup:
		b.next = hangUp
	case r.Op == wire.Quit:
		if b.next = hangUp; binary {
			in.answer(b, "OK")
		}
	case version != "":
		// Dalli asks first when it reconnects after a timeout. Without a reply, it gives the server up.
		in.answer(b, version)
	default:
		b.requests = append(b.requests, newRequest(in.parser.Dialect, r, data))
		q := &b.requests[len(b.requests)-1]
		if q.kind == stateful {
			b.requests, b.next = b.requests[:len(b.requests)-1], pin
			return
		}
		q.batch = b
		if !in.pastLogin {
			q.login = in.possibleLogin(*q)
			b.mayLogIn = b.mayLogIn || q.login != nil
		}
		b.place.add(q, r)
	}
}

// answer adds the parsed request to b as a local one, whose reply is line.
func (in *input) answer(b *batch, line string) {
	q := request{batch: b, kind: local}
	switch {
	case in.parser.Dialect == wire.Binary:
		q.data = in.parser.Packet.AppendLine(nil, line)
	case in.parsed.NoReply:
		q.hides = hideAll
	default:
		q.data = wire.AppendLine(nil, line)
	}
	b.requests = append(b.requests, q)
}

// shed refuses the incomplete request, and ends the session.
func (in *input) shed(b *batch) {
	in.listener.noteClosed(&in.listener.counters.Shed, "closed a client for lack of memory; raise --memory")
	in.parser.Shed()
	if _, ok := in.parser.Next(in.rest(), &in.parsed); ok && in.parsed.Op == wire.Error {
		in.answer(b, in.parsed.Err)
	}
	b.next = hangUp
}

// fill reads once. It may also return nil without new input.
func (in *input) fill() error {
	if !in.makeRoom() {
		return errNoMemory
	}
	if in.silence.IsZero() {
		in.silence = time.Now()
	}
	final, err := in.setDeadline()
	if err != nil {
		return err
	}
	end := cap(in.buf)
	if in.handsOver() && in.listener.drainLeft(time.Now()) < 0 { // The next request must stay in the socket.
		end = min(end, max(len(in.buf)+1, in.start+in.parser.Need()))
	}
	receive := func() (n int) {
		n, err = in.conn.Read(in.buf[len(in.buf):end])
		in.buf = in.buf[:len(in.buf)+n]
		in.crowded = len(in.buf) == cap(in.buf) && in.mostlyInUse()
		return n
	}
	if len(in.rest()) == 0 {
		in.account.Resume()
		receive()
	} else if !in.account.Transfer(admission.StallRequest, in.interrupt, receive) {
		return errNoMemory
	}
	switch {
	case err == nil:
		in.account.Resume()
		in.silence = time.Time{}
	case !errors.Is(err, os.ErrDeadlineExceeded):
		in.unread = false
		in.waited = time.Since(in.silence) > in.listener.proxy.minWait
	case in.deadline.IsZero() || time.Now().Before(in.deadline):
		in.deadline = longAgo // it was interrupted, and setDeadline finds out why
		return nil
	case !final:
		in.shrink()
		return nil
	case len(in.rest()) > 0:
		in.listener.noteClosed(&in.listener.counters.Slow, "closed a client that did not finish its request")
	}
	return err
}

func (in *input) interrupt() { in.conn.SetReadDeadline(longAgo) }

// setDeadline prepares the next read, and reports whether a timeout ends the input.
func (in *input) setDeadline() (final bool, err error) {
	var deadline time.Time
	incomplete := len(in.rest()) > 0
	if incomplete {
		if in.begun.IsZero() {
			in.begun = time.Now()
		}
		deadline = in.begun.Add(transferTimeout)
	} else if cap(in.buf) > smallBuffer {
		deadline = time.Now().Add(shrinkAfter)
	}
	if !deadline.Equal(in.deadline) {
		in.deadline = deadline
		in.conn.SetReadDeadline(deadline)
	}
	// An interruption that the call above has overwritten shows here.
	select {
	case <-in.closing:
		return true, net.ErrClosed
	case <-in.listener.stopping:
		return true, in.setDrainDeadline(incomplete || in.parser.Swallowing())
	default:
		return incomplete, nil
	}
}

// setDrainDeadline is setDeadline for a proxy that stops. Even a client that is passed on is read until it pauses,
// because no next process may come.
func (in *input) setDrainDeadline(incomplete bool) error {
	over := in.listener.drainLeft(time.Now()) < 0
	in.unread = in.handsOver() && !incomplete
	if over && (in.unread || !incomplete && !in.quiet) {
		return net.ErrClosed
	}
	wait := drainPause
	if !in.unread {
		wait = max(wait, in.listener.drainLeft(in.silence))
	}
	in.deadline = time.Now().Add(wait)
	return in.conn.SetReadDeadline(in.deadline)
}

// handsOver reports whether the proxy stops, and passes this client on.
func (in *input) handsOver() bool {
	return chans.IsClosed(in.listener.stopping) && in.listener.keep != nil && !in.stays
}

// makeRoom lets the buffer take the rest of the incomplete request, and at least one byte.
func (in *input) makeRoom() bool {
	if cap(in.buf) > maxPipeline || in.account.Held() > 0 && in.account.Budget.Scarce() {
		in.shrink()
	}
	need := in.parser.Need()
	if need <= maxPipeline && (in.crowded || need > cap(in.buf)) {
		in.tryGrow(need + spareInput)
	}
	if in.queue.length() > 0 {
		if in.start+need <= cap(in.buf) {
			return true
		}
		if need <= cap(in.buf) && !in.mostlyInUse() {
			in.move(cap(in.buf))
			return true
		}
	}
	in.queue.awaitEmpty()
	if need <= cap(in.buf) {
		in.compact()
		return true
	}
	if need == len(in.rest())+1 { // the length of a line is unknown
		need *= 2
	}
	need += spareInput
	ctx, cancel := context.WithTimeout(context.Background(), transferTimeout)
	defer cancel()
	if !in.account.Reserve(ctx, in.closing, int64(need)) {
		return false
	}
	in.move(need)
	in.account.Trim(int64(need))
	return true
}

func (in *input) mostlyInUse() bool { return in.queue.size()+len(in.rest()) > cap(in.buf)/2 }

// tryGrow moves to a larger buffer, of at least need bytes, if memory is plentiful. Unfinished requests keep the old one.
func (in *input) tryGrow(need int) bool {
	in.crowded = false
	size := min(max(4*cap(in.buf), need), maxPipeline)
	if size <= cap(in.buf) || in.account.Budget.Scarce() || !in.account.Take(inputCost*int64(size)-in.account.Held()) {
		return false
	}
	in.move(size)
	return true
}

// shrink returns to a small buffer if the present one is unused.
func (in *input) shrink() {
	if cap(in.buf) > smallBuffer && len(in.rest()) == 0 && in.queue.length() == 0 {
		in.move(smallBuffer)
		in.crowded = false
		in.account.Release()
	}
}

func (in *input) move(size int) {
	in.buf, in.start = append(make([]byte, 0, size), in.rest()...), 0
	in.parser.Forget()
	in.parsed = wire.Request{}
}

func (in *input) compact() {
	if in.start > 0 {
		in.buf, in.start = append(in.buf[:0], in.rest()...), 0
	}
}
