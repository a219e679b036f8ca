package h2

import (
	"bytes"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"weensydb/internal/testutil"
)

func TestViolations(t *testing.T) {
	t.Parallel()
	const (
		malformed = "RST_STREAM 1 PROTOCOL_ERROR"
		fatal     = "GOAWAY 0 PROTOCOL_ERROR"
	)
	withFields := func(fields ...string) func(*client) { return func(c *client) { c.open(1, true, fields...) } }
	for name, test := range map[string]struct {
		send func(*client)
		want string
	}{
		"upper case":       {withFields("A", "b"), malformed},
		"field of HTTP/1":  {withFields("connection", "close"), malformed},
		"te":               {withFields("te", "gzip"), malformed},
		"host":             {withFields(":authority", "a b"), malformed},
		"negative length":  {withFields("content-length", "-1"), malformed},
		"two lengths":      {withFields("content-length", "0", "content-length", "0"), malformed},
		"missing body":     {withFields("content-length", "1"), malformed},
		"no path":          {func(c *client) { c.sendFields(1, true, ":method", "GET", ":scheme", "http") }, malformed},
		"no method":        {func(c *client) { c.sendFields(1, true, ":path", "/", ":scheme", "http") }, malformed},
		"even stream":      {func(c *client) { c.open(2, true) }, fatal},
		"data before open": {func(c *client) { c.WriteData(1, true, nil) }, fatal},
		"early reset":      {func(c *client) { c.WriteRSTStream(1, 0) }, fatal},
		"needless ack":     {func(c *client) { c.WriteSettingsAck() }, fatal},
		"wrong setting":    {func(c *client) { c.WriteSettings(http2.Setting{ID: http2.SettingMaxFrameSize}) }, fatal},
		"large frame":      {func(c *client) { c.WriteData(1, true, make([]byte, maxFrameSize+1)) }, "GOAWAY 0 FRAME_SIZE_ERROR"},
		"huge window":      {func(c *client) { c.WriteWindowUpdate(0, math.MaxInt32) }, "GOAWAY 0 FLOW_CONTROL_ERROR"},
		"large header": {
			withFields(strings.Split(strings.Repeat("a,b,", 500)+"a,b", ",")...),
			"HEADERS 1 431, DATA 1 32, DATA 1 0 END",
		},
		"long body": {func(c *client) {
			c.open(1, false, "content-length", "1")
			c.WriteData(1, false, []byte("ab"))
		}, malformed},
		"data after the end": {func(c *client) {
			c.open(1, true)
			c.WriteData(1, false, []byte("a"))
		}, "RST_STREAM 1 STREAM_CLOSED"},
		"open trailers": {func(c *client) {
			c.open(1, false)
			c.sendFields(1, false, "a", "b")
		}, malformed},
		"huge window of a stream": {func(c *client) {
			c.open(1, true)
			c.WriteWindowUpdate(1, math.MaxInt32)
		}, "RST_STREAM 1 FLOW_CONTROL_ERROR"},
		"beyond the window": {func(c *client) {
			c.open(1, false)
			for range streamWindow/maxFrameSize + 1 {
				c.WriteData(1, false, make([]byte, maxFrameSize))
			}
		}, "WINDOW_UPDATE 0 147456, RST_STREAM 1 FLOW_CONTROL_ERROR"},
	} {
		t.Run(name, func(t *testing.T) {
			converse(t, defaultWindow, awaitEnd, func(c *client) {
				test.send(c)
				c.want(test.want)
				time.Sleep(2 * lingerTimeout)
				if closed := c.take() == "closed"; closed != strings.HasPrefix(test.want, "GOAWAY") {
					c.t.Errorf("the connection is closed: %v", closed)
				}
			})
		})
	}
}

func TestRepliesFollowTheWindows(t *testing.T) {
	t.Parallel()
	converse(t, 10, replyWith(defaultWindow+5), func(c *client) {
		c.open(1, true)
		c.want("HEADERS 1 200, DATA 1 10")
		c.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: 0})
		c.want("SETTINGS 0")
		c.WriteWindowUpdate(1, 13) // the window was negative
		c.want("DATA 1 3")
		c.WriteWindowUpdate(1, 1<<20)
		if got := c.take(); strings.Contains(got, "END") {
			c.t.Fatalf("the window of the connection was exceeded: %s", got)
		}
		c.WriteWindowUpdate(0, 5)
		c.want("DATA 1 5, DATA 1 0 END")
	})
}

func TestEarlyReplyEndsTheUpload(t *testing.T) {
	t.Parallel()
	converse(t, defaultWindow, replyWith(0), func(c *client) {
		c.open(1, false)
		c.want("HEADERS 1 200 END, RST_STREAM 1 NO_ERROR")
		c.WriteData(1, false, make([]byte, maxFrameSize))
		c.WriteData(1, true, make([]byte, maxFrameSize))
		c.want("WINDOW_UPDATE 0 32768")
	})
}

func TestContinueAndRequestTrailers(t *testing.T) {
	t.Parallel()
	converse(t, defaultWindow, echo, func(c *client) {
		c.open(1, false, "expect", "100-continue")
		c.want("HEADERS 1 100")
		c.WriteDataPadded(1, false, []byte("abc"), make([]byte, 9))
		c.sendFields(1, true, "a", "b")
		c.want("HEADERS 1 200, DATA 1 3, DATA 1 0 END")
	})
}

