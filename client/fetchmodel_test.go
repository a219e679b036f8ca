package client

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/clients/lowlevel"
	"weensydb/internal/clients/recache"
	"weensydb/internal/testutil"
)

// A modelEvent happens at one step of a run. A step is a request to the cache, or a load.
type modelEvent string

const (
	refused     modelEvent = "error before the effect" // for a load: it fails
	lostReply   modelEvent = "lost reply"              // for a load: it panics
	lateReply   modelEvent = "reply after the context has ended"
	lateEffect  modelEvent = "effect after the error"
	contextEnds modelEvent = "context ends"
	otherDelete modelEvent = "another client deletes"
	otherSet    modelEvent = "another client sets"
	otherGet    modelEvent = "another client gets"
)

var modelEvents = []modelEvent{refused, lostReply, lateReply, lateEffect, contextEnds, otherDelete, otherSet, otherGet}

// modelStarts are the states that a key can begin in.
var modelStarts = []string{"missing", "fresh", "due", "undecodable", "abandoned placeholder", "abandoned reload", "invalidated"}

const (
	modelTTL, modelStale = time.Hour, time.Minute
	modelLease           = 10 * time.Second
	modelDeadline        = 100 * time.Millisecond
	modelLoadTime        = time.Millisecond
	modelLateness        = 700 * time.Millisecond // of late replies and effects
)

var errModelCache, errModelSource = &OpError{"Get", "", errors.New("the cache has failed")}, errors.New("the source has failed")

type modelItem struct {
	Item
	won, stale bool
}

// A fetchModel is a source and a cache with one key. Values are versions of the source.
type fetchModel struct {
	Cache
	traced bool // it records in a recache.Trace, as the real caches do; otherwise it is a fake

	mu       sync.Mutex // guards the rest
	item     *modelItem
	lastCAS  uint64
	source   int // the current version
	oldest   int // the version before which all have been deleted or replaced
	step     int
	script   map[int][]modelEvent
	happened map[modelEvent]bool
	loads    int
}

type modelCancelKey struct{}

func (m *fetchModel) put(value string, flags uint32, ttl time.Duration) {
	m.lastCAS++
	m.item = &modelItem{Item: Item{Value: []byte(value), Flags: flags, CAS: m.lastCAS, Expiry: expiryAfter(ttl)}}
}

func (m *fetchModel) expire() {
	if m.item != nil && !m.item.Expiry.IsZero() && !time.Now().Before(m.item.Expiry) {
		m.item = nil
	}
}

// plainGet wins a stale item, as mg does, and never loads it.
func (m *fetchModel) plainGet() {
	if m.item != nil && m.item.stale {
		m.item.won = true
	}
}

// apply is the server's side of r.
func (m *fetchModel) apply(r recache.Step) (recache.Result, error) {
	it := m.item
	switch {
	case r.Op == recache.Claim, r.Op == recache.Peek && it != nil:
		if it == nil {
			m.put("", 0, r.TTL)
		}
		ttl := time.Until(m.item.Expiry)
		wins := it == nil || !it.won && (it.stale || ttl < r.Early)
		it = m.item
		marks := recache.Marks{Won: wins, Lost: it.won, Stale: it.stale}
		it.won = it.won || wins
		return recache.Result{Value: it.Value, Flags: it.Flags, CAS: it.CAS, TTL: ttl, Marks: marks}, nil
	case it == nil:
		return recache.Result{}, ErrNotFound
	case it.CAS != r.CAS:
		return recache.Result{}, ErrExists
	case r.Op == recache.Store:
		m.put(string(r.Value), r.Flags, r.TTL)
	case r.TTL != 0:
		m.put(string(it.Value), it.Flags, r.TTL)
	default:
		m.put(string(it.Value), it.Flags, time.Until(it.Expiry))
	}
	m.item.stale = r.Op == recache.Reopen
	return recache.Result{}, nil
}

// begin starts a step, and returns its failure, if any.
func (m *fetchModel) begin(ctx context.Context) (failure modelEvent) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.expire()
	for _, event := range m.script[m.step] {
		switch m.happened[event] = true; event {
		case otherDelete:
			m.source++
			m.oldest, m.item = m.source, nil
		case otherSet:
			m.source++
			m.oldest = m.source
			m.put(strconv.Itoa(m.source), 0, modelTTL)
		case otherGet:
			m.plainGet()
		case contextEnds:
			ctx.Value(modelCancelKey{}).(context.CancelFunc)()
		default:
			failure = event
		}
	}
	m.step++
	return failure
}

