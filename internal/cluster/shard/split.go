package shard

import (
	"slices"
	"sync"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/admission/order"
	"weensydb/internal/storage/store"
)

// A Splitter divides the windows of a node's clients among the shards. It is safe for concurrent use.
type Splitter struct {
	Catalog func() *Catalog // the newest that the node has seen; not nil
	// Route is route.Sender.Send for the channel to a shard.
	Route func(to *Shard, w *backend.Window, t *backend.Ticket, waiter bool)
	// Isolated reports whether clients should try another node: this one is stopping, or reaches no shard.
	Isolated func() bool
	// ReachesAll is as in Config.
	ReachesAll func() bool

	Now   func() time.Duration // a monotonic clock
	After func(pause time.Duration, f func())
	Wait  time.Duration // for a slot that no shard serves
}

// A split is a window on its way. It proceeds in phases, each of which divides the open requests by one
// catalog and waits for all parts. The requests of a slot therefore keep their order.
type split struct {
	*Splitter
	window    *backend.Window
	ticket    *backend.Ticket
	waiter    bool
	entries   []entry
	allowance int
	began     time.Duration
	stalled   time.Duration // since when no request has been answered; 0 before the first refusal
	moved     uint64        // Catalog.Moved of this phase
	delayed   bool
	failure   store.Status // of the whole window

	mu        sync.Mutex // guards the rest
	parts     []*splitPart
	pending   int // parts, and 1 while they are being sent
	sending   bool
	abandoned bool
}

// An entry is a request of a split.
type entry struct {
	request, result []byte // encoded; result is nil while the request is open
	effects         bool
	quiet           bool // see backend.Window.Quiet
	skipped         bool // the session executes it later by itself, or ends there
}

func (e entry) open() bool { return e.result == nil }

// A splitPart has the requests of a split for one shard.
type splitPart struct {
	shard   int
	entries []int
	window  backend.Window
	ticket  backend.Ticket
}

// Send is route.Sender.Send for the whole cluster.
func (s *Splitter) Send(w *backend.Window, t *backend.Ticket, waiter bool) {
	f := &split{Splitter: s, window: w, ticket: t, waiter: waiter, entries: make([]entry, w.Count), allowance: w.Allowance, began: s.Now()}
	t.Cancel = f.abandon
	parts := f.send()
	if p := parts[0]; len(parts) == 1 && p.window.Flight != nil {
		w.Flight = &shardFlight{s, p.shard, p.window.Flight}
	}
}

// A shardFlight is a window whose requests have all gone to one shard. Only that shard's leader knows
// whether they were executed, so only a window for the same shard can be chained to it.
type shardFlight struct {
	splitter *Splitter
	shard    int
	sent     backend.Flight
}

// Chain implements backend.Flight. next needs no split: if a slot has moved, the session sends the rest again.
func (f *shardFlight) Chain(next *backend.Window, t *backend.Ticket) bool {
	catalog := f.splitter.Catalog()
	for in := backend.Decoder(next.Requests.Data); len(in.Data) > 0; {
		var req store.Request
		in.Request(&req)
		if in.Bad || catalog.destination(&req) != f.shard {
			return false
		}
	}
	next.Part = catalog.part()
	chained := f.sent.Chain(next, t)
	if next.Flight != nil {
		next.Flight = &shardFlight{f.splitter, f.shard, next.Flight}
	}
	return chained
}

// divide returns the parts for the open requests.
func (f *split) divide(catalog *Catalog) (parts []*splitPart, open int) {
	var byShard [MaxShards]*splitPart
	in := backend.Decoder(f.window.Requests.Data)
	req := new(store.Request)
	for i := range f.entries {
		e, rest := &f.entries[i], in.Data
		if e.result != nil {
			in.Data = rest[len(e.request):]
			continue
		}
		*req = store.Request{}
		in.Request(req)
		e.request, e.effects = rest[:len(rest)-len(in.Data)], backend.HasEffects(req)
		e.quiet = len(f.window.Requests.Data)-len(rest) < f.window.Quiet
		id := 0
		if !in.Bad { // or shard 0 names the limit that it exceeds
			id = catalog.destination(req)
		}
		p := byShard[id]
		if p == nil {
			p = &splitPart{shard: id, window: backend.Window{Brief: f.window.Brief, Patient: f.window.Patient}}
			p.window.Deadline = f.window.Deadline
			p.window.Split, p.window.Place, p.window.Part = true, f.window.Place, catalog.part()
			p.window.Part.Coordinated = id == 0 && !in.Bad && catalog.leavesShardZero(req)
			byShard[id], parts = p, append(parts, p)
		}
		w := &p.window
		if w.Count == 0 {
			w.Requests.Data = slices.Clip(e.request)
		} else {
			w.Requests.Data = append(w.Requests.Data, e.request...)
		}
		w.Writes = w.Writes || !in.Bad && backend.Writes(req)
		if e.quiet {
			w.Quiet = len(w.Requests.Data)
		}
		p.entries, w.Count, w.Effects, open = append(p.entries, i), w.Count+1, w.Effects || e.effects, open+1
	}
	return parts, open
}

func (c *Catalog) part() order.Part { return order.Part{Division: c.Moved + 1} }