func TestPanicResetsOnlyItsStream(t *testing.T) {
	t.Parallel()
	converse(t, defaultWindow, func(http.ResponseWriter, *http.Request) { panic("fault") }, func(c *client) {
		for _, stream := range []uint32{1, 3} {
			c.open(stream, true)
			c.want(fmt.Sprint("RST_STREAM ", stream, " INTERNAL_ERROR"))
		}
	})
}

func TestOpenStreamsFinishAfterGoAway(t *testing.T) {
	t.Parallel()
	converse(t, defaultWindow, echo, func(c *client) {
		c.open(1, false)
		c.want("")
		c.leave()
		c.want("GOAWAY 1 NO_ERROR")
		c.open(3, true)
		time.Sleep(2 * lingerTimeout)
		c.want("RST_STREAM 3 REFUSED_STREAM")
		c.WriteData(1, true, nil)
		time.Sleep(2 * lingerTimeout)
		c.want("HEADERS 1 200 END, closed")
	})
}

// libraryClient returns the client of net/http on one connection.
func libraryClient(t *testing.T, handler http.HandlerFunc) *http.ClientConn {
	l := testutil.Listen(t)
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	transport.HTTP2 = &http.HTTP2Config{MaxReceiveBufferPerConnection: 100 << 10, MaxReceiveBufferPerStream: 70 << 10}
	c, err := transport.NewClientConn(t.Context(), "http", l.Addr().String())
	testutil.Must(t, err)
	t.Cleanup(func() { c.Close() })
	socket, err := l.Accept()
	testutil.Must(t, err)
	serveWithTimeout(t, socket, handler, testutil.Timeout)
	return c
}

func roundTrip(c *http.ClientConn, method, path string, body []byte) (*http.Response, []byte, error) {
	request, _ := http.NewRequest(method, "http://db"+path, bytes.NewReader(body))
	request.Header["X-List"] = []string{"a", "b"}
	response, err := c.RoundTrip(request)
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()
	reply, err := io.ReadAll(response.Body)
	return response, reply, err
}

func TestFields(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("~", 3*maxFrameSize)
	c := libraryClient(t, func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Seen", fmt.Sprint(r.Host, " ", r.URL.Path, " ", r.URL.RawQuery, " ", r.Header["X-List"]))
		h.Set("Long", long)
		h.Set("Invalid", "a\nb")
		h.Set("Upgrade", "h3")
		h.Set("Trailer", "Declared")
		io.WriteString(w, "text")
		h.Set("Declared", "1")
		h.Set(http.TrailerPrefix+"Prefixed", "2")
		r.URL.Path = "changed" // the next request has its own
	})
	for _, method := range []string{http.MethodGet, http.MethodHead} {
		response, body, err := roundTrip(c, method, "/a%20b?q", nil)
		testutil.Must(t, err)
		h := response.Header
		got := fmt.Sprint(h["Seen"], h["Content-Type"], h["Invalid"], h["Upgrade"], h["Declared"], len(h["Date"]), h.Get("Long") == long)
		if want := "[db /a b q [a b]] [text/plain; charset=utf-8] [] [] [] 1 true"; got != want {
			t.Errorf("%s: got %s, want %s", method, got, want)
		}
		if got := fmt.Sprint(string(body), response.Trailer); method == http.MethodGet && got != "textmap[Declared:[1] Prefixed:[2]]" {
			t.Errorf("got %s", got)
		}
	}
}

func TestConcurrentTransfersArriveWhole(t *testing.T) {
	t.Parallel()
	c, seed := libraryClient(t, echo), testutil.Seed(t)
	testutil.Must(t, testutil.Concurrently(20, func(i int) error {
		random := rand.New(rand.NewPCG(seed, uint64(i)))
		for range 10 {
			body := make([]byte, random.IntN(1<<random.IntN(20)))
			rand.NewChaCha8([32]byte{byte(i)}).Read(body)
			if _, reply, err := roundTrip(c, http.MethodPost, "/", body); err != nil || !bytes.Equal(reply, body) {
				return fmt.Errorf("sent %d bytes, and got %d others: %v", len(body), len(reply), err)
			}
		}
		return nil
	}))
}

// FuzzFrames checks that no input leaves memory charged or a goroutine waiting.
func FuzzFrames(f *testing.F) {
	const request = "\x00\x00\x03\x01\x04\x00\x00\x00\x01\x83\x86\x84"
	f.Add([]byte(request + "\x00\x00\x01\x00\x01\x00\x00\x00\x01a"))
	f.Add([]byte(request + "\x00\x00\x04\x03\x00\x00\x00\x00\x01\x00\x00\x00\x08"))
	f.Add([]byte(request + "\x00\x00\x04\x08\x00\x00\x00\x00\x01\x00\x00\x00\x08"))
	f.Add([]byte(request + "\x00\x00\x09\x00\x01\x00\x00\x00\x01a"))
	f.Add([]byte(request + "\x00\x00\x09\x01\x04\x00\x00\x00\x03a"))
	f.Fuzz(func(t *testing.T, input []byte) {
		converse(t, 4, echo, func(c *client) {
			if _, err := c.socket.Write(input); err != nil && err != io.ErrClosedPipe && err != net.ErrClosed {
				c.t.Error(err)
			}
		})
	})
}