// request sends a request, whose effect is do, through the events of its step.
func (m *fetchModel) request(ctx context.Context, do func() (recache.Result, error)) (recache.Result, error) {
	effect := func() (recache.Result, error) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.expire()
		return do()
	}
	failure := m.begin(ctx)
	if ctx.Err() != nil {
		return recache.Result{}, ctx.Err()
	}
	switch failure {
	case refused:
		return recache.Result{}, errModelCache
	case lostReply:
		effect()
		return recache.Result{Late: recache.Deliver()}, unknownIf(true, errModelCache)
	case lateEffect:
		time.AfterFunc(modelLateness, func() { effect() })
		return recache.Result{Late: recache.Deliver()}, unknownIf(true, errModelCache)
	case lateReply:
		reply, err := effect()
		select {
		case <-time.After(modelLateness):
			return reply, err
		case <-ctx.Done():
			late := make(chan recache.Result, 1)
			time.AfterFunc(modelLateness, func() { late <- reply })
			return recache.Result{Late: late}, unknownIf(true, ctx.Err())
		}
	}
	return effect()
}

func (m *fetchModel) execute(ctx context.Context, r recache.Step) (recache.Result, error) {
	return m.request(ctx, func() (recache.Result, error) { return m.apply(r) })
}

func (m *fetchModel) place(key string) recache.Place {
	return recache.Place{Key: key, Execute: m.execute}
}

func (m *fetchModel) trace(ctx context.Context) *recache.Trace {
	if !m.traced {
		return nil
	}
	return recache.TraceOf(ctx)
}

func (m *fetchModel) Get(ctx context.Context, key string) (Item, error) {
	m.trace(ctx).Read(key)
	r, err := m.execute(ctx, recache.Step{Op: recache.Peek})
	if err == nil {
		m.trace(ctx).Found(recache.Hit{CAS: r.CAS, Stale: r.Stale})
	}
	return Item{Key: key, Value: r.Value, Flags: r.Flags, CAS: r.CAS, Expiry: time.Now().Add(r.TTL)}, err
}

func (m *fetchModel) Add(ctx context.Context, key string, value []byte, options ...Option) error {
	_, err := m.request(ctx, func() (recache.Result, error) {
		if m.item != nil {
			return recache.Result{}, ErrNotStored
		}
		p := lowlevel.Apply(options)
		m.put(string(value), p.Flags, p.TTL)
		return recache.Result{}, nil
	})
	m.trace(ctx).Wrote(m.place, key, err)
	return err
}

func (m *fetchModel) CompareAndSwap(ctx context.Context, item Item) error {
	_, err := m.execute(ctx, recache.Step{Op: recache.Store, CAS: item.CAS, Value: item.Value, Flags: item.Flags, TTL: time.Until(item.Expiry)})
	m.trace(ctx).Wrote(m.place, item.Key, err)
	return err
}

func (m *fetchModel) load(ctx context.Context) (int, error) {
	m.mu.Lock()
	version := m.source
	m.loads++
	m.mu.Unlock()
	chans.Sleep(ctx, modelLoadTime) // Fetch keeps its time limit only if the loader respects its context
	switch m.begin(ctx) {
	case refused:
		return -1, errModelSource
	case lostReply:
		panic(errModelSource)
	case lateReply:
		<-ctx.Done()
		return -1, ctx.Err()
	}
	return version, nil
}

// A modelRun is one case of TestFetchModel.
type modelRun struct {
	kind     string // "direct", "wrapped" or "fake"
	tolerant bool   // with the options that hide errors
	start    string
	callers  int
	script   map[int][]modelEvent
}

// modelKeys makes keys unique, because all runs share reloads.
var modelKeys int

// fetch makes one call, and checks its duration and its result.
func (r modelRun) fetch(t *testing.T, m *fetchModel, key string, limit time.Duration) (version int, err error) {
	options := []FetchOption{ServeStale(modelStale), LoadTimeout(modelLease - time.Second), LoadIfUndecodable()}
	if r.tolerant {
		options = append(options, LoadIfDown(modelDeadline/4), StaleIfError())
	}
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	ended := make(chan time.Time, 1)
	context.AfterFunc(ctx, func() { ended <- time.Now() })
	m.mu.Lock()
	oldest := m.oldest
	m.mu.Unlock()
	defer func() {
		if p := recover(); p != nil && p != errModelSource {
			panic(p)
		}
	}()
	options = append(options, func(f *fetcher) {
		f.placeIn = func(Cache, string) (recache.Place, bool) { return m.place(key), r.kind == "direct" }
	})
	version, err = Fetch(context.WithValue(ctx, modelCancelKey{}, cancel), m, key, modelTTL, m.load, options...)
	explained := errors.Is(err, errModelSource) || ctx.Err() != nil && errors.Is(err, ctx.Err())
	switch {
	case ctx.Err() != nil && time.Since(<-ended) > 20*time.Millisecond:
		t.Error("Fetch has outlived its context")
	case err == nil && version < oldest:
		t.Errorf("Fetch returned version %d after version %d had replaced it", version, oldest)
	case err != nil && !explained && (r.tolerant || !errors.Is(err, errModelCache)):
		t.Errorf("unexpected error: %v", err)
	}
	return version, err
}

