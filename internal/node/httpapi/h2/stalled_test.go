package h2

import (
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"

	"weensydb/internal/backend/admission"
)

func TestStalledStreamsTimeOut(t *testing.T) {
	t.Parallel()
	converse(t, 0, echo, func(c *client) {
		c.open(1, false)
		time.Sleep(time.Second)
		c.open(3, false)
		c.WriteData(3, true, []byte("a"))
		c.want("HEADERS 3 200")
		time.Sleep(timeout - time.Second)
		c.want("HEADERS 1 400 END, RST_STREAM 1 NO_ERROR")
		time.Sleep(time.Second)
		c.want("RST_STREAM 3 INTERNAL_ERROR")
		if n := c.timeouts.Load(); n != 2 {
			c.t.Errorf("%d timeouts were counted, want 2", n)
		}
	})
}

func TestInterruptIsNoTimeout(t *testing.T) {
	t.Parallel()
	handler := func(w http.ResponseWriter, r *http.Request) {
		time.AfterFunc(time.Second, func() { http.NewResponseController(w).SetReadDeadline(time.Unix(1, 0)) })
		if _, err := io.ReadAll(r.Body); errors.Is(err, os.ErrDeadlineExceeded) {
			w.WriteHeader(http.StatusRequestTimeout)
		}
	}
	converse(t, 0, handler, func(c *client) {
		c.open(1, false)
		time.Sleep(time.Second)
		c.want("HEADERS 1 408 END, RST_STREAM 1 NO_ERROR")
		if n := c.timeouts.Load(); n != 0 {
			c.t.Errorf("%d timeouts were counted", n)
		}
	})
}

func TestOnlyIdleConnectionsExpire(t *testing.T) {
	t.Parallel()
	converse(t, 0, awaitEnd, func(c *client) {
		c.open(1, true)
		time.Sleep(idleTimeout * 3 / 2)
		c.WriteRSTStream(1, http2.ErrCodeCancel)
		time.Sleep(idleTimeout - time.Second)
		c.want("")
		time.Sleep(time.Second + lingerTimeout)
		c.want("GOAWAY 1 NO_ERROR, closed")
	})
}

func TestStreamsAreCharged(t *testing.T) {
	t.Parallel()
	var step chan struct{}
	handler := func(w http.ResponseWriter, r *http.Request) {
		w.(*Stream).Cover()
		<-step
		io.ReadAll(r.Body)
		<-step
		w.Write(make([]byte, 2*maxHeld))
	}
	converse(t, 0, handler, func(c *client) {
		step = make(chan struct{})
		c.open(1, false)
		c.WriteData(1, true, make([]byte, 100))
		c.wantLoad(admission.StreamCost + 100)
		step <- struct{}{}
		c.wantLoad(0)
		step <- struct{}{}
		c.wantLoad(admission.StreamCost)

		c.open(3, true)
		synctest.Wait()
		c.WriteRSTStream(3, http2.ErrCodeCancel) // its handler still runs
		c.wantLoad(2 * admission.StreamCost)
		close(step)
	})
}

func TestBlockedWatchesLeaveTheAllowanceForInput(t *testing.T) {
	t.Parallel()
	handler := func(w http.ResponseWriter, r *http.Request) {
		w.(*Stream).Cover()
		io.ReadAll(r.Body)
		w.Write([]byte("event"))
		w.(*Stream).Flush()
	}
	converse(t, 0, handler, func(c *client) {
		for i := range uint32(2 * maxChargedWriters) {
			c.open(2*i+1, true)
		}
		c.wantLoad(maxChargedWriters * admission.StreamCost)
		c.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize, Val: defaultWindow})
		if n := strings.Count(c.take(), "END"); n != 2*maxChargedWriters {
			c.t.Errorf("%d streams have ended", n)
		}
	})
}

// No other limit covers a short reply that is still unsent when its handler returns.
func TestUnreadRepliesAreCharged(t *testing.T) {
	t.Parallel()
	handler := func(w http.ResponseWriter, r *http.Request) {
		w.(*Stream).Cover()
		io.ReadAll(r.Body)
		w.(*Stream).Park()
		w.Write([]byte("reply"))
	}
	converse(t, 0, handler, func(c *client) {
		for i := range uint32(maxStreams + 1) {
			c.open(2*i+1, true)
			synctest.Wait()
		}
		c.wantLoad(maxStreams * admission.StreamCost)
		if got := c.take(); !strings.HasSuffix(got, "RST_STREAM 2001 REFUSED_STREAM") {
			c.t.Errorf("the last frames are %s", got[len(got)-100:])
		}
	})
}

func TestWorkersEndWithTheirConnection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, socket := net.Pipe()
		meter := admission.NewMeter(admission.NewBudget(0), new(admission.Place), nil)
		c := newConn(t.Context(), socket, Config{Meter: meter, IdleTimeout: idleTimeout, WriteTimeout: timeout})
		c.greet()
		c.close()
		c.mu.Lock()
		c.served = maxQueued
		s, _ := c.newStream(&http2.MetaHeadersFrame{HeadersFrame: new(http2.HeadersFrame), Truncated: true})
		s.end(errClosed)
		c.enqueue(s)
		c.mu.Unlock()
		synctest.Wait() // workers that pass the stream on for ever would never be blocked
		if c.queued > 0 {
			t.Error("the stream is still queued")
		}
	})
}

func TestInputPausesWhileAnswersAreUnread(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, 0, awaitEnd)
		var sent atomic.Uint32
		go func() {
			for range 10_000 {
				c.open(2*sent.Add(1)-1, true, "te", "gzip") // each is reset
			}
		}()
		synctest.Wait()
		if n := sent.Load(); n > 2*(maxBatch+controlRoom)/13 {
			t.Errorf("%d frames were read", n)
		}
		time.Sleep(timeout)
		synctest.Wait()
		select {
		case <-c.ended:
		default:
			t.Error("the connection is still open")
		}
	})
}

func TestPingsAreThrottled(t *testing.T) {
	t.Parallel()
	converse(t, 0, replyWith(0), func(c *client) {
		began := time.Now()
		for i := range uint32(2 * maxPings) {
			c.WritePing(false, [8]byte{})
			c.open(2*i+1, true)
			synctest.Wait()
		}
		if took := time.Since(began); took > 0 {
			c.t.Errorf("pings between replies took %v", took)
		}
		for range maxPings + 1 {
			c.WritePing(false, [8]byte{})
		}
		if took := time.Since(began); took != time.Second {
			c.t.Errorf("%d pings took %v", maxPings+1, took)
		}
	})
}
