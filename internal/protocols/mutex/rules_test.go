package mutex

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/machine"
)

// A table has cores on it, and the test is the network: it decides who gets what.
type table[C machine.Machine] struct {
	now    time.Duration
	cores  map[machine.NodeID]C
	notice map[machine.NodeID][]any
}

func deal[C machine.Machine](create func(machine.NodeID) C, ids ...machine.NodeID) *table[C] {
	t := &table[C]{cores: map[machine.NodeID]C{}, notice: map[machine.NodeID][]any{}}
	for _, id := range ids {
		t.cores[id] = create(id)
		t.step(id, machine.Event{Recovered: [][]byte{}})
	}
	return t
}

func (t *table[C]) step(id machine.NodeID, e machine.Event) []machine.Msg {
	e.Now = t.now
	out := t.cores[id].Step(e)
	t.notice[id] = append(t.notice[id], out.Notify...)
	return out.Send
}

func (t *table[C]) do(id machine.NodeID, command any) []machine.Msg {
	return t.step(id, machine.Event{Cmd: command})
}

// deliver brings messages to these nodes, all that they send in turn to whom of them it
// is for, and so on. What is for others is lost.
func (t *table[C]) deliver(messages []machine.Msg, to ...machine.NodeID) (count int) {
	for len(messages) > 0 {
		m := messages[0]
		messages = messages[1:]
		if slices.Contains(to, m.To) {
			count++
			messages = append(messages, t.step(m.To, machine.Event{Msg: &m})...)
		}
	}
	return count
}

func (t *table[C]) has(id machine.NodeID, notice any) bool {
	return slices.Contains(t.notice[id], notice)
}

var names = []machine.NodeID{"1", "2", "3", "4", "5", "6", "7"}

func classics(n int) *table[*Classic] {
	return deal(func(id machine.NodeID) *Classic { return NewClassic(id, names[:n]) }, names[:n]...)
}

// TestMessages: an entry costs 2(N-1) messages.
func TestMessages(t *testing.T) {
	for n := 1; n <= 7; n++ {
		c := classics(n)
		count := 0
		for i := range uint64(3) {
			count += c.deliver(c.do("1", Acquire{"l", i}), names[:n]...)
			count += c.deliver(c.do("1", Release{"l", i}), names[:n]...)
		}
		if count != 3*2*(n-1) || len(c.notice["1"]) != 3 {
			t.Errorf("%d nodes: %d messages for 3 entries, notices %v", n, count, c.notice["1"])
		}
	}
}

// TestDeferred: who holds the lock lets others wait, and so does who asked earlier.
func TestDeferred(t *testing.T) {
	c := classics(2)
	first, second := c.do("1", Acquire{"l", 1}), c.do("2", Acquire{"l", 2}) // at the same time: 1 is smaller
	c.deliver(second, "1")
	if c.has("2", Granted{"l", 2, 1<<8 | 1}) {
		t.Error("2 entered before 1")
	}
	c.deliver(first, "2", "1")
	if !c.has("1", Granted{"l", 1, 1 << 8}) {
		t.Errorf("1 has not entered: %v", c.notice)
	}
	if c.deliver(c.do("1", Release{"l", 7}), "2"); len(c.notice["2"]) > 0 {
		t.Error("a caller who does not have the lock has given it back")
	}
	if c.deliver(c.do("1", Release{"l", 1}), "2"); !c.has("2", Granted{"l", 2, 1<<8 | 1}) {
		t.Errorf("2 has not entered: %v", c.notice)
	}
}

// TestWithdrawn: who does not want to wait any more does not let others wait.
func TestWithdrawn(t *testing.T) {
	c := classics(3)
	lost := c.do("1", Acquire{"l", 1})
	c.deliver(c.do("2", Acquire{"l", 2}), "1", "2", "3")
	if c.deliver(c.do("1", Release{"l", 1}), "2"); len(c.notice["2"]) != 1 {
		t.Error("2 still waits")
	}
	again := c.do("1", Acquire{"l", 3})
	if c.deliver(lost, "1", "3"); len(c.notice["1"]) > 0 {
		t.Error("1 has entered on the replies to its old request")
	}
	c.deliver(again, "1", "2", "3")
	if c.deliver(c.do("2", Release{"l", 2}), "1"); len(c.notice["1"]) != 1 {
		t.Error("1 has not entered")
	}
}

func TestRefusals(t *testing.T) {
	c := classics(2)
	c.do("1", Acquire{"l", 1})
	for name, why := range map[string]error{"l": ErrBusy, "": ErrName, "\xff": ErrName, strings.Repeat("x", 251): ErrName} {
		if c.do("1", Acquire{name, 2}); !c.has("1", Lost{name, 2, why}) {
			t.Errorf("%.9q was not refused with %q", name, why)
		}
	}
	for i := range maxLocks {
		c.do("1", Acquire{fmt.Sprint(i), 3})
	}
	if last := fmt.Sprint(maxLocks - 1); !c.has("1", Lost{last, 3, ErrMany}) {
		t.Error("there is no end to the locks that a node can want")
	}
}

const lease = 20 * time.Millisecond

func members(n int, flaw *Flaw[*Member]) *table[*Flawed[*Member]] {
	if flaw == nil {
		flaw = &Flaw[*Member]{Step: (*Member).Step}
	}
	return deal(func(id machine.NodeID) *Flawed[*Member] {
		return &Flawed[*Member]{Core: NewMember(id, names[:n], lease), Flaw: *flaw}
	}, names[:n]...)
}

