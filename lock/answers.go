package lock

import (
	"container/list"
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
	known    map[string]*answer
	receipts map[ReceiptID][]*answer // the parts of each
	aging    list.List               // of *answer, in the order in which they were over
}

// An answer is the fence or the number of the message that a request got.
type answer struct {
	key      string
	owner    Owner
	number   uint64
	position uint64 // at which it was over
	since    int64  // and when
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
	if key == "" || t.answers.known[key] != nil {
		return nil
	}
	a := &answer{key: key, number: number}
	t.answers.known[key] = a
	t.memory += a.cost()
	return a
}

// age lets the time of a begin, after which it is forgotten.
func (t *Table) age(a *answer, position uint64, now int64) {
	if a != nil {
		a.position, a.since = position, now
		t.answers.aging.PushBack(a)
	}
}

func (t *Table) forget(position uint64) {
	for {
		e := t.answers.aging.Front()
		if e == nil || e.Value.(*answer).position > position {
			return
		}
		a := t.answers.aging.Remove(e).(*answer)
		if id, ok := receiptOf(a.key); ok {
			delete(t.answers.receipts, id)
		}
		delete(t.answers.known, a.key)
		t.memory -= a.cost()
	}
}

// due returns when answers are to be forgotten.
func (s *answers) due() int64 {
	if e := s.aging.Front(); e != nil {
		return e.Value.(*answer).since + keepAnswers + forgetEvery
	}
	return math.MaxInt64
}

// over returns the position up to which answers can be forgotten, or 0.
func (s *answers) over(now int64) (position uint64) {
	if s.due() > now {
		return 0
	}
	e := s.aging.Front()
	for n := 0; e != nil && n < forgetMost && e.Value.(*answer).since+keepAnswers < now; n++ {
		position = e.Value.(*answer).position
		e = e.Next()
	}
	return position
}

func (s *answers) restart(now int64) {
	for e := s.aging.Front(); e != nil; e = e.Next() {
		e.Value.(*answer).since = now
	}
}
