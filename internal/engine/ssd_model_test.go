package engine

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"syscall"
	"testing"

	"weensydb/internal/backend/config"
	"weensydb/internal/base/sys/disk"
	"weensydb/internal/storage/ssd"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

// A modelClient sends random requests on its own keys to a cache, and to a Table that keeps
// everything in memory. The results must be equal, except that a lossy cache may lose whole items.
type modelClient struct {
	*rand.Rand
	cache *testCache
	model *store.Table
	first int               // of its keys
	cas   map[uint64]uint64 // the cache's token for each of the model's
	lossy bool
}

const clientKeys = 400 // per client

func (m *modelClient) reference(req store.Request) store.Outcome {
	var res store.Result
	m.model.Execute(&req, m.cache.time.Load(), &res)
	return res.Outcome
}

func (m *modelClient) request() store.Request {
	ops := []store.Op{
		store.Get, store.Get, store.Get, store.Get, store.Set, store.Set, store.Set, store.Add, store.Replace, store.Peek,
		store.Append, store.Prepend, store.CompareSet, store.Delete, store.Incr, store.Touch, store.Exchange,
	}
	sizes := []int{0, 24, 600, 8000, 30_000, 30_000, m.IntN(60_000), m.IntN(120_000)}
	req := store.Request{Op: ops[m.IntN(len(ops))], Key: keyOf(m.first + m.IntN(clientKeys)), Key2: keyOf(m.first + m.IntN(clientKeys))}
	req.Value, req.Flags = noise[m.IntN(1<<20):][:sizes[m.IntN(len(sizes))]], m.Uint32N(3)
	if m.IntN(4) == 0 {
		req.Expiry, req.Touch = m.cache.time.Load()+1+m.Int64N(5000), true
	}
	switch req.Op {
	case store.Get:
		req.NoValue, req.MayWin = m.IntN(8) == 0, true
	case store.Delete:
		req.Stale, req.DropValue = m.IntN(2) == 0, m.IntN(8) == 0
	case store.Append, store.Prepend:
		req.Value = req.Value[:len(req.Value)/100]
	case store.CompareSet:
		req.Old = m.reference(store.Request{Op: store.Get, Key: req.Key}).Value
	}
	return req
}

// compare returns how two outcomes differ.
func (m *modelClient) compare(got, want store.Outcome) error {
	describe := func(o store.Outcome) string {
		return fmt.Sprint("status ", o.Status, ", length ", o.ValueLen, o.Item.Flags, o.Item.Expiry, o.Item.Stale, o.Item.Won, o.WonNow)
	}
	if describe(got) != describe(want) || !bytes.Equal(got.Value, want.Value) {
		return fmt.Errorf("got %s; want %s; equal values: %v", describe(got), describe(want), bytes.Equal(got.Value, want.Value))
	}
	if known, ok := m.cas[want.Item.CAS]; ok && known != got.Item.CAS {
		return fmt.Errorf("CAS token %d has become %d", known, got.Item.CAS)
	}
	m.cas[want.Item.CAS] = got.Item.CAS
	return nil
}

// lose removes an item that the cache has lost from the model.
func (m *modelClient) lose(key []byte) {
	if m.lossy {
		m.reference(store.Request{Op: store.Delete, Key: key})
	}
}

func (m *modelClient) single(req store.Request) error {
	got := m.cache.do(req)
	if got.Status == store.NotFound && req.Op == store.Exchange && m.lossy {
		return nil // either key may be lost
	}
	if got.Status == store.NotFound || req.Op == store.Add && got.Status == store.OK || req.Op != store.Add && got.Status == store.NotStored {
		m.lose(req.Key)
	}
	if err := m.compare(got, m.reference(req)); err != nil {
		return fmt.Errorf("operation %d on %s: %w", req.Op, req.Key, err)
	}
	return nil
}

// transaction begins by peeking at all keys, which shows the ones that are lost.
func (m *modelClient) transaction() error {
	var peeks, steps []store.Request
	for i := range 1 + m.IntN(4) {
		req := m.request()
		if i > 0 && m.IntN(2) == 0 {
			req.Key = steps[i-1].Key
		}
		peeks, steps = append(peeks, store.Request{Op: store.Peek, Key: req.Key}, store.Request{Op: store.Peek, Key: req.Key2}), append(steps, req)
	}
	all := slices.Concat(peeks, steps)
	got := &store.Transaction{Requests: all, Outcomes: make([]store.Outcome, len(all))}
	want := &store.Transaction{Requests: all, Outcomes: make([]store.Outcome, len(all))}
	status := m.cache.do(store.Request{Op: store.Transact, Tx: got}).Status
	for i := range peeks {
		if got.Outcomes[i].Status == store.NotFound {
			m.lose(peeks[i].Key)
		}
	}
	if expected := m.reference(store.Request{Op: store.Transact, Tx: want}).Status; status != expected || got.Failed != want.Failed {
		return fmt.Errorf("a transaction ends with %d at step %d, want %d at %d", status, got.Failed, expected, want.Failed)
	}
	for i := 0; status == store.OK && i < len(all); i++ {
		if i >= len(peeks) { // a transaction that changes nothing in the end reuses a token
			got.Outcomes[i].Item.CAS, want.Outcomes[i].Item.CAS = 0, 0
		}
		if err := m.compare(got.Outcomes[i], want.Outcomes[i]); err != nil {
			return fmt.Errorf("operation %d in a transaction: %w", all[i].Op, err)
		}
	}
	return nil
}

