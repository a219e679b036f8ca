package h2

import (
	"bytes"
	"encoding/binary"
	"runtime"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/http/httpguts"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

const (
	frameHeaderSize = 9

	// maxBatch is how many bytes of replies can wait while an earlier batch is written.
	maxBatch = 32 << 10

	// controlRoom is the further room for other frames. Input is not read while that is full, because
	// almost any frame can need an answer.
	controlRoom = 4 << 10
)

// An output is the part of a Conn that collects frames, and writes them in batches. The Conn's mutex guards it,
// and the callers of all methods in this file hold that.
type output struct {
	batch    *[]byte // nil while no frame waits
	flushing bool

	sendWindow      int64 // of the connection, in bytes
	firstSendWindow int64 // of a new stream
	chargedWriters  int   // see maxChargedWriters

	encoder *hpack.Encoder
	block   *bytes.Buffer // the output of encoder

	roomFreed, windowOpened sync.Cond // for handlers; see wakeWriters
	batchTaken              sync.Cond // for the reader
}

var batches = sync.Pool{New: func() any { return new(make([]byte, 0, maxBatch+2*controlRoom)) }}

func (c *Conn) pending() int {
	if c.batch == nil {
		return 0
	}
	return len(*c.batch)
}

// wakeWriters wakes one handler for each obstacle that is gone. That one wakes the next, so that a
// batch does not wake a thousand handlers to admit a few.
func (c *Conn) wakeWriters() {
	if c.pending() < maxBatch {
		c.roomFreed.Signal()
	}
	if c.sendWindow > 0 {
		c.windowOpened.Signal()
	}
}

func (c *Conn) appendFrame(kind http2.FrameType, flags http2.Flags, stream uint32, payload []byte) {
	if c.batch == nil {
		c.batch = batches.Get().(*[]byte)
	}
	b := binary.BigEndian.AppendUint32(*c.batch, uint32(len(payload))<<8|uint32(kind))
	b = append(b, byte(flags))
	b = binary.BigEndian.AppendUint32(b, stream)
	*c.batch = append(b, payload...)
}

// appendNumber appends a frame that consists of one number.
func (c *Conn) appendNumber(kind http2.FrameType, stream, n uint32) {
	c.appendFrame(kind, 0, stream, binary.BigEndian.AppendUint32(nil, n))
}

func (c *Conn) appendSettings(settings ...http2.Setting) {
	var payload []byte
	for _, s := range settings {
		payload = binary.BigEndian.AppendUint16(payload, uint16(s.ID))
		payload = binary.BigEndian.AppendUint32(payload, s.Val)
	}
	c.appendFrame(http2.FrameSettings, 0, 0, payload)
}

func (c *Conn) encodeField(name, value string) {
	c.encoder.WriteField(hpack.HeaderField{Name: name, Value: value})
}

// encodeFields encodes an entry of an http.Header, except what HTTP/2 does not allow.
func (c *Conn) encodeFields(key string, values []string) {
	if len(values) == 0 {
		return
	}
	name := lowerName(key)
	if onlyHTTP1(name) || !httpguts.ValidHeaderFieldName(name) {
		return
	}
	for _, value := range values {
		if httpguts.ValidHeaderFieldValue(value) {
			c.encodeField(name, value)
		}
	}
}

// lowerName is strings.ToLower, without an allocation for the fields of a gRPC reply.
func lowerName(key string) string {
	switch key {
	case "Content-Type":
		return "content-type"
	case "Grpc-Status":
		return "grpc-status"
	}
	return strings.ToLower(key)
}

// appendBlock appends the encoded fields as a HEADERS frame, with CONTINUATION frames if necessary.
func (c *Conn) appendBlock(stream uint32, flags http2.Flags) {
	kind := http2.FrameHeaders
	for c.block.Len() > maxFrameSize {
		c.appendFrame(kind, flags, stream, c.block.Next(maxFrameSize))
		kind, flags = http2.FrameContinuation, 0
	}
	c.appendFrame(kind, flags|http2.FlagHeadersEndHeaders, stream, c.block.Bytes())
	c.block.Reset()
}

// flush writes until no output is left, unless another goroutine is doing that. It releases the mutex meanwhile.
func (c *Conn) flush() {
	if c.flushing {
		return
	}
	c.flushing = true
	for !c.closed {
		if len(c.streams) > 0 && c.pending() < maxBatch {
			c.yield() // other handlers may add to the batch, which saves system calls
		}
		c.served = 0
		now := time.Now()
		if limit, due := c.limit.next(now, len(c.streams)); due {
			c.appendSettings(http2.Setting{ID: http2.SettingMaxConcurrentStreams, Val: uint32(limit)})
		}
		if c.batch == nil {
			break
		}
		if err := c.writeBatch(now); err != nil {
			c.closeLocked()
		}
		if c.batch == nil && !c.limit.isStale(len(c.streams)) {
			break
		}
	}
	c.flushing = false
	if c.leaving && len(c.streams) == 0 && !c.lingering {
		c.lingering = true
		c.socket.SetReadDeadline(time.Now().Add(lingerTimeout))
	}
}

// yield lets other goroutines run.
func (c *Conn) yield() {
	c.mu.Unlock()
	defer c.mu.Lock()
	runtime.Gosched()
}

func (c *Conn) writeBatch(now time.Time) error {
	batch := c.batch
	c.batch = nil
	c.wakeWriters()
	c.batchTaken.Signal()
	c.mu.Unlock()
	defer c.mu.Lock()
	c.socket.SetWriteDeadline(now.Add(c.config.WriteTimeout))
	_, err := c.socket.Write(*batch)
	*batch = (*batch)[:0]
	batches.Put(batch)
	return err
}

// checkLimit has the client told soon if its limit on streams has changed.
func (c *Conn) checkLimit() {
	if c.limit.isStale(len(c.streams)) {
		c.flushSoon()
	}
}
