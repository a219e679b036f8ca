package lock

import (
	"math"
	"strings"
)

// keepAnswers is how long the answer to a request with an ID is known after its
// grant, or its sending, is over, in ms.
const keepAnswers = 60_000

// Answers are forgotten together, those of at least a second, so that there are few
// records of it; and at most so many at once, so that nobody waits for long.
const (
	forgetEvery = 1000 // ms
	forgetMost  = 4096
)

// answers is what is known of the requests that had an ID.
type answers struct {
	known    shrinkingMap[string, *answer]
	receipts shrinkingMap[ReceiptID, *answer] // the last part of each

	// The answers that are over form a queue, in the order in which they were over.
	oldest, newest *answer
	aging          int   // its length
	agingBytes     int64 // its memory
}

// An answer is the fence or the number of the message that a request got.
type answer struct {
	key      string
	owner    Owner
	digest   uint64 // of the body of a message; 0 if it is unknown
	number   uint64
	position uint64 // at which it was over
	since    int64  // and when

	newer    *answer // in the queue
	previous *answer // part of the same receipt
}

// maxKey is the longest key, in bytes.
const maxKey = 1 + (MaxNames+1)*(MaxNameLen+1)

// key returns what makes a waiting request with an ID the same as another, or "".
func (r *Request) key() string { return key(r.Op, r.Names, r.privateID()) }

func key(op Op, names []string, id string) string {
	if id == "" {
		return ""
	}
	return string(rune('0'+op)) + strings.Join(names, " ") + " " + id
}

// answer remembers what a request was told, or returns nil if it had no ID. What is
// known already stays, whatever a damaged log says.
func (t *Table) answer(key string, number uint64) *answer {
	if key == "" || t.answers.known.all[key] != nil {
		return nil
	}
	a := &answer{key: key, number: number}
	t.noteAnswer(a)
	t.answers.known.put(key, a)
	t.charge(a.cost(), a.padding())
	return a
}

// age lets the time of a begin, after which it is forgotten.
func (t *Table) age(a *answer, position uint64, now int64) {
	if a == nil {
		return
	}
	a.position, a.since = position, now
	t.notePush(a)
	t.answers.push(a)
}

func (s *answers) push(a *answer) {
	if s.oldest == nil {
		s.oldest = a
	} else {
		s.newest.newer = a
	}
	s.newest = a
	s.aging++
	s.agingBytes += a.cost() + a.padding()
}

func (s *answers) pop() *answer {
	a := s.oldest
	s.oldest, a.newer = a.newer, nil
	if s.oldest == nil {
		s.newest = nil
	}
	s.aging--
	s.agingBytes -= a.cost() + a.padding()
	return a
}

func (t *Table) forget(position uint64) {
	s := &t.answers
	for s.oldest != nil && s.oldest.position <= position {
		t.noteForget()
		a := s.pop()
		if id, ok := receiptOf(a.key); ok {
			s.receipts.remove(id)
		} else {
			s.known.remove(a.key)
		}
		t.charge(-a.cost(), -a.padding())
	}
}

// due returns when answers are to be forgotten.
func (s *answers) due() int64 {
	if s.oldest != nil {
		return s.oldest.since + keepAnswers + forgetEvery
	}
	return math.MaxInt64
}

// over returns the position up to which answers can be forgotten, or 0.
func (s *answers) over(now int64) (position uint64) {
	if s.due() > now {
		return 0
	}
	a := s.oldest
	for n := 0; a != nil && n < forgetMost && a.since+keepAnswers < now; n++ {
		position = a.position
		a = a.newer
	}
	return position
}

func (s *answers) restart(now int64) {
	for a := s.oldest; a != nil; a = a.newer {
		a.since = now
	}
}
