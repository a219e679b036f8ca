package load

import (
	"bytes"
	"compress/flate"
	"errors"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil/dbtest"
)

func small(workload string) Config {
	c := testConfig()
	c.Workload, c.Connections, c.Keys, c.ValueSize = workload, 3, 1, "3"
	return c
}

func TestWorkloads(t *testing.T) {
	t.Parallel()
	local := []string{"127.0.0.1:0"}
	db := dbtest.Open(t, weensydb.Config{Dir: t.TempDir(), Weensy: local, Memcache: local, Memory: 512 << 20})
	for name := range workloads {
		c := small(name)
		c.Keys, c.ValueSize = 10, "0-20000"
		succeed(t, name, Target{Address: db.WeensyAddr(), Protocol: Weensy}, c, 10)
		succeed(t, name, Target{Address: db.MemcacheAddr(), Protocol: Classic}, c, 10)
		c.Pipeline = 4
		succeed(t, name, Target{Address: db.MemcacheAddr(), Protocol: Meta}, c, 10)
		_, err := Start(t.Context(), Target{Address: db.MemcacheAddr(), Protocol: Binary}, c)
		if !errors.Is(err, ErrUnsupported) {
			t.Errorf("%s in the binary protocol: %v", name, err)
		}
	}
}

func TestWorkloadsChangeTheItems(t *testing.T) {
	t.Parallel()
	var ms atomic.Int64
	ms.Store(time.Now().UnixMilli())
	now := func() time.Time { return time.UnixMilli(ms.Load()) }
	db := dbtest.Open(t, weensydb.Config{Memcache: []string{"127.0.0.1:0"}, Cache: true, Memory: 64 << 20, Now: now})
	target := Target{Address: db.MemcacheAddr(), Protocol: Classic}
	run := func(workload, key string, ttl time.Duration) (value string, operations int64) {
		if err := Fill(t.Context(), target, small(workload)); err != nil {
			t.Fatal(err)
		}
		ms.Add(1)
		r, err := Start(t.Context(), target, small(workload))
		if err != nil {
			t.Fatal(err)
		}
		await(t, r, func() bool { return r.Operations() >= 10 })
		result, err := r.Stop()
		item, getErr := db.Get(t.Context(), key)
		if err = errors.Join(err, getErr); err != nil || item.Expiry.Sub(now()) != ttl {
			t.Errorf("%s: the item expires in %v, want %v (error: %v)", workload, item.Expiry.Sub(now()), ttl, err)
		}
		return string(item.Value), result.Operations
	}
	run(sessions, "k000000000000000", 30*time.Minute)
	if value, n := run(counters, "c000000000000000", time.Minute); value != strconv.FormatInt(n, 10) {
		t.Errorf("the counter is %s after %d operations", value, n)
	}
}

// TestWorkloadReplies accepts the replies of one operation without allocating, and none in which a byte
// has been replaced.
func TestWorkloadReplies(t *testing.T) {
	session, job := string(appendNoise(nil, 0, 0, 3)), string(appendNoise(nil, 3, 0, 3))
	for _, c := range []struct {
		workload string
		protocol Protocol
		replies  string
	}{
		{sessions, Redis, "$3|" + session + "|"},
		{counters, Classic, "VA 2|12|"},
		{counters, Redis, ":12|:0|"},
		{jobs, Classic, "SENT #5|MESSAGE bench-jobs 3 #5 6|" + job + "|ACKED|"},
		{jobs, Redis, "$3|7-0|*1|*2|$10|bench-jobs|*1|*2|$3|7-0|*2|$1|j|$3|" + job + "|:1|"},
		{retries, Classic, "SENT #5|MESSAGE bench-retries 3 #5 6 1 0|" + job + "|RELEASED|EMPTY|" +
			"SENT #8|MESSAGE bench-retries 3 #5 9 2 0|" + job + "|ACKED|"},
		{retries, Redis, ":1|$24|1100000000000000007|" + job + "|:1|$-1|:1|$24|2100000000000000007|" + job + "|:1|"},
	} {
		config := small(c.workload)
		config.Reads = 1
		g, err := config.grammar(c.protocol)
		if err != nil {
			t.Fatal(err)
		}
		w, client := newWorker(config, g, 0, 1, nil), new(conn)
		accepts := func(replies []byte) bool {
			*client = conn{awaited: client.awaited[:0], receipt: client.receipt}
			w.out = w.out[:0]
			before := w.tally.latency.TotalCount()
			w.ask(client, 0)
			return w.take(client, replies) == nil && w.tally.latency.TotalCount() == before+1
		}
		right := []byte(strings.ReplaceAll(c.replies, "|", lineEnd))
		if !accepts(right) || testing.AllocsPerRun(100, func() { accepts(right) }) > 0 {
			t.Errorf("%q is rejected, or allocates", right)
		}
		for i := range right {
			wrong := bytes.Clone(right)
			wrong[i] ^= 0x40
			if accepts(wrong) {
				t.Errorf("%q is accepted", wrong)
			}
		}
	}
}

func TestSessionsAreIncompressible(t *testing.T) {
	var values []byte
	for key := range uint64(50) {
		values = appendNoise(values, key, 0, 1000)
	}
	var compressed bytes.Buffer
	w, _ := flate.NewWriter(&compressed, flate.BestCompression)
	w.Write(values)
	w.Close()
	if compressed.Len() < len(values) {
		t.Errorf("%d bytes were compressed to %d", len(values), compressed.Len())
	}
}

func TestInvalidWorkloads(t *testing.T) {
	for want, change := range map[string]func(*Config){
		"must be sessions, counters, jobs or retries": func(c *Config) { c.Workload = "job" },
		"cannot be combined":                          func(c *Config) { c.Locks = true },
		"jobs would be in flight":                     func(c *Config) { c.Pipeline = maxPipeline },
	} {
		c := small(jobs)
		change(&c)
		if err := c.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}