func (m *modelClient) run(steps int) (err error) {
	for i := 0; i < steps && err == nil; i++ {
		if m.IntN(5) == 0 {
			err = m.transaction()
			continue
		}
		req := m.request()
		for n := 1 + 3*(m.IntN(8)/7); n > 0 && err == nil; n-- { // repetition promotes a value
			err = m.single(req)
		}
	}
	return err
}

// randomFaults fails, drops or corrupts one operation in ten.
func randomFaults(seed uint64) diskFault {
	var mu sync.Mutex
	random := rand.New(rand.NewPCG(seed, 0))
	return func(op *disk.Op, start func(...*disk.Op)) {
		mu.Lock()
		fault, at := random.IntN(30), random.IntN(len(op.Data))
		mu.Unlock()
		switch {
		case fault == 0:
			op.Done(syscall.EIO)
		case fault == 1:
			op.Done(nil)
		case fault == 2 && !op.Write:
			done := op.Done
			op.Done = func(err error) {
				op.Data[at] ^= 1
				done(err)
			}
			fallthrough
		default:
			start(op)
		}
	}
}

func TestCacheModel(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	for _, kind := range []struct {
		name    string
		sizes   []int64
		covered func(*ssd.Stats) bool
	}{
		{"lossless", []int64{28 << 20, 14 << 20}, func(s *ssd.Stats) bool { return s.Relocated > 0 && s.Promoted > 0 }},
		{"full", []int64{4 << 20, 1 << 20}, func(s *ssd.Stats) bool { return s.Evicted > 0 && s.Hits > 0 }},
		{"faulty", []int64{16 << 20}, func(s *ssd.Stats) bool { return s.Corrupt > 0 && s.ReadErrors > 0 && s.Relocated > 0 }},
	} {
		for seed := range uint64(testutil.Size(1, 1, 20)) {
			t.Run(fmt.Sprint(kind.name, seed), func(t *testing.T) {
				if kind.name == "lossless" {
					testutil.SoakOnly(t)
				}
				c := newTestCache(t, kind.sizes...)
				c.files.RegionSize = 1 << 20
				if c.start(); kind.name == "faulty" {
					c.inject(randomFaults(seed))
				}
				if !slices.ContainsFunc(runCacheModel(c, seed, kind.name), kind.covered) {
					t.Error("the run has not covered what it is for")
				}
			})
		}
	}
}

// runCacheModel returns the counters of each run of the cache.
func runCacheModel(c *testCache, seed uint64, kind string) (runs []*ssd.Stats) {
	arena := store.NewArena(1<<30, 1<<20)
	defer arena.Close()
	model := store.New(store.Options{Log: store.NewCounter(0), Arena: arena, MaxItemSize: 1 << 20})
	var clients []*modelClient
	for i := range 3 {
		clients = append(clients, &modelClient{rand.New(rand.NewPCG(seed, uint64(i))), c, model, i * clientKeys, map[uint64]uint64{}, kind != "lossless"})
	}
	for _, event := range []string{"grow", "shrink", "restart", "truncate", "restart", "crash", "flush", ""} {
		if err := testutil.Concurrently(len(clients), func(i int) error { return clients[i].run(1200) }); err != nil {
			c.t.Fatalf("before %q: %v\n%+v", event, err, c.SSDCounters())
		}
		runs = append(runs, c.SSDCounters())
		switch c.time.Add(1000); event {
		case "grow":
			c.config.Memory = 2 * config.MinMemory
		case "shrink":
			c.config.Memory = config.MinMemory
		case "truncate":
			if kind == "faulty" {
				c.must(os.Truncate(c.files.Files[0].Path, 0))
			}
			continue
		case "crash":
			c.crash()
			clients[0].reference(store.Request{Op: store.Flush})
		case "flush":
			c.do(store.Request{Op: store.Flush})
			clients[0].reference(store.Request{Op: store.Flush})
		}
		c.start()
	}
	c.awaitLog("the cache starts empty: the previous run did not stop cleanly")
	return runs
}