func (r modelRun) check(t *testing.T) {
	m := &fetchModel{traced: r.kind != "fake", source: 2, oldest: 1, script: r.script, happened: map[modelEvent]bool{}}
	switch r.start {
	case "fresh":
		m.put("2", 0, modelTTL)
	case "due", "abandoned reload":
		m.put("1", 0, modelStale/2)
		m.item.won = r.start != "due"
	case "undecodable":
		m.put("{", 0, modelTTL)
	case "abandoned placeholder":
		m.put("", 0, modelLease)
		m.item.won = true
	case "invalidated":
		m.put("1", 0, modelTTL)
		m.item.stale = true
	}
	modelKeys++
	key := strconv.Itoa(modelKeys)
	var callers sync.WaitGroup
	for range r.callers {
		callers.Go(func() { r.fetch(t, m, key, modelDeadline) })
	}
	callers.Wait()
	time.Sleep(modelLease / 2) // for the work in the background
	m.mu.Lock()
	if len(m.happened) == 0 && m.loads > 1 {
		t.Errorf("%d loads without a failure", m.loads)
	}
	m.script = nil
	if r.start != "invalidated" {
		m.plainGet()
	}
	// No client can release these claims, so they have to time out.
	unknown := m.happened[lateEffect] || r.start == "abandoned placeholder" || r.start == "abandoned reload"
	stolen := r.start == "invalidated" && m.happened[otherGet]
	m.mu.Unlock()

	if unknown || stolen {
		r.fetch(t, m, key, 5*time.Millisecond) // starts the clock of a stale item's claim
		time.Sleep(modelLease + time.Second)
	}
	if version, err := r.fetch(t, m, key, 10*time.Millisecond); version != m.source || err != nil {
		t.Errorf("after the failures, got version %d and %v, want %d", version, err, m.source)
	}
	loads := m.loads
	if version, _ := r.fetch(t, m, key, 10*time.Millisecond); version != m.source || m.loads != loads {
		t.Errorf("version %d is not cached", m.source)
	}
}

// TestFetchModel injects each event at each step, also with a failure of the next step, and then
// random combinations with several callers.
func TestFetchModel(t *testing.T) {
	testutil.Heavy(t)
	const steps, seed = 7, 54
	randomRuns := testutil.Pick(200, 1000)
	var bases, runs []modelRun
	for _, start := range modelStarts {
		for _, kind := range []string{"direct", "wrapped", "fake"} {
			if kind != "fake" || start != "invalidated" { // a fake has no marks
				bases = append(bases, modelRun{kind, false, start, 1, nil}, modelRun{kind, true, start, 1, nil})
			}
		}
	}
	for _, r := range bases {
		runs = append(runs, modelRun{r.kind, r.tolerant, r.start, 5, nil})
		for step := range steps {
			for _, event := range modelEvents {
				r.script = map[int][]modelEvent{step: {event}}
				runs = append(runs, r)
				r.script = map[int][]modelEvent{step: {event}, step + 1: {refused}}
				runs = append(runs, r)
			}
		}
	}
	random := rand.New(rand.NewPCG(seed, 0))
	for range randomRuns {
		r := bases[random.IntN(len(bases))]
		r.callers, r.script = 1+random.IntN(3), map[int][]modelEvent{}
		for range 2 + random.IntN(4) {
			step := random.IntN(steps * r.callers)
			r.script[step] = append(r.script[step], modelEvents[random.IntN(len(modelEvents))])
		}
		runs = append(runs, r)
	}
	synctest.Test(t, func(t *testing.T) {
		failed := slices.IndexFunc(runs, func(r modelRun) bool { r.check(t); return t.Failed() })
		if failed >= 0 {
			t.Logf("run %d of %d: %+v", failed, len(runs), runs[failed])
		}
		time.Sleep(releaseFor)
	})
}

// TestFetchDeadlineDuringLoad ends the context in the middle of a load, and delays the reply to the next request.
// TestFetchModel reaches this case only in rare orders of its goroutines.
func TestFetchDeadlineDuringLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const afterLoad = 2 // the steps before are the claim and the load
		m := &fetchModel{script: map[int][]modelEvent{afterLoad: {lateReply}}, happened: map[modelEvent]bool{}}
		deadline := modelLoadTime / 2
		began := time.Now()
		modelRun{kind: "direct"}.fetch(t, m, t.Name(), deadline)
		if took, want := time.Since(began), deadline+settleGrace; took != want {
			t.Errorf("Fetch took %v, want %v", took, want)
		}
		time.Sleep(releaseFor)
	})
}
