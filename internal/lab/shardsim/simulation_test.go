package shardsim

import (
	"errors"
	"flag"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/linear"
	"weensydb/sim"
	"weensydb/trace"
)

var (
	seed   = flag.Uint64("seed", testutil.DefaultSeed(), "the first seed")
	seeds  = flag.Int("seeds", testutil.Pick(35, 250), "the number of runs")
	traces = flag.String("trace", "", "write the trace of a failure to this file")
)

func stress() Config {
	return Config{
		Shards: 3, Calm: 450 * time.Millisecond, judge: linearizable,
		Faults: sim.Model{Even: true, Loss: 0.03, Repeat: 0.05, Delay: 30 * time.Millisecond, Crashes: 2, Pauses: 1, Cuts: 2, Clogs: 1},
	}
}

func TestSearch(t *testing.T) {
	var mu sync.Mutex
	covered, c := map[string]int{}, stress()
	c.judge = func(r *run) error {
		err := linearizable(r)
		mu.Lock()
		defer mu.Unlock()
		for what, n := range r.counts {
			covered[what] += n
		}
		return err
	}
	s := Scenario(c)
	r := sim.Search{Scenario: s, First: *seed, Runs: *seeds}.Run(t.Context())
	t.Logf("%d runs from seed %d, %d steps, %v: %v", r.Runs, *seed, r.Steps, r.Took, covered)
	if r.First != nil {
		if *traces != "" {
			var text strings.Builder
			must(trace.WriteText(&text, r.First.Trace(s)))
			must(os.WriteFile(*traces, []byte(text.String()), 0o600))
		}
		t.Fatal(r.First)
	}
	mustCover := *seeds >= 1000 || (*seed == 1 && *seeds >= 100)
	for _, what := range []string{"move", "shard removed", "backup", "flush", "prepared transaction", "round lost", "request skipped", "outcome unknown", "exchange"} {
		if covered[what] == 0 && mustCover {
			t.Errorf("no run covered %q", what)
		}
	}
}

func TestRunsRepeat(t *testing.T) {
	s := Scenario(stress())
	var texts [2]strings.Builder
	for i := range texts {
		recorded, _ := s.Trace(*seed, nil)
		must(trace.WriteText(&texts[i], recorded))
	}
	if texts[0].Len() == 0 || texts[0].String() != texts[1].String() {
		t.Error("two runs of one seed differ")
	}
}

// TestUnsettledRuns checks that a safety violation takes precedence, and that unanswered requests cause none.
func TestUnsettledRuns(t *testing.T) {
	broken := stress()
	broken.judge = func(*run) error { return errors.New("a stale read") }
	cutShort := func(c Config, seed uint64) *sim.Failure {
		s := Scenario(c)
		s.End = c.Calm / 3
		return sim.NewWorld(s).Replay(seed, nil, nil)
	}
	if f := cutShort(broken, *seed); f == nil || f.Invariant != Linearizable {
		t.Errorf("got %v, want a violation of %q", f, Linearizable)
	}
	for i := range uint64(*seeds) {
		if f := cutShort(stress(), *seed+i); f == nil || f.Invariant != Settled {
			t.Fatalf("got %v, want a violation of %q", f, Settled)
		}
	}
}

func linearizable(r *run) error {
	h := linear.NewHistory(make([]linear.Group, 1))
	h.Sharded = true
	for _, o := range r.history {
		op, got := translate(&o.Request, &o.Outcome)
		switch backend.StatusOf(&o.Request, o.Status).Stage {
		case backend.Unknown:
			// The search is exponential in these. One that is left out must have had no effect. A flush takes
			// effect before it has a result, so the next coordinator may have completed it.
			r.counts["outcome unknown"]++
			if o.Op == store.Flush || r.clients[o.client].succeeded[o.window] {
				h.AddAt(o.client, op, o.call, o.back, linear.Answer{Unknown: true})
			}
		case backend.Executed:
			if r.counts["register request"]++; o.Op == store.Exchange && o.Status == store.OK {
				r.counts["exchange"]++
			}
			h.AddAt(o.client, op, o.call, o.back, got)
		}
	}
	for _, c := range r.clients {
		for _, req := range c.unanswered {
			op, _ := translate(&req, &store.Outcome{Status: backend.Skipped})
			h.AddAt(c.number, op, 0, r.instant+1, linear.Answer{Unknown: true})
		}
	}
	return h.Check()
}

var verbs = map[store.Op]linear.Op{
	store.Get: {Verb: linear.Get}, store.Set: {Verb: linear.Store}, store.Add: {Verb: linear.Store, Mode: linear.ModeAdd},
	store.Append: {Verb: linear.Store, Mode: linear.ModeAppend}, store.Delete: {Verb: linear.Remove},
	store.Exchange: {Verb: linear.Exch, Dialect: linear.Weensy}, store.Flush: {Verb: linear.Flush}, store.Transact: {Verb: linear.Transact},
}

func translate(req *store.Request, out *store.Outcome) (op linear.Op, got linear.Answer) {
	op, got.Status = verbs[req.Op], linear.Status(out.Status)
	op.Key, op.Other, op.Value = max(0, slices.Index(registers[:], string(req.Key))), max(0, slices.Index(registers[:], string(req.Key2))), string(req.Value)
	switch tx := req.Tx; {
	case tx != nil:
		ops, answers := make([]linear.Op, len(tx.Requests)), make([]linear.Answer, len(tx.Requests))
		for i := range ops {
			ops[i], answers[i] = translate(&tx.Requests[i], &tx.Outcomes[i])
		}
		if op.Parts, got.Failed = &ops, tx.Failed; out.Status == store.OK {
			got.Parts, got.Number = &answers, tx.Number
		}
	case out.Status == store.OK:
		if got.Token, got.ID, got.OtherID = out.Item.CAS, out.Item.ID, out.ID2; req.Op == store.Get {
			got.Value = new(string(out.Value))
		}
	}
	return op, got
}
