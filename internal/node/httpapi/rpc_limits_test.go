package httpapi

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/api"
	"weensydb/internal/backend/admission"
	"weensydb/internal/testutil"
)

func (r *rig) bufferBytes() int64 { return node(r.db).Counters().Server.BufferBytes }

// firstLine returns the reply of a text listener to a request.
func firstLine(t *testing.T, addr, request string) (net.Conn, string) {
	c := testutil.Dial(t, addr)
	io.WriteString(c, request+"\r\n")
	line, _ := bufio.NewReader(c).ReadString('\n')
	return c, line
}

func TestCallsShareTheConnectionLimit(t *testing.T) {
	t.Parallel()
	r, ctx := newRig(t, weensydb.Config{Cache: true, MaxConns: 3, Memcache: []string{"127.0.0.1:0"}}), t.Context()
	var silent []net.Conn
	for range admission.SpareConns + 3 {
		silent = append(silent, testutil.Dial(t, r.addr))
	}
	gate := r.site.gate()
	testutil.Eventually(t, "silent connections use the limit", func() bool { return gate.Conns() == 3 })
	if _, line := firstLine(t, r.db.MemcacheAddr(), "version"); !strings.HasPrefix(line, "VERSION") {
		t.Errorf("silent HTTP connections keep out a client: %q", line)
	}
	for _, c := range silent {
		c.Close()
	}
	testutil.Eventually(t, "they are closed", func() bool { return gate.Conns() == 1 })

	second := r.site.stubs(t)
	must(r.kv.Put(ctx, put("k", "")))
	must(second.kv.Put(ctx, put("k", "")))
	refused(t, api.Reason_REASON_OVERLOADED, errOf(r.site.stubs(t).kv.Put(ctx, put("k", ""))))
	if _, line := firstLine(t, r.db.MemcacheAddr(), "version"); !strings.Contains(strings.ToLower(line), "too many open connections") {
		t.Errorf("a fourth connection got %q", line)
	}
	r.want(t, "/healthz", 200, "ok")
	must(second.kv.Put(ctx, put("k", "")))
}

func TestLimitsOnCallsAndAddresses(t *testing.T) {
	t.Parallel()
	r := newRig(t, weensydb.Config{MaxConns: 6, MaxConnsPerAddr: 1})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for range 3 {
		must(r.watch.Watch(ctx, &api.WatchRequest{})).Receive()
	}
	refused(t, api.Reason_REASON_OVERLOADED, errOf(r.kv.Put(t.Context(), put("k", ""))))
	cancel()
	retryRefused(t, api.Reason_REASON_OVERLOADED, func() error { return errOf(r.kv.Put(t.Context(), put("k", ""))) })
	refused(t, api.Reason_REASON_OVERLOADED, errOf(r.site.stubs(t).kv.Put(t.Context(), put("k", ""))))
}

func TestCallsUseTheMemoryBudget(t *testing.T) {
	t.Parallel()
	r, ctx := newRig(t, weensydb.Config{Cache: true}), t.Context()
	upload := testutil.Dial(t, r.addr)
	fmt.Fprintf(upload, "POST /weensydb.v1.KVService/Put HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 1000000\r\n\r\n%500000s", "")
	testutil.Eventually(t, "the part that has arrived is charged", func() bool { n := r.bufferBytes(); return n >= 990_000 && n <= 1_000_000 })
	upload.Close()
	testutil.Eventually(t, "it is released", func() bool { return r.bufferBytes() == 0 })

	value, reads := strings.Repeat("v", 900<<10), &api.ExecuteRequest{}
	for i := range 5 {
		must(r.kv.Put(ctx, put(fmt.Sprint(i), value)))
		reads.Operations = append(reads.Operations, operations(get(fmt.Sprint(i)))...)
	}
	refused(t, api.Reason_REASON_NO_MEMORY, errOf(r.tx.Execute(ctx, reads))) // the budget is 4 MiB
	var gets []func() (*api.GetResponse, error)
	for range 10 {
		gets = append(gets, later(func() (*api.GetResponse, error) { return r.kv.Get(ctx, get("0")) }))
	}
	for _, get := range gets {
		if len(must(get()).Item.Value) != len(value) {
			t.Error("a value has changed")
		}
	}
	testutil.Eventually(t, "all is released", func() bool { return r.bufferBytes() == 0 })
}

func TestSlowStreamDelaysNoWriter(t *testing.T) {
	t.Parallel()
	r := newRig(t, weensydb.Config{WriteTimeout: time.Hour, Memory: 64 << 20}) // with less, its memory may be reclaimed
	slow := must(r.site.stubs(t).watch.Watch(t.Context(), &api.WatchRequest{}))
	slow.Receive()
	position, last, value := slow.Msg().Position, uint64(0), strings.Repeat("v", 500<<10)
	for range 30 { // more than flow control and the budget hold
		last = must(r.kv.Put(t.Context(), put("k", value))).Cas
	}
	for position < last {
		if !slow.Receive() {
			refused(t, api.Reason_REASON_SLOW_WATCHER, slow.Err())
			slow = must(r.watch.Watch(t.Context(), &api.WatchRequest{After: new(position)}))
		} else if len(slow.Msg().Changes) > 0 {
			if position++; slow.Msg().Position != position {
				t.Fatalf("got position %d, want %d", slow.Msg().Position, position)
			}
		}
	}
}

