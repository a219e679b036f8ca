package route

import (
	"bytes"
	"context"
	"errors"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
)

// A query is a backend.Query as it travels. It is encoded with gob, so that a release can add statistics.
type query struct {
	Query   backend.Query // without Err, and without the parts of the Cursor that follow
	Failure failure

	Prefix   string
	KeysOnly bool
	Place    uint32
	Page     []store.Copied
	Held     []string // the Cursor's, if it has one
}

func encodeQuery(q *backend.Query) []byte {
	sent := query{Query: *q, Failure: failureOf(q.Err), Place: q.Cursor.Place()}
	sent.Query.Err = nil
	c := &sent.Query.Cursor
	sent.Prefix, sent.KeysOnly, sent.Page = c.Prefix, c.KeysOnly, c.Page
	if c.Held != "" {
		sent.Held = []string{c.Held}
	}
	c.Prefix, c.KeysOnly, c.Page, c.Held, c.Position = "", false, nil, "", 0
	return sent.marshal()
}

func decodeQuery(b []byte, q *backend.Query) bool {
	var got query
	if err := got.unmarshal(b); err != nil {
		return false
	}
	if got.Place > store.EndPlace || uint(got.Query.Bucket) >= store.Buckets {
		return false
	}
	*q = got.Query
	q.Err = got.Failure.err()
	c := &q.Cursor
	c.Prefix, c.KeysOnly, c.Page = got.Prefix, got.KeysOnly, got.Page
	c.Seek(got.Place)
	if len(got.Held) > 0 {
		c.Held = got.Held[0]
	}
	return true
}

var errInvalidAnswer = errors.New("the leader's answer to a query cannot be decoded")

// takeAnswer completes q with the answer to its call, which is nil if there was no leader.
func (r *Router) takeAnswer(q *backend.Query, answer []byte) {
	if answer == nil {
		q.Err = backend.ErrNoLeader
	} else if !decodeQuery(answer, q) {
		q.Err = errInvalidAnswer
		r.config.Logger.Warn(errInvalidAnswer.Error(), "bytes", len(answer)) // a session does not show the text
	}
	q.Barrier = 0
}

// Query implements backend.Backend.
func (r *Router) Query(q *backend.Query, t *backend.Ticket) bool {
	ctx, cancel := context.WithCancel(context.Background())
	question := q.Question()
	f := r.start(questionCall(&question), func(answer []byte) {
		go func() { // decoding would delay the answers behind this one
			defer cancel()
			r.takeAnswer(q, answer)
			if q.Kind == backend.Page && q.Err != nil { // A leader of 0.7.0 drops the fields that it does not know.
				q.Cursor, q.Settled = question.Cursor, question.Settled
			}
			if q.Kind == backend.Page && errors.Is(q.Err, errors.ErrUnsupported) {
				q.Err = r.sortPage(ctx, q)
			}
			t.Complete()
		}()
	})
	t.Cancel = func() {
		cancel()
		r.sender.Abandon(f)
	}
	return false
}

func questionCall(q *backend.Query) *call {
	return &call{kind: queryCall, query: encodeQuery(new(q.Question()))}
}

// A listing continues on the leader until it has pageBytes or has examined pageItems, because each
// page costs a round.
const (
	pageBytes = 32 << 10
	pageItems = 1 << 16
)

func (s *callServer) query(number uint64, body []byte) {
	var q backend.Query
	if !decodeQuery(body, &q) {
		s.channel.End()
		return
	}
	if q.Row().Lists {
		s.answerInTurn(s.listingTurn, func() { s.answerQuery(number, &q) })
	} else if s.awaitRoom() {
		s.answerQuery(number, &q)
	}
}

func (s *callServer) answerQuery(number uint64, q *backend.Query) {
	if !s.service.users.Enter() {
		return
	}
	q.WithinAllowance(func() {
		if engine := s.service.term.Engine; q.Row().Next != nil {
			listItems(engine, q, &s.pacer)
		} else {
			engine.Query(q, nil)
		}
	})
	s.service.users.Leave()
	s.channel.Reply(number, encodeQuery(q), q.Barrier)
}

// listItems answers q with several steps.
func listItems(engine backend.Backend, q *backend.Query, pacer *backend.Pacer) {
	var all backend.Query
	defer pacer.Suspend()
	for size, more := 0, true; more; {
		pacer.Step()
		engine.Query(q, nil)
		for _, e := range q.Entries {
			e.Key = bytes.Clone(e.Key) // the next step reuses its memory
			all.Entries = append(all.Entries, e)
		}
		all.Cursor.Page, all.More = append(all.Cursor.Page, q.Cursor.Page...), all.More || q.More
		size, all.Examined = size+q.AnswerBytes(), all.Examined+q.Examined
		more = q.Err == nil && size < pageBytes && all.Examined < pageItems && q.Row().Next(q)
	}
	q.Entries, q.Examined, q.Cursor.Page, q.More = all.Entries, all.Examined, all.Cursor.Page, all.More
}