// send begins a phase, and returns its parts.
func (f *split) send() []*splitPart {
	catalog := f.Catalog()
	f.moved = catalog.Moved
	parts, open := f.divide(catalog)
	f.mu.Lock()
	f.parts, f.pending, f.sending = parts, len(parts)+1, true
	f.mu.Unlock()
	for _, p := range parts {
		// Only the first request may wait for another client, or it would delay the replies before it.
		first := p.entries[0] == 0
		if p.window.Allowance = max(0, f.allowance) / open * p.window.Count; first {
			p.window.Allowance = max(p.window.Allowance, min(f.ticket.Need, f.window.Allowance))
		}
		p.ticket.Impatient, p.ticket.Grant = f.ticket.Impatient || !first, f.ticket.Grant
		if len(parts) > 1 {
			p.window.HasKey = func(key string) bool { return catalog.Owner([]byte(key)) == p.shard }
		}
		p.ticket.SetWake(f.arrive)
		f.Route(catalog.Find(p.shard), &p.window, &p.ticket, f.waiter)
	}
	f.mu.Lock()
	f.sending = false
	abandoned := f.abandoned
	f.mu.Unlock()
	if abandoned {
		f.abandon()
	}
	f.arrive()
	return parts
}

func (f *split) abandon() {
	f.mu.Lock()
	parts := f.parts
	if f.abandoned = true; f.sending {
		parts = nil
	}
	f.mu.Unlock()
	for _, p := range parts {
		if p.ticket.Cancel != nil {
			p.ticket.Cancel()
		}
	}
}

// arrive counts a part. After the last, it answers the window or begins the next phase.
func (f *split) arrive() {
	f.mu.Lock()
	f.pending--
	last := f.pending == 0
	f.mu.Unlock()
	if !last {
		return
	}
	progress := false
	for _, p := range f.parts {
		f.delayed = f.delayed || p.ticket.Delayed
		f.window.Resent = f.window.Resent || p.window.Resent
		progress = f.take(p) || progress
	}
	switch now := f.Now(); {
	case !slices.ContainsFunc(f.entries, entry.open):
		f.deliver()
	case progress:
		f.stalled = 0
		f.resume()
	case f.stalled == 0:
		f.stalled = now
		fallthrough
	default:
		f.After(backoff(now-f.stalled), f.resume)
	}
}

// left reports whether the client has ended its input, and whether the window has taken long. After both, the
// client may have retried elsewhere. One that half-closes during a transfer or a move still gets its results.
func (f *split) left() (left, long bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.abandoned, f.Now()-f.began > f.Wait/10
}

// resume begins another phase, unless that is too late.
func (f *split) resume() {
	f.window.Resent = true
	var waited time.Duration
	if f.stalled != 0 {
		waited = f.Now() - f.stalled
	}
	f.delayed = f.delayed || waited > f.Wait/10
	if waited >= f.Wait {
		f.window.Place.Disband()
	}
	left, long := f.left()
	expired := waited >= f.Wait || f.ticket.Discarded()
	deserted := left && long && f.delayed && f.window.Effects
	status := backend.Unavailable
	if (expired || deserted) && f.ReachesAll() {
		status = backend.ShardBusy
	}
	for i, e := range f.entries {
		if e.open() && (expired || deserted && !e.quiet) {
			f.fail([]int{i}, status)
		}
	}
	if slices.ContainsFunc(f.entries, entry.open) {
		f.send()
	} else {
		f.deliver()
	}
}

// take moves the results of a part to their entries, and reports whether there were any.
func (f *split) take(p *splitPart) (progress bool) {
	answer, failure := p.window.Answer()
	if failure == backend.NoLeader && !f.Isolated() && !p.window.Expired() {
		if left, long := f.left(); left && !long || f.Catalog().Moved != f.moved {
			return false
		}
		failure = backend.Unavailable
	}
	if failure != store.OK {
		f.fail(p.entries, failure)
		return true
	}
	in := backend.Decoder(answer)
	res := results.Get().(*store.Result)
	defer recycle(res)
	for n, i := range p.entries {
		rest := in.Data
		if len(rest) == 0 {
			return n > 0
		}
		in.Result(&store.Request{}, res, f.window.Brief)
		if len(f.entries) == 1 {
			in.Data = nil // the results of its steps or its lock follow
		}
		switch result := rest[:len(rest)-len(in.Data)]; {
		case res.Status == store.Elsewhere:
			return n > 0
		case res.Status == backend.Skipped:
			f.fail(p.entries[n:], backend.Skipped)
			f.entries[i].result = result // it has the size
			return true
		case res.Status == store.TimedOut && p.ticket.Impatient && !f.ticket.Impatient:
			f.fail(p.entries[n:], backend.Skipped)
			return true
		default:
			f.entries[i].result, f.allowance = result, f.allowance-len(res.Value)
		}
	}
	return true
}

// fail answers entries with a status instead of a result from their shard.
func (f *split) fail(entries []int, status store.Status) {
	if len(f.entries) == 1 && status != backend.Skipped {
		f.failure = status
	}
	var out backend.Codec
	out.Result(&store.Request{}, &store.Result{Outcome: store.Outcome{Status: status}}, f.window.Brief)
	for _, i := range entries {
		e := &f.entries[i]
		e.result = out.Data
		e.skipped = status == backend.Skipped || status == backend.NoLeader
		e.effects = e.effects && status == backend.Unsettled
	}
}

// deliver answers the window. It ends at a skipped request, unless a later one has had an effect.
func (f *split) deliver() {
	end, size := len(f.entries), 0
	for i := end - 1; i >= 0 && !f.entries[i].effects; i-- {
		if f.entries[i].skipped {
			end = i + 1
		}
	}
	for _, e := range f.entries[1:end] {
		size += len(e.result)
	}
	answer := slices.Grow(slices.Clip(f.entries[0].result), size)
	for _, e := range f.entries[1:end] {
		answer = append(answer, e.result...)
	}
	f.ticket.Delayed = f.delayed
	f.window.Deliver(f.ticket, answer, true, f.failure)
}
