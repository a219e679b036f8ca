package lock

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/testutil"

	"pgregory.net/rapid"
)

// model is the Table without a single clever structure: lists that are searched.
type model struct {
	now     int64
	grants  []*modelGrant
	boxes   map[string][]*modelMessage // in the order of delivery
	queue   []*modelWaiter             // by arrival
	answers map[string]*modelAnswer
}

type modelGrant struct {
	names  []string
	fence  uint64
	due    int64
	ttl    int64
	answer *modelAnswer
}

type modelMessage struct {
	number, token uint64
	body          string
	due, lease    int64
	expiries      int
}

type modelWaiter struct {
	handle, deadline int64
	request          *Request
}

type modelAnswer struct {
	body   string // of a message
	number uint64
	over   int64 // 0: not over
}

// outcome is what a client is told.
type outcome struct {
	status        Status
	number, token uint64
	body          string
}

func modelKey(r *Request) string { return fmt.Sprintf("%d %q %q", r.Op, r.Names, r.ID) }

// grant returns who holds one of the names.
func (m *model) grant(names ...string) *modelGrant {
	for _, g := range m.grants {
		if overlap(g.names, names) {
			return g
		}
	}
	return nil
}

// first returns the oldest message that is not lent, or nil.
func (m *model) first(box string) *modelMessage {
	for _, x := range m.boxes[box] {
		if x.token == 0 {
			return x
		}
	}
	return nil
}

// can reports whether a request can have what it wants, behind earlier ones.
func (m *model) can(r *Request, earlier []*modelWaiter) bool {
	for _, w := range earlier {
		if (w.request.Op == Lock) == (r.Op == Lock) && overlap(w.request.Names, r.Names) {
			return false
		}
	}
	if r.Op == Lock {
		return m.grant(r.Names...) == nil
	}
	return m.first(r.Names[0]) != nil
}

// run carries out r, behind earlier requests. If it is logged, then at position.
func (m *model) run(r *Request, earlier []*modelWaiter, position uint64) outcome {
	name := r.Names[0]
	switch r.Op {
	case Lock:
		return m.lock(r, earlier, position)
	case Renew, Unlock, Fence:
		g := m.grant(name)
		if g == nil || g.fence != r.Number {
			return outcome{status: Lost}
		}
		if r.Op == Renew {
			g.ttl = max(g.due-1-m.now, r.TTL)
			g.due = m.now + g.ttl + 1
		}
		if r.Op == Unlock {
			m.end(g)
		}
		return outcome{number: g.fence}
	case Send:
		return m.send(r, position)
	case Receive, Take:
		if !m.can(r, earlier) {
			return outcome{status: Busy}
		}
		x := m.first(name)
		if r.Op == Receive {
			m.remove(name, x)
			return outcome{number: x.number, body: x.body}
		}
		x.token, x.due, x.lease = position, m.now+r.TTL+1, r.TTL
		return outcome{number: x.number, token: position, body: x.body}
	}
	for _, x := range m.boxes[name] { // Ack
		if x.number == r.Number && x.token == r.Token && x.token != 0 {
			m.remove(name, x)
			return outcome{number: x.number}
		}
	}
	return outcome{status: Lost}
}

func (m *model) lock(r *Request, earlier []*modelWaiter, position uint64) outcome {
	answer := &modelAnswer{number: position}
	if r.ID != "" {
		if a := m.answers[modelKey(r)]; a != nil && a.over != 0 {
			return outcome{status: Lost}
		} else if a != nil {
			return outcome{number: a.number}
		}
	}
	if !m.can(r, earlier) {
		return outcome{status: Busy}
	}
	if r.ID != "" {
		m.answers[modelKey(r)] = answer
	}
	m.grants = append(m.grants, &modelGrant{r.Names, position, m.now + r.TTL + 1, r.TTL, answer})
	return outcome{number: position}
}

func (m *model) end(g *modelGrant) {
	g.answer.over = m.now
	m.grants = slices.DeleteFunc(m.grants, func(x *modelGrant) bool { return x == g })
}

