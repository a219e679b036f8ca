package shard

import (
	"maps"
	"math"
	"slices"
	"strings"
	"sync"

	"weensydb/internal/backend"
	"weensydb/store"
)

// outcomePrefix and the name of an attempt are the key of a participant's annotation with its outcome. The
// value is an encoded decision, which has no votes if the attempt was aborted.
const outcomePrefix = "outcome"

// outcomes indexes those annotations.
type outcomes struct {
	mu   sync.Mutex // guards kept; taken before the locks of the Table
	kept []keptOutcome
}

type keptOutcome struct {
	name     string
	position uint64 // at or after its record
}

func (o *outcomes) load(t *store.Table) {
	for _, key := range t.Shard().Annotations() {
		if name, ok := strings.CutPrefix(key, outcomePrefix); ok {
			o.kept = append(o.kept, keptOutcome{name, t.Position()})
		}
	}
}

func (o *outcomes) count() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.kept)
}

// remember logs the outcome of an attempt, unless that is empty or known.
func (p *participant) remember(name string, outcome []byte) store.Status {
	if len(outcome) == 0 {
		return store.OK
	}
	o, key := &p.outcomes, outcomePrefix+name
	o.mu.Lock()
	defer o.mu.Unlock()
	if p.table.Annotation(key) != nil {
		return store.OK
	}
	status := p.log(nil, []store.Effect{store.Annotation(key, outcome)})
	if status == store.OK {
		o.kept = append(o.kept, keptOutcome{name, p.table.Numbers().Position})
	}
	return status
}

// forgetOutcomes removes the outcomes up to a position, except for those in an encoded, sorted list of names.
func (p *participant) forgetOutcomes(through uint64, except []byte) store.Status {
	var needed []string
	in := backend.Decoder(except)
	backend.List(&in, &needed, math.MaxInt, in.String)
	if in.Bad {
		return store.Denied
	}
	o := &p.outcomes
	o.mu.Lock()
	defer o.mu.Unlock()
	var rest, obsolete []keptOutcome
	for _, k := range o.kept {
		if _, isNeeded := slices.BinarySearch(needed, k.name); isNeeded || k.position > through {
			rest = append(rest, k)
		} else {
			obsolete = append(obsolete, k)
		}
	}
	status := store.OK
	for batch := range slices.Chunk(obsolete, forgetBatch) {
		effects := make([]store.Effect, len(batch))
		for i, k := range batch {
			effects[i] = store.Annotation(outcomePrefix+k.name, nil)
		}
		if failure := p.log(nil, effects); failure != store.OK {
			status = failure
			rest = append(rest, batch...)
		}
	}
	o.kept = rest
	return status
}

// shared reports whether one participant may need another to learn the outcome.
func (d *decision) shared() bool { return len(d.votes)+len(d.silent) > 1 && !d.readOnly }

// toRemember returns the outcome that the participants log, or nil.
func (d *decision) toRemember(outcome kind) []byte {
	switch {
	case !d.shared():
		return nil
	case outcome == abortKind:
		return new(decision).encode()
	}
	return d.encode()
}

// noteMissedAbort keeps the outcome of an attempt until poll has seen each participant without its promise.
// Only the first attempts of an outage can have reached a shard, so the later ones are dropped.
func (c *coordinator) noteMissedAbort(d decision) {
	shards := slices.Clone(d.silent)
	for _, v := range d.votes {
		shards = append(shards, v.shard)
	}
	for _, id := range shards {
		if len(c.missedAborts[id]) < store.MaxPrepared {
			c.missedAborts[id] = append(c.missedAborts[id], d.name)
		}
	}
}

// releaseOutcomes lets a shard forget the outcomes that it had at an inspection, if no participant needs them.
func (c *coordinator) releaseOutcomes(s Shard, inspected *reply) {
	// Without the round, the outcomes could be those of a later coordinator.
	if !inspected.remembers || !c.confirm() {
		return
	}
	needed := slices.AppendSeq(c.local.table.Annotations(), maps.Keys(c.live))
	for _, other := range c.catalog.Shards {
		needed = append(needed, c.missedAborts[other.ID]...)
	}
	slices.Sort(needed)
	needed = slices.Compact(needed)
	var out backend.Codec
	backend.List(&out, &needed, math.MaxInt, out.String)
	c.insist([]Shard{s}, &message{kind: inspectKind, forget: true, numbers: inspected.numbers, data: out.Data})
}
