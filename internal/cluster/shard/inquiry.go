package shard

import (
	"maps"
	"math"
	"slices"
	"strings"

	"weensydb/internal/backend"
	"weensydb/internal/storehook"
	"weensydb/internal/textio"
	"weensydb/store"
)

// A Doubt is one shard's part of a transaction whose outcome no participant knows.
type Doubt struct {
	Transaction string   `json:"transaction"` // the same in all parts
	Shard       int      `json:"shard"`
	Keys        [][]byte `json:"keys"`              // that a commit would change
	Partial     bool     `json:"partial,omitempty"` // Keys is incomplete: a limit was reached, or the shard is too old
}

// KeyList formats the keys for a terminal or a log.
func (d *Doubt) KeyList() string {
	var words []string
	for _, key := range d.Keys {
		words = append(words, textio.Name(string(key)))
	}
	if d.Partial {
		words = append(words, "(not all keys are listed)")
	}
	return strings.Join(words, " ")
}

// Trim omits the keys that exceed a budget in bytes, and returns what is left of that.
func (d *Doubt) Trim(budget int) int {
	const overhead = 8 // of encoding a key
	for i, key := range d.Keys {
		budget -= len(key) + overhead
		if budget < 0 {
			d.Keys, d.Partial = d.Keys[:i], true
			return 0
		}
	}
	return budget
}

// maxInquiryKeys limits the keys in a shard's reply, in bytes.
const maxInquiryKeys = 1 << 20

// evidence is the data of the reply to an Inquiry. Releases before 0.5.0 send none.
type evidence struct {
	outcomes []decision
	parts    []Doubt // the keys of each promise in the reply
}

func (e *evidence) code(c *backend.Codec) {
	backend.List(c, &e.outcomes, math.MaxInt, func(d *decision) {
		c.String(&d.name)
		d.code(c)
	})
	backend.List(c, &e.parts, store.MaxPrepared, func(d *Doubt) {
		backend.List(c, &d.Keys, math.MaxInt, c.Bytes)
		c.Flags(&d.Partial)
	})
}

// evidence encodes the shard's outcomes, and the keys of its promises.
func (p *participant) evidence(promises []promise) []byte {
	var e evidence
	budget := maxInquiryKeys
	for _, open := range promises {
		part := Doubt{Keys: storehook.ChangedKeys(p.config.Table, open.name)}
		budget = part.Trim(budget)
		e.parts = append(e.parts, part)
	}
	p.outcomes.mu.Lock()
	defer p.outcomes.mu.Unlock()
	for _, k := range p.outcomes.kept {
		e.outcomes = append(e.outcomes, parseDecision(k.name, p.table.Annotation(outcomePrefix+k.name)))
	}
	var out backend.Codec
	e.code(&out)
	return out.Data
}

// Inquiry returns the message whose replies Findings.Add takes.
func Inquiry() []byte { return (&message{kind: inspectKind, inquire: true}).encode() }

// Findings are what the participants know about their transactions without shard 0. The zero value is empty.
type Findings struct {
	outcomes map[string]decision
	open     []openPart
	answered []int // shards
}

type openPart struct {
	promise
	doubt Doubt
}

// Add takes the reply of a shard, and reports false if there was none.
func (f *Findings) Add(shard int, reply []byte) bool { return f.add(shard, new(parseReply(reply))) }

func (f *Findings) add(shard int, r *reply) bool {
	var e evidence
	in := backend.Decoder(r.data)
	if len(r.data) > 0 {
		e.code(&in)
	}
	if r.status != store.OK || in.Bad {
		return false
	}
	if f.outcomes == nil {
		f.outcomes = map[string]decision{}
	}
	for _, d := range e.outcomes {
		f.outcomes[d.name] = d
	}
	for i, p := range r.promises {
		part := Doubt{Partial: true}
		if i < len(e.parts) {
			part = e.parts[i]
		}
		part.Transaction, part.Shard = strings.TrimSpace(p.name), shard
		f.open = append(f.open, openPart{p, part})
	}
	f.answered = append(f.answered, shard)
	return true
}

// Doubts returns the open parts without a known outcome, except for those that only read.
func (f *Findings) Doubts() (doubts []Doubt) {
	for _, p := range f.open {
		_, decided := f.outcomes[p.name]
		mayWrite := len(p.doubt.Keys) > 0 || p.doubt.Partial
		if !decided && mayWrite {
			doubts = append(doubts, p.doubt)
		}
	}
	return doubts
}

// unfinished returns the commits that a participant may not have applied, by name.
func (f *Findings) unfinished() (commits []decision) {
	open := map[vote]bool{}
	for _, p := range f.open {
		open[vote{p.doubt.Shard, p.position}] = true
	}
	waits := func(v vote) bool { return open[v] || !slices.Contains(f.answered, v.shard) }
	for _, name := range slices.Sorted(maps.Keys(f.outcomes)) {
		if d := f.outcomes[name]; slices.ContainsFunc(d.votes, waits) {
			commits = append(commits, d)
		}
	}
	return commits
}

// adoptOutcomes logs the decisions that a recovered shard 0 has lost, as far as participants know them, and
// reports whether it has succeeded. patrol later commits those, and aborts the promises without a decision.
func (c *coordinator) adoptOutcomes() bool {
	var f Findings
	others := slices.DeleteFunc(c.catalog.Serving(), func(s Shard) bool {
		return s.ID == 0 || c.givenUp[s.ID] && c.silent[s.ID]
	})
	for i, r := range c.callAll(others, &message{kind: inspectKind, inquire: true}) {
		if id := others[i].ID; !f.add(id, r) && !c.givenUp[id] {
			c.setProblem("the recovered shard 0 waits for %s", missingShard(id))
			return false
		}
	}
	if c.stopped {
		return false
	}
	pending, ok := c.settleDecided(&f)
	if !ok {
		return false
	}
	commits := f.unfinished()
	for _, d := range commits {
		known := c.local.table.Annotation(d.name) != nil
		if !known && c.local.log(nil, []store.Effect{store.Annotation(d.name, d.encode())}) != store.OK {
			return false
		}
	}
	if len(commits) > 0 {
		c.config.Logger.Info("completing the transactions that participants have committed", "count", len(commits))
	}
	f.open = slices.DeleteFunc(f.open, func(p openPart) bool {
		return slices.Contains(pending, p.name) || c.local.table.Annotation(p.name) != nil
	})
	for _, d := range f.Doubts() {
		c.config.Logger.Error("aborting a transaction whose outcome was lost with shard 0; it may have been acknowledged",
			"transaction", d.Transaction, "of_shard", d.Shard, "keys", d.KeyList())
	}
	return true
}

// settleDecided ends the clients' promises whose end the survivor has missed, and returns the attempts of the others.
func (c *coordinator) settleDecided(f *Findings) (pending []string, ok bool) {
	open, _ := c.config.Table.Prepared()
	for _, h := range open {
		_, attempt, _ := c.local.table.Promise(h.Name)
		d, decided := f.outcomes[attempt]
		if !decided {
			pending = append(pending, attempt)
			continue
		}
		req := store.Request{Op: store.Abort, Key: []byte(h.Name), Coordinated: true}
		if len(d.votes) > 0 {
			req.Op = store.Commit
		}
		var res store.Result
		c.config.Engine.Execute(&req, &res, nil)
		if res.Status != store.OK {
			return nil, false
		}
	}
	return pending, true
}
