package client

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/clients/textconn"
	"weensydb/internal/testutil"
)

// A mutedWriter drops all output from the first that it is given while muted.
type mutedWriter struct {
	io.Writer
	muted *atomic.Bool
}

func (w *mutedWriter) Write(b []byte) (int, error) {
	if w.muted.Load() {
		w.Writer = io.Discard
	}
	return w.Writer.Write(b)
}

// serveMuted serves a value for every key, and is silent while muted.
func serveMuted(t *testing.T, muted *atomic.Bool) (addr string) {
	answer := greeted(func(in *bufio.Reader, out io.Writer) error {
		for lines := bufio.NewScanner(in); lines.Scan(); {
			if lines.Text() == "mn" {
				io.WriteString(out, "MN\r\n")
			} else {
				io.WriteString(out, "VA 1 t-1\r\nv\r\n")
			}
		}
		return nil
	})
	return serveTalk(t, func(in *bufio.Reader, out io.Writer) error { return answer(in, &mutedWriter{out, muted}) })
}

func TestFleetSilentServer(t *testing.T) {
	t.Parallel()
	const timeout = 300 * time.Millisecond
	for name, deadline := range map[string]time.Duration{"long deadline": longWait, "short deadline": timeout / 10} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var muted atomic.Bool
			muted.Store(true)
			f, err := OpenFleet(Config{Addr: serveMuted(t, &muted), Timeout: timeout})
			must(t, err)
			defer f.Close()
			for range 2 { // silent at the start, and then after it was up
				testutil.Eventually(t, "misses, and writes that are not sent", func() bool {
					ctx, cancel := context.WithTimeout(t.Context(), deadline)
					defer cancel()
					items, err := f.GetMulti(ctx, "a", "b")
					if len(items) > 0 || err != nil && ctx.Err() == nil {
						t.Fatalf("got %v, %v", items, err)
					}
					failure := f.Delete(ctx, "a")
					return err == nil && errors.Is(failure, ErrServerDown) && !errors.Is(failure, ErrUnknownOutcome)
				})
				muted.Store(false)
				testutil.RetryOn(t, ErrNotFound, func() error { _, err := f.Get(t.Context(), "a"); return err })
				muted.Store(true)
			}
		})
	}
}

// A server that accepts connections but breaks them at every request is down too.
func TestFleetBrokenConnections(t *testing.T) {
	t.Parallel()
	hangUp := func(in *bufio.Reader, _ io.Writer) error { _, err := in.ReadString('\n'); return err }
	f, err := OpenFleet(Config{Addr: serveTalk(t, greeted(hangUp)), Timeout: longWait})
	must(t, err)
	defer f.Close()
	for _, sent := range []bool{true, false} {
		if err := f.Delete(t.Context(), "k"); !errors.Is(err, ErrServerDown) || errors.Is(err, ErrUnknownOutcome) != sent {
			t.Errorf("Delete, sent %v: %v", sent, err)
		}
		if _, err := f.Get(t.Context(), "k"); !errors.Is(err, ErrNotFound) {
			t.Errorf("Get: %v", err)
		}
	}
}

// No server answers until all have a request.
func TestFleetReadsInParallel(t *testing.T) {
	t.Parallel()
	var addrs, keys []string
	var asked atomic.Int32
	for range 3 {
		addrs = append(addrs, serveTalk(t, greeted(echo(sync.OnceFunc(func() {
			if asked.Add(1); !testutil.Poll(func() bool { return asked.Load() == 3 }) {
				t.Error("the other servers were not asked")
			}
		})))))
	}
	for i := range 200 {
		keys = append(keys, fmt.Sprint(i))
	}
	f, err := OpenFleet(Config{Addr: strings.Join(addrs, ","), Timeout: longWait})
	must(t, err)
	defer f.Close()
	if items, err := f.GetMulti(t.Context(), keys...); len(items) != len(keys) {
		t.Errorf("found %d keys: %v", len(items), err)
	}
}

func TestFleetKeepsAServerThatReplies(t *testing.T) {
	f, err := OpenFleet(Config{Addr: serveMuted(t, new(atomic.Bool)), Timeout: time.Hour})
	must(t, err)
	defer f.Close()
	cl := f.clientOf("k")
	cl.breaker.heard.Store(int64(-time.Hour))
	must(t, f.Ping(t.Context()))
	if err := cl.late(); !strings.Contains(err.Error(), "Config.Timeout") || cl.breaker.err() != nil {
		t.Errorf("one slow call marks the server as down: %v", err)
	}
}

// Silence counts from the first unanswered request, however long the connection was idle before.
func TestFleetSilenceLastsOneTimeout(t *testing.T) {
	const timeout = time.Second
	for _, idle := range []time.Duration{0, timeout / 10, timeout, 37 * timeout / 10} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			go io.Copy(io.Discard, far)
			p := newPipeline(connOver(near, timeout, inputRoom))
			p.breaker = new(breaker)
			calls, ended := make(chan *call), make(chan error)
			go func() { ended <- p.serve(calls, t.Context()) }()
			calls <- queuedCall("incr answered 1\r\n")
			synctest.Wait()
			io.WriteString(far, "1\r\n")
			time.Sleep(idle)

			began := time.Now()
			for range 3 {
				calls <- queuedCall("incr unanswered 1\r\n")
				time.Sleep(timeout / 4)
			}
			if err := <-ended; err != textconn.ErrSilent || time.Since(began) != timeout {
				t.Errorf("idle for %v: got %v after %v", idle, err, time.Since(began))
			}
		})
	}
}
