package lock

import (
	"fmt"
	"math"
	"slices"

	"pgregory.net/rapid"
)

// both is a Table and the model, with what they are asked.
type both struct {
	*rapid.T
	table    *Table
	model    *model
	log      []Change
	position uint64
	waiters  map[int64]*Waiter
	handles  int64
}

// checkModel runs random requests against the Table and the model.
func checkModel(r *rapid.T) {
	b := &both{T: r, table: New(modelOptions), waiters: map[int64]*Waiter{}}
	b.model = &model{now: 1000, boxes: map[string][]*modelMessage{}, answers: map[string]*modelAnswer{}}
	for range rapid.IntRange(1, 60).Draw(r, "steps") {
		switch rapid.IntRange(0, 9).Draw(r, "what") {
		case 0:
			b.model.now += rapid.SampledFrom([]int64{1, 5, 11, 70_000}).Draw(r, "ms")
		case 1:
			b.leave()
		case 2:
			b.restart()
		default:
			b.request()
		}
		b.settle()
		b.compare()
	}
}

func (b *both) draw() *Request {
	name := rapid.SampledFrom([]string{"a", "b"})
	r := &Request{
		Op:     rapid.SampledFrom([]Op{Lock, Lock, Lock, Renew, Unlock, Unlock, Fence, Send, Send, Receive, Take, Take, Ack, Ack}).Draw(b.T, "op"),
		Names:  []string{name.Draw(b.T, "name")},
		Number: rapid.Uint64Range(max(b.position, 6)-6, b.position).Draw(b.T, "number"),
		Token:  rapid.OneOf(rapid.Just(uint64(0)), rapid.Uint64Range(max(b.position, 4)-4, b.position)).Draw(b.T, "token"),
		TTL:    rapid.OneOf(rapid.Int64Range(1, 12), rapid.Just(int64(100_000))).Draw(b.T, "ttl"),
		Wait:   rapid.Int64Range(0, 12).Draw(b.T, "wait"),
		ID:     rapid.SampledFrom([]string{"", "x"}).Draw(b.T, "id"),
		Body:   []byte(rapid.SampledFrom([]string{"", "hello", "you", "a long letter"}).Draw(b.T, "body")),
	}
	if r.Op == Lock {
		r.Names = rapid.SliceOfN(name, 1, 2).Draw(b.T, "names")
	}
	return r
}

func (b *both) request() {
	r := b.draw()
	want := b.model.run(r, b.model.queue, b.position+1)
	allowed := b.table.Memory() + r.Cost()
	defer func() { b.within(allowed) }()
	d := b.table.Decide(r, b.model.now)
	b.commit(&d, want)
	if d.Status == Busy && r.Wait > 0 {
		b.wait(r)
	}
}

// within checks what the Table says about its memory.
func (b *both) within(allowed int64) {
	if used := b.table.Memory(); used > allowed {
		b.Fatalf("%d bytes, but %d were announced", used, allowed)
	}
}

func (b *both) wait(r *Request) {
	b.handles++
	w, former := b.table.Wait(r, b.handles, b.model.now)
	b.waiters[b.handles] = w
	waiter := &modelWaiter{b.handles, b.model.now + r.Wait, r}
	i := slices.IndexFunc(b.model.queue, func(w *modelWaiter) bool { return r.ID != "" && modelKey(w.request) == modelKey(r) })
	if (i >= 0) != (former != nil) {
		b.Fatalf("%+v took over %v; the model says %d", r, former, i)
	}
	if i < 0 {
		b.model.queue = append(b.model.queue, waiter)
		return
	}
	delete(b.waiters, former.Handle.(int64))
	b.model.queue[i] = waiter
}

// commit logs and applies a decision, and compares it with what the model says.
func (b *both) commit(d *Decision, want outcome) {
	if d.Effect.Kind != 0 {
		b.position++
		b.log = append(b.log, Change{b.position, d.Effect})
	}
	b.table.Apply(d, b.position, b.model.now)
	if d.Effect.Kind != 0 && b.table.Position() != b.position {
		b.Fatalf("the newest position is %d, not %d", b.table.Position(), b.position)
	}
	if got := (outcome{d.Status, d.Number, d.Token, string(d.Body)}); got != want {
		b.Fatalf("%+v; the model says %+v", got, want)
	}
}

// settle lets Next have its say.
func (b *both) settle() {
	late := b.model.pass()
	for {
		used := b.table.Memory()
		d, ok := b.table.Next(b.model.now)
		if !ok {
			break
		}
		want := outcome{}
		if d.Waiter != nil {
			want = b.answer(d.Waiter.Handle.(int64), late)
		}
		b.commit(&d, want)
		b.within(used) // who was admitted to the queue needs no more
	}
	b.model.forget()
	for handle := range b.waiters {
		if slices.Contains(late, handle) {
			b.Fatalf("%d should have been told that it has waited for long enough", handle)
		}
	}
	for i, w := range b.model.queue {
		if b.model.can(w.request, b.model.queue[:i]) {
			b.Fatalf("%+v should have been granted", w.request)
		}
	}
}

// answer is what the model tells one who has waited.
func (b *both) answer(handle int64, late []int64) outcome {
	delete(b.waiters, handle)
	if slices.Contains(late, handle) {
		return outcome{status: Busy}
	}
	i := slices.IndexFunc(b.model.queue, func(w *modelWaiter) bool { return w.handle == handle })
	want := b.model.run(b.model.queue[i].request, b.model.queue[:i], b.position+1)
	b.model.queue = slices.Delete(b.model.queue, i, i+1)
	return want
}

// leave is a waiter whose client has gone.
func (b *both) leave() {
	if len(b.model.queue) == 0 {
		return
	}
	i := rapid.IntRange(0, len(b.model.queue)-1).Draw(b.T, "who")
	handle := b.model.queue[i].handle
	b.model.queue = slices.Delete(b.model.queue, i, i+1)
	b.table.Leave(b.waiters[handle])
	delete(b.waiters, handle)
}

// restart loses those who wait, and replays the log or a snapshot; or goes on with
// what is in memory, as a replica that has become the leader.
func (b *both) restart() {
	for _, w := range b.waiters {
		b.table.Leave(w)
	}
	switch rapid.SampledFrom([]string{"log", "snapshot", "memory"}).Draw(b.T, "from") {
	case "log":
		b.table = replayAll(modelOptions, b.log)
	case "snapshot":
		b.table = replayAll(modelOptions, history(b.table))
	}
	b.table.Restart(b.model.now)
	b.model.restart()
	clear(b.waiters)
}

func (b *both) compare() {
	if due := b.table.Due(); due < math.MaxInt64 {
		_, early := b.table.Next(due - 1)
		if _, ok := b.table.Next(due); early || !ok {
			b.Fatalf("something is due at %d; before: %v, then: %v", due, early, ok)
		}
	}
	state := history(b.table)
	if got, want := describe(state), b.model.describe(); got != want {
		b.Fatalf("the Table has\n%s\nthe model\n%s", got, want)
	}
	copied := replayAll(modelOptions, state)
	if got, want := fmt.Sprint(history(copied)), fmt.Sprint(state); got != want {
		b.Fatalf("a snapshot gives\n%s\nnot\n%s", got, want)
	}
	if len(b.waiters) == 0 && copied.memory != b.table.memory {
		b.Fatalf("%d bytes, and %d in a copy", b.table.memory, copied.memory)
	}
}
