package h2

import (
	"bufio"
	"encoding/binary"
	"errors"
	"math"
	"net"
	"net/url"
	"time"

	"golang.org/x/net/http2"

	"weensydb/internal/backend/admission"
)

// maxPings is how many PING and SETTINGS frames are read in a second in which no reply is sent. gRPC
// clients send a ping for each part of a reply, to measure the bandwidth.
const maxPings = 32

const (
	errProtocol    = http2.ConnectionError(http2.ErrCodeProtocol)
	errFlowControl = http2.ConnectionError(http2.ErrCodeFlowControl)
)

// A reader is the part of a Conn that only the goroutine of Serve uses.
type reader struct {
	input     *bufio.Reader
	framer    *http2.Framer
	remote    string
	unstarted *Stream // see startHandler
	pings     int
	firstPing time.Time // of those counted in pings

	lastPath string // of a request
	lastURL  url.URL
}

// readFrames returns the error that has ended the input.
func (c *Conn) readFrames() error {
	if _, err := c.input.Discard(len(Preface)); err != nil {
		return err
	}
	for {
		if err := c.readFrame(); err != nil {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.startHandler(http2.FrameData) // which returns the memory of its stream
			return err
		}
	}
}

// startHandler queues a new stream, unless a body follows at once. Its handler then need not wait for that.
func (c *Conn) startHandler(latest http2.FrameType) {
	if c.unstarted == nil || latest == http2.FrameHeaders && c.dataIsBuffered() {
		return
	}
	c.enqueue(c.unstarted)
	c.unstarted = nil
}

// dataIsBuffered reports whether a whole DATA frame can be read without waiting.
func (c *Conn) dataIsBuffered() bool {
	b, _ := c.input.Peek(c.input.Buffered())
	if len(b) < frameHeaderSize || http2.FrameType(b[3]) != http2.FrameData {
		return false
	}
	return len(b) >= frameHeaderSize+int(binary.BigEndian.Uint32(b)>>8)
}

// readFrame reads and handles one frame. It returns only errors that end the connection.
func (c *Conn) readFrame() error {
	h, err := c.framer.ReadFrameHeader()
	if err != nil {
		return err
	}
	cost := c.costOf(h)
	if cost > 0 && !c.config.Meter.Admit(cost) {
		return net.ErrClosed
	}
	f, err := c.framer.ReadFrameForHeader(h)
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.startHandler(h.Type)
	for !c.closed && c.pending() >= maxBatch+controlRoom {
		c.batchTaken.Wait()
	}
	if c.closed {
		err = net.ErrClosed
	}
	kept := int64(0)
	if err == nil {
		kept, err = c.handle(f)
	}
	if kept < cost {
		c.config.Meter.Release(cost-kept, 0)
	}
	if failed, ok := errors.AsType[http2.StreamError](err); ok {
		return c.refuse(h, failed.Code)
	}
	return err
}

// costOf returns the memory that a frame may need until a handler has dealt with it.
func (c *Conn) costOf(h http2.FrameHeader) int64 {
	switch {
	case h.Type == http2.FrameData:
		return int64(h.Length)
	case h.Type == http2.FrameHeaders && h.StreamID > c.lastStream:
		return admission.StreamCost
	}
	return 0
}

// The callers of the methods below hold c.mu.

// handle returns how much of the frame's cost a stream has taken over.
func (c *Conn) handle(frame http2.Frame) (kept int64, err error) {
	switch f := frame.(type) {
	case *http2.MetaHeadersFrame:
		return c.handleHeaders(f)
	case *http2.DataFrame:
		return c.handleData(f)
	case *http2.WindowUpdateFrame:
		return 0, c.handleWindowUpdate(f)
	case *http2.RSTStreamFrame:
		s, err := c.stream(f.StreamID)
		if s != nil {
			s.end(errReset)
		}
		return 0, err
	case *http2.SettingsFrame:
		return 0, c.handleSettings(f)
	case *http2.PingFrame:
		if !f.IsAck() {
			c.acknowledge(http2.FramePing, f.Data[:])
		}
	case *http2.GoAwayFrame:
		c.goAway(http2.ErrCodeNo)
	case *http2.PushPromiseFrame:
		return 0, errProtocol
	}
	return 0, nil
}

// stream returns an open stream, or nil for one that has ended. Frames for that may still be on their way.
func (c *Conn) stream(id uint32) (*Stream, error) {
	if id > c.lastStream || id%2 == 0 {
		return nil, errProtocol
	}
	return c.streams[id], nil
}