func TestWatchesAreCounted(t *testing.T) {
	t.Parallel()
	r := newRig(t, weensydb.Config{WriteTimeout: time.Hour, Durability: weensydb.DurabilityNone, Memory: 256 << 20})
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	defer cancel()
	stream := must(r.site.stubs(t).watch.Watch(ctx, &api.WatchRequest{Fragments: true}))
	stream.Receive()
	r.wantMetrics(t, map[string]float64{"watchers": 1, "slow_watchers_total": 0})
	// The watcher must be blocked before its queue overflows, or it continues from the log. This event exceeds flow control.
	keys := strings.Split("abcdefgh", "")
	testutil.Must(t, r.db.Update(ctx, keys, func(tx *weensydb.Tx) error {
		for _, key := range keys {
			tx.Set(key, make([]byte, 1000<<10))
		}
		return nil
	}))
	for stream.Receive() && !stream.Msg().More {
	}
	for range 10 {
		must(r.kv.Put(ctx, put("k", strings.Repeat("v", 500<<10))))
	}
	time.Sleep(1100 * time.Millisecond) // a watcher is slow if it reads nothing for a second
	for stream.Receive() {
	}
	refused(t, api.Reason_REASON_SLOW_WATCHER, stream.Err())
	r.wantMetrics(t, map[string]float64{"watchers": 0, "slow_watchers_total": 1})
}

func TestEventLargerThanTheBudget(t *testing.T) {
	t.Parallel()
	r, ctx := newRig(t, weensydb.Config{}), t.Context()
	stream := must(r.watch.Watch(ctx, &api.WatchRequest{}))
	stream.Receive()
	keys := strings.Split("abcde", "")
	if err := r.db.Update(ctx, keys, func(tx *weensydb.Tx) error {
		for _, key := range keys {
			tx.Set(key, make([]byte, 1000<<10))
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	for stream.Receive() && len(stream.Msg().Changes) == 0 {
	}
	if stream.Err() != nil || len(stream.Msg().Changes) != len(keys) {
		t.Errorf("the event was not delivered: %v", stream.Err())
	}
}

func TestCallsAreCounted(t *testing.T) {
	testutil.NeedFineClock(t)
	t.Parallel()
	r := newRig(t, weensydb.Config{Cache: true, SlowThreshold: time.Nanosecond})
	must(r.kv.Put(t.Context(), put("a b", "")))
	must(r.kv.Get(t.Context(), get("a b")))
	if c := node(r.db).Counters().Server; c.Commands["get"] != 1 || c.Commands["set"] != 1 || c.SlowRequests != 2 {
		t.Errorf("%+v", c)
	}
}

// stallWatchers starts watches of all keys that stop reading, and have small HTTP/2 windows.
func (s *site) stallWatchers(t *testing.T, ctx context.Context, n int) {
	stalled := s.stubs(t)
	stalled.client.Transport.(optionTransport).HTTP2 = &http.HTTP2Config{MaxReceiveBufferPerStream: 1 << 10}
	for range n {
		if stream := must(stalled.watch.Watch(ctx, &api.WatchRequest{})); !stream.Receive() {
			t.Fatal(stream.Err())
		}
	}
}

func TestMemoryIsReclaimedFromStalledStreams(t *testing.T) {
	t.Parallel()
	r, ctx := newRig(t, weensydb.Config{WriteTimeout: time.Hour, RequestTimeout: time.Hour}), t.Context()
	r.stallWatchers(t, ctx, 4)
	large := put("k", strings.Repeat("v", 900<<10))
	must(r.kv.Put(ctx, large))
	testutil.Eventually(t, "the streams use up the budget", func() bool {
		c := node(r.db).Counters().Server
		return c.BufferBytes > 3<<20 || c.Shed["reclaimed_replies"] > 0
	})
	retryRefused(t, api.Reason_REASON_NO_MEMORY, func() error { return errOf(r.kv.Put(ctx, large)) })
}

func TestWaitForMemoryEndsAtShutdown(t *testing.T) {
	t.Parallel()
	r := newRig(t, weensydb.Config{Cache: true, RequestTimeout: time.Hour})
	must(r.kv.Put(t.Context(), put("k", strings.Repeat("v", 100<<10))))
	r.site.gate().Budget.Force(1 << 30)
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	defer cancel()
	waiting := later(func() (*api.GetResponse, error) { return r.kv.Get(ctx, get("k")) })
	testutil.Eventually(t, "the call waits", func() bool { return node(r.db).Counters().Server.BufferWaiters > 0 })
	if err := r.db.Close(); err != nil {
		t.Error(err)
	}
	refused(t, api.Reason_REASON_UNAVAILABLE, errOf(waiting()))
}
