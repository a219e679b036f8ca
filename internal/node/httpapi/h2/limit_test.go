package h2

import (
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/simnet"
)

func TestStreamsBeyondTheLimitAreRefused(t *testing.T) {
	t.Parallel()
	converse(t, 0, awaitEnd, func(c *client) {
		for i := range uint32(maxStreams + 1) {
			c.open(2*i+1, true)
		}
		c.want("RST_STREAM 2001 REFUSED_STREAM")
	})
}

func TestParkedStreamsRaiseTheLimit(t *testing.T) {
	t.Parallel()
	handler := func(w http.ResponseWriter, r *http.Request) {
		w.(*Stream).Park()
		<-r.Context().Done()
	}
	converse(t, 0, handler, func(c *client) {
		for i := range uint32(2000) {
			c.open(2*i+1, true)
			synctest.Wait()
		}
		if got := c.take(); !strings.HasSuffix(got, "LIMIT 2750, LIMIT 3000") || strings.Contains(got, "RST") {
			c.t.Errorf("got %s", got)
		}
	})
}

func TestOccasionalCallsAreNotProbed(t *testing.T) {
	t.Parallel()
	converse(t, 0, replyWith(0), func(c *client) {
		for i := range uint32(3 * minSpare) {
			c.open(2*i+1, true)
			time.Sleep(100 * time.Millisecond)
		}
		if got := c.take(); strings.Contains(got, "LIMIT") {
			c.t.Errorf("got %s", got)
		}
	})
}

// A slowCPU takes a millisecond to read a request.
type slowCPU struct{ net.Conn }

const requestSize = frameHeaderSize + 3

func (c slowCPU) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p[:min(len(p), 10*requestSize)])
	time.Sleep(time.Duration(n) * time.Millisecond / requestSize)
	return n, err
}

// A caller makes calls as far as the server's limit allows, and cancels each after a second.
type caller struct {
	network *simnet.Network
	framer  *http2.Framer

	mu       sync.Mutex
	limit    int
	next     uint32
	open     map[uint32]*time.Timer
	answered int
	unacked  int
	resets   []uint32
}

// newCaller connects to a server over a network with a round trip. wrap may change the server's socket.
func newCaller(t *testing.T, roundTrip time.Duration, wrap func(net.Conn) net.Conn, handler http.HandlerFunc) *caller {
	network := simnet.New(1)
	t.Cleanup(network.Close)
	network.SetLatency(time.Microsecond)
	network.SetDistance(roundTrip / 2)
	host := network.NewHost()
	l, err := host.Start().Listen(":80")
	testutil.Must(t, err)
	defer l.Close()
	near, err := network.NewHost().Start().Dial(t.Context(), net.JoinHostPort(host.IP.String(), "80"))
	testutil.Must(t, err)
	far, err := l.Accept()
	testutil.Must(t, err)
	serve(t, wrap(far), handler)
	t.Cleanup(func() { near.Close() })
	c := &caller{network: network, framer: http2.NewFramer(near, near), next: 1, open: map[uint32]*time.Timer{}}
	io.WriteString(near, Preface)
	c.framer.WriteSettings()
	go c.read()
	return c
}

func (c *caller) read() {
	for {
		frame, err := c.framer.ReadFrame()
		if err != nil {
			return
		}
		c.mu.Lock()
		if f, ok := frame.(*http2.SettingsFrame); ok && !f.IsAck() {
			limit, _ := f.Value(http2.SettingMaxConcurrentStreams)
			c.limit = int(limit)
			c.unacked++
		} else if timer := c.open[frame.Header().StreamID]; timer != nil {
			timer.Stop()
			delete(c.open, frame.Header().StreamID)
			c.answered++
		}
		c.mu.Unlock()
	}
}

