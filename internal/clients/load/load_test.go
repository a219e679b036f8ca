package load

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

// pollers are tried alike, so that the one of other systems is tested on Linux.
var pollers = map[string]func(int) (poller, error){
	"the system's":        newPoller,
	"one for all systems": newGoPoller,
}

// tried are loads in small.
var tried = map[string]func(*Config){
	"reads and sets": func(c *Config) { c.Reads = 0.5 },
	"pipeline":       func(c *Config) { c.Pipeline = 16 },
	"threads":        func(c *Config) { c.Threads = 3 },
	"ETC":            func(c *Config) { c.KeySize, c.ValueSize, c.Zipf, c.Reads = etc, etc, 0.99, 0.5 },
	"pages":          func(c *Config) { c.Page = 100 },
	"transactions":   func(c *Config) { c.Transaction, c.Reads = 2, 0.5 },
	"a rate":         func(c *Config) { c.Rate = 400 }, // low, so that the backlog of a pause clears
	// More than the sockets have room for, in both directions at once.
	"large values": func(c *Config) {
		c.ValueSize, c.Keys, c.Pipeline, c.Connections, c.Reads = "100000-200000", 5, 16, 1, 0.5
	},
}

func TestLoads(t *testing.T) {
	db := dbtest.Open(t, weensydb.Config{
		Weensy: []string{"127.0.0.1:0"}, Memcache: []string{"127.0.0.1:0"}, Cache: true, Memory: 256 << 20,
	})
	targets := []Target{
		{Address: db.WeensyAddr(), Protocol: Weensy},
		{Address: db.MemcacheAddr(), Protocol: Classic},
		{Address: db.MemcacheAddr(), Protocol: Meta},
		{Address: db.MemcacheAddr(), Protocol: Binary},
		{Address: redis(t), Protocol: Redis},
	}
	for _, target := range targets {
		ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
		defer cancel()
		if detected, err := (Target{Address: target.Address}).Detect(ctx); err != nil || detected != target.Protocol && target.Protocol != Meta && target.Protocol != Binary {
			t.Errorf("%s is taken for %q (error: %v)", target.Protocol, detected, err)
		}
		for name, set := range tried {
			c := testConfig()
			c.Connections, c.Keys = 5, 200
			if set(&c); c.Transaction > 0 && target.Protocol == Binary {
				continue
			}
			succeed(t, name, target, c, 20)
		}
	}
}

// succeed fills a target and runs a load with each poller. It waits until that has done
// n operations, ends it, and wants no failure and no miss.
func succeed(t *testing.T, name string, target Target, c Config, n int64) {
	t.Helper()
	if err := Fill(t.Context(), target, c); err != nil {
		t.Fatalf("%s, %s: %v", target.Protocol, name, err)
	}
	for kind, newPoller := range pollers {
		r, err := start(t.Context(), target, c, newPoller, false)
		if err != nil {
			t.Fatal(err)
		}
		await(t, r, func() bool { return r.Operations() >= n })
		result, err := r.Stop()
		if err != nil || result.Operations < n || result.Failed > 0 || result.Misses > 0 {
			t.Errorf("%s, %s, %s poller: %+v (error: %v)", target.Protocol, name, kind, result, err)
		}
	}
}

// testConfig is DefaultConfig with a timeout that a busy machine does not exceed.
func testConfig() Config {
	c := DefaultConfig()
	c.Patience = testutil.Timeout
	return c
}

// startInTime repeats start while it times out, since a short Config.Patience also limits the dial.
func startInTime(t *testing.T, start func() (*Run, error)) (r *Run) {
	t.Helper()
	testutil.Retry(t, func() (err error) {
		r, err = start()
		if cause, ok := errors.AsType[net.Error](err); err != nil && (!ok || !cause.Timeout()) {
			t.Fatal(err)
		}
		return err
	})
	return r
}

// await waits until a condition holds or the load has failed.
func await(t *testing.T, r *Run, holds func() bool) {
	t.Helper()
	testutil.Eventually(t, "the load makes progress or fails", func() bool {
		select {
		case <-r.Failed():
			return true
		default:
			return holds()
		}
	})
}

// TestFill: every key is there, and only those.
func TestFill(t *testing.T) {
	db := dbtest.Open(t, weensydb.Config{Memcache: []string{"127.0.0.1:0"}, Cache: true, Memory: 64 << 20})
	c := testConfig()
	c.Keys, c.Threads = 10_001, 3
	if err := Fill(t.Context(), Target{Address: db.MemcacheAddr(), Protocol: Classic}, c); err != nil {
		t.Fatal(err)
	}
	n := 0
	for _, err := range db.All(t.Context(), "k") {
		if err != nil {
			t.Fatal(err)
		}
		n++
	}
	if n != c.Keys {
		t.Errorf("%d keys", n)
	}
}

// instant is a poller whose server answers at once, and always the same.
type instant struct {
	poller
	answer []byte
}

func (p *instant) add(net.Conn) error                         { return nil }
func (p *instant) read(_ int32, b []byte) (int, error)        { return copy(b, p.answer), nil }
func (p *instant) write(_ int32, request []byte) (int, error) { return len(request), nil }

func TestNothingIsAllocated(t *testing.T) {
	c := testConfig()
	c.Connections, c.Reads, c.Pipeline = 1, 0, 4
	p := &instant{answer: []byte("STORED\r\nSTORED\r\nSTORED\r\nSTORED\r\n")}
	w := newWorker(c, grammars[Classic], 0, 1, p)
	w.adopt(nil)
	w.began = time.Now()
	if err := w.feed(); err != nil {
		t.Fatal(err)
	}
	allocations := testing.AllocsPerRun(1000, func() {
		if err := w.serve(w.conns[0]); err != nil {
			t.Error(err)
		}
	})
	if allocations > 0 || w.tally.latency.TotalCount() < 4000 {
		t.Errorf("%v allocations for 4 operations; %d were counted", allocations, w.tally.latency.TotalCount())
	}
}