func (t *table[C]) beat(ids ...machine.NodeID) {
	for _, id := range ids {
		t.deliver(t.step(id, machine.Event{Timer: beat}), ids...)
	}
}

// TestLeftOut is the reason for V4: with a flaw, 1 and 2 hold the lock at once.
func TestLeftOut(t *testing.T) {
	for _, flaw := range []*Flaw[*Member]{nil, &GoesOn} {
		c := members(5, flaw)
		at := func(ms float64) { c.now = time.Duration(ms * float64(time.Millisecond)) }
		c.deliver(c.do("1", Acquire{"l", 1}), names...)
		at(10)
		for range 2 { // a message, and its answer
			c.beat("2", "3", "5")
			c.beat("4", "5")
			c.beat("1", "3", "4")
		}
		at(18)
		for range 2 {
			c.beat("1", "3", "4")
		}

		at(22) // 2 hears neither 1 nor 4, and makes a view without them
		two := c.cores["2"].Core
		two.adopt(View{two.view.next(1), []machine.NodeID{"2", "3", "5"}})
		c.beat("2", "3", "5")
		c.do("2", Acquire{"l", 2})

		at(23) // 4 hears neither 2 nor 3, and makes a newer one. 5 hears of it late
		four := c.cores["4"].Core
		four.adopt(View{four.view.next(3), []machine.NodeID{"1", "4", "5"}})
		late := c.step("4", machine.Event{Timer: beat})
		late = append(late, c.step("1", machine.Event{Msg: &late[0]})...)

		at(31.5) // the lease that 5 has renewed for 4 is over, and it lets 2 in. Then it moves on
		c.beat("2", "3", "5")
		c.deliver(late, "4", "5")
		c.deliver(c.step("5", machine.Event{Timer: beat}), "1", "4")
		c.deliver(c.step("4", machine.Event{Timer: beat}), "1")

		at(39.5) // the lease that 3 has renewed for 1 is over, as far as it knows
		c.beat("2", "3")
		if len(c.notice["2"]) != 1 {
			t.Fatalf("2 has not entered: %+v", c.cores["2"].State())
		}
		if both := c.cores["1"].Holds("l", c.now) && c.cores["2"].Holds("l", c.now); both != (flaw != nil) {
			t.Errorf("with the flaw: %v; two holders: %v", flaw != nil, both)
		}
	}
}

// TestMinority: it stands still, says so, and its holder gives up.
func TestMinority(t *testing.T) {
	c := members(3, nil)
	c.deliver(c.do("1", Acquire{"l", 1}), names...)
	for c.now = 0; c.now < 3*lease; c.now += lease / 5 {
		c.beat("1")
		c.beat("2", "3")
	}
	if !c.has("1", Lost{"l", 1, ErrLost}) {
		t.Error("the holder has not lost its lock")
	}
	if s := c.cores["1"].State().(MemberState); s.Status != Blocked || !slices.Equal(s.Silent, []machine.NodeID{"2", "3"}) {
		t.Errorf("state %+v", s)
	}
	if s := c.cores["2"].State().(MemberState); s.Status != Open || !slices.Equal(s.View.Members, []machine.NodeID{"2", "3"}) {
		t.Errorf("state %+v", s)
	}
}

// TestForeign: a node does not take part with the log of another group, or of another node.
func TestForeign(t *testing.T) {
	log := NewMember("1", names[:3], lease).Step(machine.Event{Recovered: [][]byte{}}).Persist
	other := NewMember("2", names[:3], lease).Step(machine.Event{Recovered: [][]byte{}}).Persist
	for _, c := range []struct {
		log   [][]byte
		nodes int
		why   error
	}{{log, 3, nil}, {other, 3, ErrForeign}, {log, 5, ErrForeign}, {log, 2, ErrForeign}, {[][]byte{[]byte("{}")}, 3, ErrForeign}, {[][]byte{nil}, 3, ErrForeign}} {
		m := NewMember("1", names[:c.nodes], lease)
		out := m.Step(machine.Event{Recovered: c.log})
		answer := m.Step(machine.Event{Cmd: Acquire{"l", 1}}).Notify
		if c.why == nil && (len(out.Send) == 0 || len(answer) > 0) ||
			c.why != nil && (len(out.Send) > 0 || !errors.Is(answer[0].(Lost).Why, c.why)) {
			t.Errorf("%s with %d nodes: sends %v, answers %v", c.log, c.nodes, out.Send, answer)
		}
	}
}

// TestShorterLease: who comes back with a shorter lease waits for the end of the one that it has
// renewed before, however often it comes back; and later for its own only.
func TestShorterLease(t *testing.T) {
	const short = lease / 4
	log := NewMember("1", names[:1], lease).Step(machine.Event{Recovered: [][]byte{}}).Persist
	back := func() *Member {
		m := NewMember("1", names[:1], short)
		log = append(log, m.Step(machine.Event{Recovered: log}).Persist...)
		return m
	}
	back()
	m := back()
	for _, c := range []struct {
		now  time.Duration
		open bool
	}{{short * 2, false}, {lease, false}, {lease * 2, true}} {
		log = append(log, m.Step(machine.Event{Now: c.now, Timer: beat}).Persist...)
		if m.open() != c.open {
			t.Errorf("after %v it is open: %v", c.now, m.open())
		}
	}
	m = back()
	if m.Step(machine.Event{Now: short * 2, Timer: beat}); !m.open() {
		t.Error("it waits for a lease that is over")
	}
}
