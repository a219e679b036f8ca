package httpapi

import (
	"bufio"
	"encoding/binary"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/backend/admission"
)

// From RFC 9113, sections 3.4, 4.1 and 6.
const (
	preface         = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
	frameHeaderSize = 9

	dataFrame, headersFrame, resetFrame   = 0x0, 0x1, 0x3
	settingsFrame, pingFrame, windowFrame = 0x4, 0x6, 0x8
	endStreamFlag                         = 0x1
)

// maxUnanswered is how many frames are read during one blocked write. net/http queues an answer for
// each, such as the acknowledgment of a ping, and alone would allow 10,000 on every connection.
const maxUnanswered = 256

// maxPings is how many PING and SETTINGS frames are read in a second in which no reply is sent. gRPC
// clients send a ping for each part of a reply, to measure the bandwidth.
const maxPings = 32

type frameHeader struct {
	length      int
	kind, flags byte
	stream      uint32
}

func parseFrameHeader(b []byte) frameHeader {
	return frameHeader{int(binary.BigEndian.Uint32(b) >> 8), b[3], b[4], binary.BigEndian.Uint32(b[5:]) &^ (1 << 31)}
}

// frames follows the frame headers of an HTTP/2 connection, to charge its streams and unread input
// to a Meter. Handlers cannot do that: net/http answers some streams itself, and sends the end of a
// reply after the handler has returned.
type frames struct {
	meter *admission.Meter

	// These belong to Read.
	input      *bufio.Reader
	unread     int // bytes of the current frame
	lastStream uint32
	firstPing  time.Time // of those counted in pings

	injected string // input that precedes the next frame

	pings   atomic.Int32
	leaving atomic.Bool // Read was interrupted for sayGoAway

	// These belong to the writer.
	header    []byte // of the next frame, as far as it has been written
	unwritten int    // bytes of the current frame
	announced bool   // the first WINDOW_UPDATE of the connection has been sent

	mu         sync.Mutex
	written    sync.Cond
	open       map[uint32]struct{} // streams
	writing    bool
	unanswered int
}

func newFrames(input *bufio.Reader, m *admission.Meter) *frames {
	f := &frames{meter: m, input: input, unread: len(preface), open: map[uint32]struct{}{}}
	f.written.L = &f.mu
	return f
}

// Read returns bytes of one frame, once that has been admitted.
func (f *frames) Read(p []byte) (int, error) {
	if f.injected != "" {
		n := copy(p, f.injected)
		f.injected = f.injected[n:]
		return n, nil
	}
	if f.unread == 0 {
		b, err := f.input.Peek(frameHeaderSize)
		if err != nil {
			return 0, err
		}
		h := parseFrameHeader(b)
		if !f.admit(h) {
			return 0, net.ErrClosed
		}
		f.unread = frameHeaderSize + h.length
	}
	n, err := f.input.Read(p[:min(len(p), f.unread)])
	f.unread -= n
	return n, err
}

// sayGoAway makes Read return a GOAWAY frame, if the connection is leaving and between two frames.
// net/http answers that with its own, and closes the connection when its streams have ended.
func (f *frames) sayGoAway() bool {
	if f.unread == 0 && f.leaving.Swap(false) {
		f.injected = "\x00\x00\x08\x07" + strings.Repeat("\x00", 13)
	}
	return f.injected != ""
}

func (f *frames) admit(h frameHeader) bool {
	if h.kind == pingFrame || h.kind == settingsFrame {
		if n := f.pings.Add(1); n == 1 {
			f.firstPing = time.Now()
		} else if n >= maxPings {
			time.Sleep(time.Until(f.firstPing.Add(time.Second)))
			f.pings.Store(0)
		}
	}
	opens := h.kind == headersFrame && h.stream > f.lastStream
	f.mu.Lock()
	for f.writing && f.unanswered >= maxUnanswered {
		f.written.Wait()
	}
	if f.unanswered++; opens {
		f.lastStream, f.open[h.stream] = h.stream, struct{}{}
	}
	f.mu.Unlock()
	switch {
	case opens:
		return f.meter.Admit(admission.StreamCost)
	case h.kind == dataFrame && h.length <= maxFrameSize: // net/http refuses a larger one
		return f.meter.Admit(int64(h.length))
	case h.kind == resetFrame:
		f.meter.Release(f.close(h.stream), 0)
	}
	return true
}

// close returns the memory that the end of a stream frees.
func (f *frames) close(stream uint32) int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, ok := f.open[stream]; !ok {
		return 0
	}
	delete(f.open, stream)
	return admission.StreamCost
}

// beginWrite is called with the bytes of each write, and endWrite after it.
func (f *frames) beginWrite(p []byte) {
	var freed, sent int64
	for len(p) > 0 {
		skipped := min(f.unwritten, len(p))
		f.unwritten, p = f.unwritten-skipped, p[skipped:]
		size := frameHeaderSize
		if len(f.header) >= frameHeaderSize { // the increment of a WINDOW_UPDATE is missing
			size += 4
		}
		taken := min(size-len(f.header), len(p))
		if f.header, p = append(f.header, p[:taken]...), p[taken:]; len(f.header) < size {
			break
		}
		h := parseFrameHeader(f.header)
		if h.kind == dataFrame || h.kind == headersFrame {
			f.pings.Store(0)
		}
		switch {
		case h.kind == windowFrame && size == frameHeaderSize:
			continue
		case h.kind == windowFrame && h.stream == 0 && f.announced: // input has been read or discarded
			freed += int64(binary.BigEndian.Uint32(f.header[frameHeaderSize:]))
		case h.kind == windowFrame:
			f.announced = true
		case h.kind == resetFrame, (h.kind == dataFrame || h.kind == headersFrame) && h.flags&endStreamFlag != 0:
			freed += f.close(h.stream)
		case h.kind == dataFrame:
			sent += int64(h.length)
		}
		f.unwritten, f.header = frameHeaderSize+h.length-size, f.header[:0]
	}
	if freed+sent > 0 {
		f.meter.Release(freed, sent)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.writing, f.unanswered = true, 0
}

func (f *frames) endWrite() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.writing = false
	f.written.Signal()
}