func (m *model) send(r *Request, position uint64) outcome {
	if a := m.answers[modelKey(r)]; a != nil && r.ID != "" {
		if a.body != string(r.Body) {
			return outcome{status: Reused}
		}
		return outcome{number: a.number}
	}
	bytes := len(r.Body)
	for _, x := range m.boxes[r.Names[0]] {
		bytes += len(x.body)
	}
	if len(m.boxes[r.Names[0]]) >= modelOptions.MaxMessages || bytes > int(modelOptions.MaxBytes) {
		return outcome{status: Full}
	}
	if r.ID != "" {
		m.answers[modelKey(r)] = &modelAnswer{number: position, over: m.now, body: string(r.Body)}
	}
	m.boxes[r.Names[0]] = append(m.boxes[r.Names[0]], &modelMessage{number: position, body: string(r.Body)})
	return outcome{number: position}
}

func (m *model) remove(box string, x *modelMessage) {
	m.boxes[box] = slices.DeleteFunc(m.boxes[box], func(y *modelMessage) bool { return x == y })
}

// pass does what time does, and returns who has waited for long enough.
func (m *model) pass() (late []int64) {
	for _, g := range slices.Clone(m.grants) {
		if g.due <= m.now {
			m.end(g)
		}
	}
	for _, box := range m.boxes {
		byExpiry := func(a, b *modelMessage) int {
			return cmp.Or(cmp.Compare(a.due, b.due), cmp.Compare(a.number, b.number))
		}
		for _, x := range slices.SortedFunc(slices.Values(box), byExpiry) {
			if x.token == 0 || x.due > m.now {
				continue
			}
			x.token, x.due = 0, 0
			if x.expiries++; x.expiries >= requeueAfter {
				i := slices.Index(box, x)
				copy(box[i:], box[i+1:])
				box[len(box)-1] = x
			}
		}
	}
	m.queue = slices.DeleteFunc(m.queue, func(w *modelWaiter) bool {
		if w.deadline <= m.now {
			late = append(late, w.handle)
		}
		return w.deadline <= m.now
	})
	return late
}

// restart begins every lease anew.
func (m *model) restart() {
	m.queue = nil
	for _, g := range m.grants {
		g.due = m.now + g.ttl + 1
	}
	for _, box := range m.boxes {
		for _, x := range box {
			x.due = m.now + x.lease + 1
		}
	}
	for _, a := range m.answers {
		if a.over != 0 {
			a.over = m.now
		}
	}
}

// forget drops the answers that are old enough, if one has been so for a second.
func (m *model) forget() {
	old := func(a *modelAnswer, age int64) bool { return a.over != 0 && m.now-a.over > age }
	drop := false
	for _, a := range m.answers {
		drop = drop || old(a, keepAnswers+forgetEvery-1)
	}
	for key, a := range m.answers {
		if drop && old(a, keepAnswers) {
			delete(m.answers, key)
		}
	}
}

var modelOptions = Options{MaxMessages: 3, MaxBytes: 10}

// describe says what a snapshot of the Table and the model have in common.
func (m *model) describe() string {
	var lines []string
	for _, g := range m.grants {
		lines = append(lines, fmt.Sprint("lock ", g.names, g.fence))
	}
	for name, box := range m.boxes {
		for _, x := range box {
			lines = append(lines, fmt.Sprint("message ", name, x.number, x.body, x.token))
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

func describe(changes []Change) string {
	var lines []string
	for i, c := range changes {
		switch e := c.Effect; e.Kind {
		case Grant:
			lines = append(lines, fmt.Sprint("lock ", e.Names, c.Position))
		case Sent, Enqueued:
			token := uint64(0)
			for _, later := range changes[i:] {
				if later.Effect.Kind == Taken && later.Effect.Number == c.Position {
					token = later.Position
				}
				if later.Effect.Kind == Returned && later.Effect.Number == c.Position {
					token = 0
				}
			}
			lines = append(lines, fmt.Sprint("message ", e.Names[0], c.Position, string(e.Body), token))
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

func TestModel(t *testing.T) {
	testutil.SeedRapid(t)
	rapid.Check(t, checkModel)
}
