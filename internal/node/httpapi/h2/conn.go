package h2

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"weensydb/internal/backend/admission"
)

// Preface is what a client sends first.
const Preface = http2.ClientPreface

// The initial settings of the protocol. The server keeps those for frames and for the header table.
const (
	defaultWindow = 1<<16 - 1
	maxFrameSize  = 16 << 10
	tableSize     = 4 << 10
)

// How many bytes a client may send before handlers read them.
const (
	streamWindow = 128 << 10
	connWindow   = 8 << 20
)

// lingerTimeout is how long the client has to close a connection that has ended. If the server closed it
// with unread input, the reset could destroy the last replies.
const lingerTimeout = time.Second

// Config configures a Conn. All fields are required.
type Config struct {
	Handler        http.Handler
	Meter          *admission.Meter
	Logger         *slog.Logger
	MaxHeaderBytes uint32

	// Unless a handler sets deadlines, the body must arrive within ReadTimeout, and the reply must be sent within
	// WriteTimeout of its first wait for the client. WriteTimeout also limits each write to the socket.
	ReadTimeout, WriteTimeout time.Duration

	// IdleTimeout ends a connection without streams.
	IdleTimeout time.Duration

	// OnTimeout is called when a stream has missed a deadline, or the connection was idle. It must not block.
	OnTimeout func(idle bool)
}

// A Conn is the server's end of a connection.
type Conn struct {
	config Config
	socket net.Conn
	ctx    context.Context // has the values for requests, and never ends

	reader

	mu         sync.Mutex
	streams    map[uint32]*Stream // those that the client counts as open
	lastStream uint32             // the highest ID that the client has used
	limit      streamLimit
	receiving  window
	leaving    bool // GOAWAY was sent
	lingering  bool // all streams have ended since, and their output is written
	closed     bool
	idleSince  time.Time // when the last stream ended
	idleTimer  *time.Timer
	replied    bool // a frame of a reply was sent since the last ping

	workers
	output
}

// Serve serves a connection whose input begins with Preface, until it fails or ends. When ctx ends, the client
// gets GOAWAY, and its open streams can finish. Requests have the values of ctx. Serve closes the socket, whose
// Close method must not block, and does not wait for handlers.
func Serve(ctx context.Context, socket net.Conn, config Config) {
	c := newConn(ctx, socket, config)
	c.greet()
	defer c.close()
	stop := context.AfterFunc(ctx, c.leave)
	defer stop()
	err := c.readFrames()
	if errors.Is(err, http2.ErrFrameTooLarge) {
		err = http2.ConnectionError(http2.ErrCodeFrameSize)
	}
	if code, ok := errors.AsType[http2.ConnectionError](err); ok {
		config.Logger.Debug("HTTP/2 protocol error", "remote", c.remote, "error", err)
		c.reject(http2.ErrCode(code))
		io.Copy(io.Discard, c.input)
	}
}

func newConn(ctx context.Context, socket net.Conn, config Config) *Conn {
	c := &Conn{config: config, socket: socket, ctx: context.WithoutCancel(ctx), streams: map[uint32]*Stream{}}
	c.remote = socket.RemoteAddr().String()
	c.input = bufio.NewReaderSize(socket, maxFrameSize)
	c.framer = http2.NewFramer(io.Discard, c.input)
	c.framer.SetReuseFrames()
	c.framer.SetMaxReadFrameSize(maxFrameSize)
	c.framer.ReadMetaHeaders = hpack.NewDecoder(tableSize, nil)
	c.framer.MaxHeaderListSize = config.MaxHeaderBytes
	c.receiving = window{open: connWindow}
	c.sendWindow, c.firstSendWindow = defaultWindow, defaultWindow
	c.block = new(bytes.Buffer)
	c.encoder = hpack.NewEncoder(c.block)
	c.roomFreed.L, c.windowOpened.L, c.batchTaken.L = &c.mu, &c.mu, &c.mu
	return c
}

// greet sends the server's settings, and starts the idle timer.
func (c *Conn) greet() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.idleSince = time.Now()
	c.idleTimer = time.AfterFunc(c.config.IdleTimeout, c.checkIdle)
	c.limit = newStreamLimit(c.idleSince)
	c.appendSettings(
		http2.Setting{ID: http2.SettingMaxConcurrentStreams, Val: maxStreams},
		http2.Setting{ID: http2.SettingInitialWindowSize, Val: streamWindow},
		http2.Setting{ID: http2.SettingMaxHeaderListSize, Val: c.config.MaxHeaderBytes},
	)
	c.appendNumber(http2.FrameWindowUpdate, 0, connWindow-defaultWindow)
	c.flushSoon()
}

func (c *Conn) checkIdle() {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch left := c.config.IdleTimeout - time.Since(c.idleSince); {
	case c.closed || c.leaving:
	case len(c.streams) > 0:
		c.idleTimer.Reset(c.config.IdleTimeout)
	case left > 0:
		c.idleTimer.Reset(left)
	default:
		c.config.OnTimeout(true)
		c.goAway(http2.ErrCodeNo)
	}
}

func (c *Conn) leave() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.goAway(http2.ErrCodeNo)
}

// reject ends a connection whose client has violated the protocol.
func (c *Conn) reject(code http2.ErrCode) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.endStreams()
	c.goAway(code)
}

// goAway tells the client that no further stream will be served. The caller holds c.mu.
func (c *Conn) goAway(code http2.ErrCode) {
	if c.leaving {
		return
	}
	c.leaving = true
	payload := binary.BigEndian.AppendUint32(nil, c.lastStream)
	payload = binary.BigEndian.AppendUint32(payload, uint32(code))
	c.appendFrame(http2.FrameGoAway, 0, 0, payload)
	c.flushSoon()
}

// close ends the connection at once. It may be called repeatedly.
func (c *Conn) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closeLocked()
}

func (c *Conn) closeLocked() {
	c.closed = true
	c.idleTimer.Stop()
	c.endStreams()
	c.batchTaken.Broadcast()
	c.socket.Close()
}

func (c *Conn) endStreams() {
	for _, s := range c.streams {
		s.end(errClosed)
	}
}
