package h2

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"weensydb/internal/backend/admission"
)

const (
	timeout     = 10 * time.Second // for reading and writing, in virtual time
	idleTimeout = time.Hour
)

// A server serves one connection.
type server struct {
	meter     *admission.Meter
	allowance *admission.Budget
	timeouts  atomic.Int32
	leave     context.CancelFunc
	ended     chan struct{}
}

// serve serves socket in a synctest bubble until the test ends.
func serve(t testing.TB, socket net.Conn, handler http.HandlerFunc) *server {
	return serveWithTimeout(t, socket, handler, timeout)
}

func serveWithTimeout(t testing.TB, socket net.Conn, handler http.HandlerFunc, timeout time.Duration) *server {
	s := &server{allowance: admission.NewBudget(1 << 30), ended: make(chan struct{})}
	s.meter = admission.NewMeter(s.allowance, new(admission.Place), func() { socket.Close() })
	ctx, leave := context.WithCancel(context.Background())
	s.leave = leave
	go func() {
		defer close(s.ended)
		Serve(ctx, socket, Config{
			Handler: handler, Meter: s.meter, Logger: slog.New(slog.DiscardHandler), MaxHeaderBytes: 16 << 10,
			ReadTimeout: timeout, WriteTimeout: timeout, IdleTimeout: idleTimeout,
			OnTimeout: func(bool) { s.timeouts.Add(1) },
		})
	}()
	t.Cleanup(func() {
		socket.Close()
		s.meter.Close()
		<-s.ended
	})
	return s
}

// A client writes frames to a server in the same bubble, and describes those that it receives.
type client struct {
	*server
	*http2.Framer
	t       *testing.T
	socket  net.Conn
	block   bytes.Buffer
	encoder *hpack.Encoder

	mu       sync.Mutex
	received []string
}

// connect returns a client that has not read anything. Its streams have a window of this size.
func connect(t *testing.T, window uint32, handler http.HandlerFunc) *client {
	near, far := net.Pipe()
	c := &client{server: serve(t, far, handler), Framer: http2.NewFramer(near, near), t: t, socket: near}
	c.AllowIllegalWrites = true
	c.ReadMetaHeaders = hpack.NewDecoder(tableSize, nil)
	c.encoder = hpack.NewEncoder(&c.block)
	io.WriteString(near, Preface)
	c.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: window})
	return c
}

// converse runs a test with a client whose handshake is complete, and checks that its streams leave no memory charged.
func converse(t *testing.T, window uint32, handler http.HandlerFunc, test func(c *client)) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, window, handler)
		go c.read()
		c.WriteSettingsAck()
		c.take()
		test(c)
		c.socket.Close()
		time.Sleep(2 * timeout)
		c.wantLoad(0)
	})
}

func (c *client) read() {
	for {
		f, err := c.ReadFrame()
		line := "closed"
		if err == nil {
			line = describe(f)
		}
		c.mu.Lock()
		c.received = append(c.received, line)
		c.mu.Unlock()
		if err != nil {
			return
		}
	}
}

func describe(frame http2.Frame) string {
	h := frame.Header()
	line := fmt.Sprint(h.Type, " ", h.StreamID)
	switch f := frame.(type) {
	case *http2.MetaHeadersFrame:
		line += " " + f.PseudoValue("status")
	case *http2.DataFrame:
		line += fmt.Sprint(" ", len(f.Data()))
	case *http2.RSTStreamFrame:
		line += " " + f.ErrCode.String()
	case *http2.GoAwayFrame:
		line = fmt.Sprint("GOAWAY ", f.LastStreamID, " ", f.ErrCode)
	case *http2.WindowUpdateFrame:
		line += fmt.Sprint(" ", f.Increment)
	case *http2.SettingsFrame:
		if limit, ok := f.Value(http2.SettingMaxConcurrentStreams); ok {
			line = fmt.Sprint("LIMIT ", limit)
		}
	}
	if h.Type <= http2.FrameHeaders && h.Flags.Has(http2.FlagDataEndStream) {
		line += " END"
	}
	return strings.Join(strings.Fields(line), " ")
}

// take returns the frames since its last call, once the server has nothing more to do.
func (c *client) take() string {
	synctest.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	frames := strings.Join(c.received, ", ")
	c.received = nil
	return frames
}

func (c *client) want(frames string) {
	c.t.Helper()
	if got := c.take(); got != frames {
		c.t.Fatalf("got %.500q, want %q", got, frames)
	}
}

// wantLoad checks the load of the Meter, which is charged to the allowance only in steps.
func (c *client) wantLoad(want int64) {
	c.t.Helper()
	synctest.Wait()
	if got := c.meter.Load(); got != want {
		c.t.Fatalf("the load is %d bytes, want %d", got, want)
	}
}

// open sends a POST request for the path "/". fields alternates names and values.
func (c *client) open(stream uint32, last bool, fields ...string) {
	c.sendFields(stream, last, append([]string{":method", "POST", ":scheme", "http", ":path", "/"}, fields...)...)
}

func (c *client) sendFields(stream uint32, last bool, fields ...string) {
	c.block.Reset()
	for i := 0; i < len(fields); i += 2 {
		c.encoder.WriteField(hpack.HeaderField{Name: fields[i], Value: fields[i+1]})
	}
	c.WriteHeaders(http2.HeadersFrameParam{StreamID: stream, BlockFragment: c.block.Bytes(), EndStream: last, EndHeaders: true})
}

func awaitEnd(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

func echo(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		w.WriteHeader(http.StatusBadRequest)
	}
	w.Write(body)
}

func replyWith(size int) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { w.Write(make([]byte, size)) }
}
