package shard

import (
	"slices"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
)

// A part is what one participant prepares in an attempt.
type part struct {
	shard *Shard
	steps []int // the index of each request in the whole
	tx    store.Transaction
	call  *call
}

// gatherVotes prepares all parts, and puts their outcomes into the span. It reports false if a shard is unavailable.
func (c *coordinator) gatherVotes(t *transaction, d *decision) (reached bool) {
	parts := t.divide(c.catalog, d.name)
	for _, p := range parts {
		p.call = c.start(p.shard, &message{kind: prepareKind, tx: &p.tx, large: t.large})
	}
	reached, t.lacked, t.mayPipeline = true, 0, true
	t.tooMany, t.shareTaken = false, false
	res := results.Get().(*store.Result)
	defer recycle(res)
	for _, p := range parts {
		r := c.finish(p.call)
		t.mayPipeline = t.mayPipeline && r.more
		in := backend.Decoder(r.data)
		p.tx.Outcomes = make([]store.Outcome, len(p.steps))
		if codeVote(&in, &p.tx, res); in.Bad {
			reached = false
			d.silent = append(d.silent, p.shard.ID)
			continue
		}
		if p.tx.Number != 0 { // it may have promised only to keep a failure true
			d.votes = append(d.votes, vote{p.shard.ID, p.tx.Number})
			c.local.follow(store.Numbers{Position: p.tx.Number})
			t.span.BeforeFlush = t.span.BeforeFlush || r.scheduled && !r.flushed
			t.span.AfterFlush = t.span.AfterFlush || r.flushed
		}
		if res.Status == backend.VoteTooLarge {
			t.lacked += res.ValueLen
		}
		t.tooMany = t.tooMany || res.Status == store.TooMany
		t.shareTaken = t.shareTaken || r.shareTaken
		t.learn(p, &res.Outcome)
	}
	return reached
}

// divide resets the span, except for its guesses, and returns the parts of shards other than 0.
func (t *transaction) divide(catalog *Catalog, name string) (parts []*part) {
	t.span.Wrong, t.span.BeforeFlush, t.span.AfterFlush = false, false, false
	for i := range t.span.Steps {
		req, step := &t.whole.Tx.Requests[i], &t.span.Steps[i]
		a, b := catalog.ownersOf(req)
		if step.Foreign, step.Outcome = [2]bool{a != 0, b != 0}, (store.Outcome{}); a != b && step.Guess == nil {
			step.Guess = new([2]store.Outcome)
		}
		for side, id := range [...]int{a, b} {
			if id == 0 || side == 1 && a == b {
				continue
			}
			n := slices.IndexFunc(parts, func(p *part) bool { return p.shard.ID == id })
			if n < 0 {
				n, parts = len(parts), append(parts, &part{shard: catalog.Find(id), tx: store.Transaction{Name: name, Span: new(store.Span)}})
			}
			p := parts[n]
			p.steps, p.tx.Requests = append(p.steps, i), append(p.tx.Requests, *req)
			p.tx.Span.Steps = append(p.tx.Span.Steps, store.Step{Foreign: [2]bool{a != id, b != id}, Guess: step.Guess})
		}
	}
	return parts
}

// learn records the vote of a participant in the span. Shard 0 then executes the whole transaction, and
// takes the outcomes of that participant's steps from there.
func (t *transaction) learn(p *part, voted *store.Outcome) {
	status := voted.Status
	t.copyOutcomes(p)
	if status == backend.VoteTooLarge {
		t.large = true
	}

	guessedWrong := p.tx.Span.Wrong
	repeated := status == store.OK && p.tx.Repeated // It was prepared already, so no step was executed.
	switch {
	case guessedWrong:
		// The attempt cannot commit. No step is marked, so that shard 0 goes on and corrects its own guesses too.
		t.span.Wrong = true
	case repeated, isTransient(status):
		t.markUndecided(p)
	case status != store.OK:
		t.markFailed(p, voted)
	}
}

// copyOutcomes copies the results of a participant's steps into the span. An exchange between two shards
// gets half of its result from each, in either order, so neither half may overwrite the other.
func (t *transaction) copyOutcomes(p *part) {
	for inPart, inWhole := range p.steps {
		step := &t.span.Steps[inWhole]
		voted := &p.tx.Span.Steps[inPart]
		outcome := p.tx.Outcomes[inPart]
		ownsOnlyFirstKey := voted.Foreign[1]
		ownsOnlySecondKey := voted.Foreign[0]
		switch {
		case ownsOnlySecondKey:
			step.Guess[1] = voted.Guess[1]
			step.Outcome.ID2 = outcome.ID2
		case ownsOnlyFirstKey:
			step.Guess[0] = voted.Guess[0]
			// The vote for the second key may already have set these two fields.
			outcome.Status = step.Outcome.Status
			outcome.ID2 = step.Outcome.ID2
			step.Outcome = outcome
		default:
			step.Outcome = outcome
		}
	}
}

// markUndecided makes shard 0 give up the attempt at the participant's first step. From there on, not even a
// failure may be reported to the client, because it could follow from a guess that no shard has checked.
func (t *transaction) markUndecided(p *part) {
	first := &t.span.Steps[p.steps[0]]
	first.Outcome.Status = store.Elsewhere
}

// markFailed makes the transaction fail at the step that the participant has rejected.
func (t *transaction) markFailed(p *part, voted *store.Outcome) {
	// Failed counts from 1. It is 0 if the part has failed as a whole, which is attributed to its first step.
	number := min(max(p.tx.Failed, 1), len(p.steps))
	step := &t.span.Steps[p.steps[number-1]]

	// If the other shard of an exchange has not checked its guess, this failure may be a false one.
	undecided := step.Outcome.Status == store.Elsewhere
	if !undecided {
		step.Outcome.Status, step.Outcome.Number = voted.Status, voted.Number
	}
}

// copyRefusal adds the cause to the result of an attempt that a participant has refused with store.NoMemory.
// Shard 0 repeats only the status.
func (t *transaction) copyRefusal() {
	failed := t.whole.Tx.Failed
	if t.result.Status != store.NoMemory || failed == 0 || failed > len(t.span.Steps) {
		return
	}
	if voted := &t.span.Steps[failed-1].Outcome; voted.Status == store.NoMemory {
		t.result.Number = voted.Number
	}
}

// isTransient reports whether a participant that voted with a status may prepare its part in a later attempt.
func isTransient(status store.Status) bool {
	switch status {
	case store.TooMany, store.LogFailed, store.Elsewhere, backend.VoteTooLarge:
		return true
	}
	return backend.Again(status)
}