// refuse resets the stream of a frame.
func (c *Conn) refuse(h http2.FrameHeader, code http2.ErrCode) error {
	if h.Type == http2.FrameHeaders {
		c.lastStream = max(c.lastStream, h.StreamID)
	}
	s, err := c.stream(h.StreamID)
	if err != nil {
		return err
	}
	if s != nil {
		s.end(errReset)
	}
	c.appendNumber(http2.FrameRSTStream, h.StreamID, uint32(code))
	c.flushSoon()
	return nil
}

func streamError(code http2.ErrCode) error { return http2.StreamError{Code: code} }

func (c *Conn) handleHeaders(f *http2.MetaHeadersFrame) (kept int64, err error) {
	if f.StreamID <= c.lastStream || f.StreamID%2 == 0 {
		return 0, c.handleTrailers(f)
	}
	if c.leaving || len(c.streams) >= c.limit.highest {
		return 0, streamError(http2.ErrCodeRefusedStream)
	}
	s, err := c.newStream(f)
	if err != nil {
		return 0, err
	}
	c.lastStream = f.StreamID
	c.streams[f.StreamID] = s
	c.unstarted = s
	c.limit.opened++
	c.checkLimit()
	return admission.StreamCost, nil
}

func (c *Conn) handleTrailers(f *http2.MetaHeadersFrame) error {
	s, err := c.stream(f.StreamID)
	switch {
	case s == nil:
		return err
	case !f.StreamEnded() || len(f.PseudoFields()) > 0:
		return streamError(http2.ErrCodeProtocol)
	}
	return s.receive(nil, 0, true)
}

func (c *Conn) handleData(f *http2.DataFrame) (kept int64, err error) {
	s, err := c.stream(f.StreamID)
	if err != nil {
		return 0, err
	}
	size := int(f.Length) // with the padding
	if !c.receiving.take(size) {
		return 0, errFlowControl
	}
	if s != nil {
		err = s.receive(f.Data(), size, f.StreamEnded())
	}
	if s != nil && err == nil {
		kept = int64(len(f.Data()))
	}
	c.reopen(&c.receiving, 0, size-int(kept))
	return kept, err
}

func (c *Conn) handleWindowUpdate(f *http2.WindowUpdateFrame) error {
	if f.StreamID == 0 {
		c.sendWindow += int64(f.Increment)
		if c.sendWindow > math.MaxInt32 {
			return errFlowControl
		}
		c.wakeWriters()
		return nil
	}
	s, err := c.stream(f.StreamID)
	if s != nil && !s.widen(int64(f.Increment)) {
		return streamError(http2.ErrCodeFlowControl)
	}
	return err
}

func (c *Conn) handleSettings(f *http2.SettingsFrame) error {
	if f.IsAck() {
		if !c.limit.acknowledge(time.Now()) {
			return errProtocol
		}
		c.checkLimit()
		return nil
	}
	window := c.firstSendWindow
	err := f.ForeachSetting(func(s http2.Setting) error {
		switch s.ID {
		case http2.SettingInitialWindowSize:
			window = int64(s.Val)
		case http2.SettingHeaderTableSize:
			c.encoder.SetMaxDynamicTableSize(s.Val)
		}
		return s.Valid()
	})
	if err != nil {
		return err
	}
	for _, s := range c.streams {
		if !s.widen(window - c.firstSendWindow) {
			return errFlowControl
		}
	}
	c.firstSendWindow = window
	c.acknowledge(http2.FrameSettings, nil)
	return nil
}

// acknowledge answers a PING or SETTINGS frame, and pauses the input if there have been too many.
func (c *Conn) acknowledge(kind http2.FrameType, payload []byte) {
	c.appendFrame(kind, http2.FlagPingAck, 0, payload) // both kinds have the same flag
	c.flushSoon()
	if c.replied {
		c.replied, c.pings = false, 0
	}
	c.pings++
	switch c.pings {
	case 1:
		c.firstPing = time.Now()
	case maxPings:
		c.pings = 0
		c.mu.Unlock()
		time.Sleep(time.Until(c.firstPing.Add(time.Second)))
		c.mu.Lock()
	}
}

// A window is the flow control for the input of a stream or of the connection. Sizes are in bytes.
type window struct {
	open     int // what the client may still send
	consumed int // what it has not been told of yet
}

// take reports whether the client was allowed to send n bytes.
func (w *window) take(n int) bool {
	if n > w.open {
		return false
	}
	w.open -= n
	return true
}

// windowStep is the usual increment of a WINDOW_UPDATE frame.
const windowStep = streamWindow / 4

// reopen notes that n bytes of input were consumed. It tells the client if they add up, or if that runs short.
func (c *Conn) reopen(w *window, stream uint32, n int) {
	w.consumed += n
	if w.consumed < windowStep && w.consumed <= w.open {
		return
	}
	c.appendNumber(http2.FrameWindowUpdate, stream, uint32(w.consumed))
	c.flushSoon()
	w.open += w.consumed
	w.consumed = 0
}