// run attempts calls at a rate, and returns how many per second were answered in time.
func (c *caller) run(perMillisecond, seconds int) int {
	for range 1000 * seconds {
		c.step(perMillisecond)
		time.Sleep(time.Millisecond)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	rate := c.answered / seconds
	c.answered = 0
	return rate
}

// step is the only writer.
func (c *caller) step(calls int) {
	c.mu.Lock()
	acks, resets, first := c.unacked, c.resets, c.next
	c.unacked, c.resets = 0, nil
	for range min(calls, c.limit-len(c.open)) {
		stream := c.next
		c.next += 2
		c.open[stream] = time.AfterFunc(time.Second, func() { c.cancel(stream) })
	}
	c.mu.Unlock()
	for range acks {
		c.framer.WriteSettingsAck()
	}
	for _, stream := range resets {
		c.framer.WriteRSTStream(stream, http2.ErrCodeCancel)
	}
	for stream := first; stream < c.next; stream += 2 {
		c.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: stream, BlockFragment: []byte("\x83\x86\x84"), EndStream: true, EndHeaders: true})
	}
}

func (c *caller) cancel(stream uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.open, stream)
	c.resets = append(c.resets, stream)
}

// counts returns the number of calls in progress, and the server's limit.
func (c *caller) counts() (open, limit int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.open), c.limit
}

func slowly(c net.Conn) net.Conn { return slowCPU{c} }

func TestOverloadIsServedInTime(t *testing.T) {
	testutil.SoakOnly(t) // see TestLimitRecovers
	t.Parallel()
	for _, roundTrip := range []time.Duration{0, 100 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			c := newCaller(t, roundTrip, slowly, replyWith(0))
			c.run(2, 40) // the estimate of the round trip must not follow the queue
			if rate := c.run(2, 10); rate < 750 {
				t.Errorf("round trip %v: %d of 1,000 possible calls per second were answered in time", roundTrip, rate)
			}
		})
	}
}

func TestLimitRecovers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCaller(t, 100*time.Millisecond, slowly, replyWith(0))
		c.run(2, 3)
		if _, limit := c.counts(); limit > maxStreams/2 {
			t.Fatalf("the limit is %d during the overload", limit)
		}
		for range 500 {
			c.step(1)
			time.Sleep(10 * time.Millisecond)
		}
		if _, limit := c.counts(); limit != maxStreams {
			t.Errorf("the limit is %d after 5 seconds of light load", limit)
		}
	})
}

func TestRoundTripCostsNoThroughput(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCaller(t, 100*time.Millisecond, func(c net.Conn) net.Conn { return c }, replyWith(0))
		c.run(0, 1)
		if rate := c.run(maxStreams, 2); rate < 9*maxStreams {
			t.Errorf("%d calls per second, want a full window in each round trip", rate)
		}
	})
}

func TestLimitFollowsALongerRoute(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newCaller(t, 0, func(c net.Conn) net.Conn { return c }, replyWith(0))
		c.run(1, 1)
		c.network.SetDistance(60 * time.Millisecond)
		c.run(1, 10)
		if rate := c.run(1, 1); rate < 950 {
			t.Errorf("%d of 1,000 calls per second were made", rate)
		}
	})
}

func TestNarrowLimitRecoversOnALongerRoute(t *testing.T) {
	t.Parallel()
	now := time.Now()
	l := streamLimit{spare: 40, roundTrip: time.Millisecond, probeSent: now}
	for range 200 {
		l.next(now, 0)
		now = now.Add(60 * time.Millisecond) // too short for a late probe
		l.acknowledge(now)
	}
	if l.spare != maxStreams {
		t.Errorf("%d streams are spare", l.spare)
	}
}

// Calls that wait send nothing, so only the arrival of further ones can raise a narrow limit.
func TestWaitingCallsDoNotFillANarrowLimit(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		waitFrom := time.Now().Add(3 * time.Second)
		c := newCaller(t, 0, slowly, func(w http.ResponseWriter, r *http.Request) {
			if time.Now().After(waitFrom) {
				awaitEnd(w, r)
			}
		})
		c.run(2, 3)
		for range 900 {
			c.step(1)
			time.Sleep(time.Millisecond)
		}
		if open, _ := c.counts(); open < 600 {
			t.Errorf("only %d calls could be made", open)
		}
	})
}
