package replay

import (
	"fmt"
	"slices"
	"strings"

	"weensydb/internal/base/slot"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/storage/store"
)

// A promise is the record of a prepared transaction. A vote is the promise of one shard's part of a
// transaction across shards.
type promise struct {
	record
	decided bool // it is a vote whose effects have been applied
}

type promiseID struct {
	shard int
	name  string
}

func (r *record) promiseID() promiseID { return promiseID{r.shard, string(r.Effects[0].Key)} }

func (id promiseID) isVote() bool {
	return strings.HasPrefix(id.name, store.BriefPromise) || strings.HasPrefix(id.name, store.ClientPromise)
}

// awaitsDecision reports whether p is a vote with changes that have not been applied. A vote that only reads
// may be committed although its decision is lost.
func (p *promise) awaitsDecision() bool {
	changes := func(e store.Effect) bool { return e.Kind == store.Put || e.Kind == store.Remove }
	return p.promiseID().isVote() && !p.decided && slices.ContainsFunc(p.Effects, changes)
}

// promise keeps a copy of r.
func (s *state) promise(r *record) error {
	own, err := store.ParseRecord(r.AppendTo(nil))
	s.promises[r.promiseID()] = &promise{record: record{Record: own, position: r.position, shard: r.shard}}
	return err
}

// settle applies a commit or an abort.
func (s *state) settle(r *record) error {
	id := r.promiseID()
	p := s.promises[id]
	delete(s.promises, id)
	switch {
	case r.Effects[0].Kind == store.Aborted:
		return nil
	case p == nil:
		return fmt.Errorf("%w: the commit at position %d has no prepared transaction", ErrInconsistent, r.position)
	case p.awaitsDecision():
		return fmt.Errorf("%w: the commit at position %d has no decision", ErrInconsistent, r.position)
	case id.isVote():
		return nil
	}
	return s.perform(&p.record, r.position)
}

// votesOf returns the position of each shard's vote if e is a decision.
func votesOf(e *store.Effect) map[int]uint64 {
	if e.Kind != store.Annotate {
		return nil
	}
	return shard.Votes(string(e.Key), e.AppendValue(nil))
}

// vote returns the promise that a decision lists, or nil.
func (s *state) vote(decision *store.Effect, shard int, position uint64) *promise {
	p := s.promises[promiseID{shard, string(decision.Key)}]
	if p == nil || p.position != position {
		return nil
	}
	return p
}

// decide applies all votes if e is a decision. Their commits follow at different positions, between which
// the transaction would be incomplete.
func (s *state) decide(e *store.Effect, at uint64) error {
	for shard, position := range votesOf(e) {
		p := s.vote(e, shard, position)
		if p == nil {
			return fmt.Errorf("%w: the decision at position %d lacks the promise of shard %d", ErrInconsistent, at, shard)
		}
		p.decided = true
		if err := s.perform(&p.record, at); err != nil {
			return err
		}
	}
	return nil
}

// promisedWrites returns the writes that a shard has prepared, but neither committed nor aborted.
func (s *state) promisedWrites(shard int) map[writeID]bool {
	writes := map[writeID]bool{}
	for id, p := range s.promises {
		if id.shard != shard {
			continue
		}
		for _, e := range p.Effects {
			if e.Kind == store.Put {
				writes[writeID{slot.Of(e.Key), p.position}] = true
			}
		}
	}
	return writes
}

// prepared returns the number of the clients' open transactions.
func (s *state) prepared() (n int) {
	for id := range s.promises {
		if !id.isVote() {
			n++
		}
	}
	return n
}
