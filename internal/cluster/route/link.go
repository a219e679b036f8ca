package route

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/sys/netconn"
)

// A frame is a header of 4 bytes, big-endian, and up to frameSize bytes. The low 24 bits of the header
// are that length, and the others say what the bytes are. Frames of other messages may come between
// the parts of a large one.
const (
	wholeFrame = iota << 24
	partFrame
	lastPartFrame

	frameHeader = 4
	lengthMask  = 1<<24 - 1
)

// batchSize is about how many bytes of small messages are written at once. An urgent one waits for them, and
// on a slow network must still arrive within the lease.
const batchSize = 16 << 10

// lingerTime is how long a link may take to send its last messages.
const lingerTime = 5 * time.Second

// A link is a Link over a connection. Its owner runs write and read.
type link struct {
	conn    net.Conn
	in      *bufio.Reader
	wakeup  chan struct{} // holds one token
	backlog atomic.Int64  // the bytes in small and large

	mu      sync.Mutex // guards the rest
	urgent  []byte     // frames
	small   [][]byte   // frames, in batches of about batchSize
	spare   []byte     // an empty batch
	large   []largeMessage
	closing bool
	last    []byte // the frame to send when closing, after all others
}

type largeMessage struct{ head, body []byte }

func newLink(conn net.Conn) *link {
	return &link{conn: conn, in: bufio.NewReaderSize(conn, frameHeader+frameSize), wakeup: make(chan struct{}, 1)}
}

func appendFrame(dst []byte, what int, head, body []byte) []byte {
	return append(append(binary.BigEndian.AppendUint32(dst, uint32(what|(len(head)+len(body)))), head...), body...)
}

// Send implements Link.
func (l *link) Send(head, body []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	size := len(head) + len(body)
	switch n := len(l.small); {
	case l.closing:
		return
	case len(body) > frameSize:
		l.large = append(l.large, largeMessage{append([]byte(nil), head...), body})
	case size > frameSize:
		l.large = append(l.large, largeMessage{nil, append(append([]byte(nil), head...), body...)})
	case n > 0 && len(l.small[n-1]) < batchSize:
		l.small[n-1] = appendFrame(l.small[n-1], wholeFrame, head, body)
		size += frameHeader
	default:
		l.small, l.spare = append(l.small, appendFrame(l.spare, wholeFrame, head, body)), nil
		size += frameHeader
	}
	l.backlog.Add(int64(size))
	chans.Signal(l.wakeup)
}

// Urgent implements Link.
func (l *link) Urgent(message []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.closing {
		l.urgent = appendFrame(l.urgent, wholeFrame, message, nil)
		chans.Signal(l.wakeup)
	}
}

// Backlog implements Link.
func (l *link) Backlog() int { return int(l.backlog.Load()) }

// Close implements Link.
func (l *link) Close(last []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closing {
		return
	}
	if l.closing = true; last == nil {
		l.conn.SetDeadline(time.Unix(1, 0))
	} else {
		l.last = appendFrame(nil, wholeFrame, last, nil)
		l.conn.SetDeadline(time.Now().Add(lingerTime))
	}
	chans.Signal(l.wakeup)
}

// write sends until the link is closed. After a last message the other end closes first, because a
// reset could discard that message.
func (l *link) write() {
	var batch []byte
	for done := false; !done; {
		if batch, done = l.next(batch); len(batch) == 0 && !done {
			<-l.wakeup
		} else if _, err := l.conn.Write(batch); err != nil {
			l.Close(nil)
			return
		}
	}
}

// next returns the next frames to write: the urgent ones, a batch of small ones, and a part of a
// large message. It reuses the previous result.
func (l *link) next(previous []byte) (batch []byte, done bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	batch = previous[:0]
	switch {
	case l.closing && l.last == nil:
		return batch, true
	case len(l.urgent) > 0:
		batch, l.urgent = append(batch, l.urgent...), l.urgent[:0]
		return batch, false
	case len(l.small) > 0:
		batch, l.spare = l.small[0], batch
		l.small = l.small[:copy(l.small, l.small[1:])]
		l.backlog.Add(-int64(len(batch)))
	case len(l.large) == 0:
		return append(batch, l.last...), l.closing
	}
	if len(l.large) > 0 {
		m := &l.large[0]
		head := m.head[:min(len(m.head), frameSize)]
		body := m.body[:min(len(m.body), frameSize-len(head))]
		what := partFrame
		if m.head, m.body = m.head[len(head):], m.body[len(body):]; len(m.body) == 0 {
			what, l.large[0], l.large = lastPartFrame, largeMessage{}, l.large[1:]
		}
		batch = appendFrame(batch, what, head, body)
		l.backlog.Add(-int64(len(head) + len(body)))
	}
	return batch, false
}

var errFrame = errors.New("invalid or oversized frame")

// readFrame returns the next frame, which is valid until the next call.
func (l *link) readFrame() (what int, payload []byte, err error) {
	b, err := l.in.Peek(frameHeader)
	if err != nil {
		return 0, nil, err
	}
	header := int(binary.BigEndian.Uint32(b))
	what, n := header&^lengthMask, header&lengthMask
	if n == 0 || n > frameSize || uint(what) > lastPartFrame {
		return 0, nil, errFrame
	}
	if b, err = l.in.Peek(frameHeader + n); err != nil {
		return 0, nil, err
	}
	l.in.Discard(len(b))
	return what, b[frameHeader:], nil
}

// read passes each message to receive, and nil for each part that does not complete one. A message of
// more than limit bytes is an error.
func (l *link) read(limit int, receive func(message []byte)) error {
	var large []byte
	var previous int // the size of the last large message, which predicts that of a restore's next one
	for {
		what, payload, err := l.readFrame()
		switch {
		case err != nil:
			return err
		case what == wholeFrame:
			receive(payload)
		case len(large)+len(payload) > limit:
			return errFrame
		case what == partFrame:
			if len(large)+len(payload) > cap(large) { // append would grow it in many small steps
				size := max(2*len(large), 2*frameSize)
				if len(large) > 0 {
					size = max(size, min(previous+frameSize, 8*len(large)))
				}
				large = append(make([]byte, 0, size), large...)
			}
			large = append(large, payload...)
			receive(nil)
		default:
			receive(append(large, payload...))
			large, previous = nil, len(large)+len(payload)
		}
	}
}

// serve writes and reads until either end closes, and then closes the connection.
func (l *link) serve(limit int, receive func(message []byte)) error {
	var writer sync.WaitGroup
	writer.Go(l.write)
	err := l.read(limit, receive)
	l.Close(nil)
	netconn.Raw(l.conn).Close()
	if writer.Wait(); errors.Is(err, io.EOF) {
		return nil
	}
	return err
}
