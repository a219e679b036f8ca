package lab

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"weensydb/internal/lab/models/pages"
	"weensydb/internal/testutil"
	"weensydb/machine"
	"weensydb/sim"
	"weensydb/trace"
)

// memoryCost returns the messages of a sequence of accesses, and how many of them carry a page to a fault.
func memoryCost(t *testing.T, protocol func(bool, ...memoryProgram) *sim.Scenario, steps ...memoryStep) (messages, transfers int) {
	t.Helper()
	run, f := protocol(false, memoryProgram{steps: steps}).Trace(1, nil)
	if f != nil {
		t.Fatal(f)
	}
	for _, e := range run.Events {
		if e.Kind == trace.Send {
			if messages++; e.Message.Kind == "PAGE" {
				transfers++
			}
		}
	}
	return messages, transfers
}

func TestMemoryCosts(t *testing.T) {
	var readers []memoryStep
	for c := range 7 {
		for _, last := range []struct {
			name     string
			protocol func(bool, ...memoryProgram) *sim.Scenario
			steps    []memoryStep
			want     int
		}{
			{"write-update, read", writeUpdate, []memoryStep{readAt("9", 0), readAt("9", 1)}, 2*c + 2},
			{"write-update, write", writeUpdate, []memoryStep{writeAt("9", 0, 1), readAt("9", 0)}, 2*c + 2 + 2*c},
			{"single writer, read", singleWriter, []memoryStep{readAt("9", 0), readAt("9", 1)}, 3*c + 3},
			{"single writer, write", singleWriter, []memoryStep{writeAt("9", 0, 1), writeAt("9", 1, 1)}, 3*c + 3 + 2*c},
			{"single writer, write at the owner", singleWriter, []memoryStep{writeAt("1", 0, 1)}, 3*c + 2*c},
		} {
			if got, _ := memoryCost(t, last.protocol, slices.Concat(readers, last.steps)...); got != last.want {
				t.Errorf("%s after %d readers: %d messages, want %d", last.name, c, got, last.want)
			}
		}
		readers = append(readers, readAt(machine.NodeID(strconv.Itoa(c+2)), 0))
	}
}

func TestMemoryFalseSharing(t *testing.T) {
	for _, times := range []int{1, 4, 20} {
		_, shared := memoryCost(t, singleWriter, writeInTurn(0, 1, times).steps...)
		_, padded := memoryCost(t, singleWriter, writeInTurn(0, 2, times).steps...)
		if shared != 2*times || padded != 2 {
			t.Errorf("%d writes each: %d transfers, and %d with padding", times, shared, padded)
		}
	}
}

func TestExploreMemory(t *testing.T) {
	t.Parallel()
	scenarios := build(sharedPages)[0].Scenarios
	for i := range scenarios {
		s := &scenarios[i]
		switch {
		case s.Outcome() == Blocked: // an exploration has no permanent crash
			wantExplored(t, s, sim.Bounds{Losses: 1}, accessesEnd)
		case !testutil.Quick() || s.Name != "dsm/update-contention":
			wantExplored(t, s, sim.Bounds{}, s.World.Expect)
		}
	}
}

// randomAccesses returns a world in which each seed gives three nodes other concurrent programs.
func randomAccesses(protocol func(bool, ...memoryProgram) *sim.Scenario, model sim.Model) *sim.Scenario {
	draw := func(seed uint64) *sim.Scenario {
		random := rand.New(rand.NewPCG(seed, 2))
		var programs []memoryProgram
		for n, node := range []machine.NodeID{"1", "2", "3"} {
			p := memoryProgram{start: time.Duration(random.IntN(5)) * time.Millisecond}
			for i := range 5 {
				word := []int{0, 0, 0, 1, 2}[random.IntN(5)]
				p.steps = append(p.steps, []memoryStep{readAt(node, word), writeAt(node, word, 10*(n+1)+i)}[random.IntN(2)])
			}
			programs = append(programs, p)
		}
		return in(model, protocol(false, programs...), "")
	}
	s := draw(0)
	s.Instance = func(_ *sim.World, seed uint64) (*sim.Scenario, func()) { return draw(seed), func() {} }
	return s
}

func TestMemoryRandomPrograms(t *testing.T) {
	t.Parallel()
	for _, s := range []*sim.Scenario{randomAccesses(writeUpdate, slowLinks), randomAccesses(singleWriter, orderedLinks)} {
		if r := (sim.Search{Scenario: s, First: *seed, Runs: testutil.Size(100, 1000, 10_000)}).Run(t.Context()); r.First != nil {
			t.Error(r.First)
		}
	}
}

// TestMemoryCheckMatchesPorcupine uses write-update, some of whose histories are not linearizable.
func TestMemoryCheckMatchesPorcupine(t *testing.T) {
	t.Parallel()
	type words = [pages.Pages * pages.PageWords]int
	model := porcupine.Model{
		Init: func() any { return words{} },
		Step: func(state, input, _ any) (bool, any) {
			memory, a := state.(words), input.(pages.Access)
			if a.Write {
				memory[a.Word] = a.Value
			}
			return memory[a.Word] == a.Value, memory
		},
	}
	w, verdicts := sim.NewWorld(randomAccesses(writeUpdate, slowLinks)), map[bool]int{}
	for seed := range uint64(testutil.Size(300, 3000, 3000)) {
		w.Run(seed)
		var operations []porcupine.Operation
		began := map[machine.NodeID]int{}
		for now, n := range w.History() {
			if ended, ok := n.What.(pages.Ended); ok {
				operations = append(operations, porcupine.Operation{Input: ended.Access, Call: int64(began[n.Node]), Return: int64(now)})
			}
			began[n.Node] = now
		}
		want := porcupine.CheckOperations(model, operations)
		if verdicts[want]++; want != (checkLinearizable(valuesIn(w.History())) == nil) {
			t.Errorf("seed %d: Porcupine says %v", seed, want)
		}
	}
	if len(verdicts) != 2 {
		t.Errorf("verdicts: %v", verdicts)
	}
}

// TestMemoryOutsideTheModel: no fault causes a panic or an endless run.
func TestMemoryOutsideTheModel(t *testing.T) {
	t.Parallel()
	model := sim.Model{Loss: 0.1, Repeat: 0.5, Delay: 10 * time.Millisecond, Crashes: 3}
	for _, s := range []*sim.Scenario{randomAccesses(writeUpdate, model), randomAccesses(singleWriter, model)} {
		w := sim.NewWorld(s)
		for seed := range uint64(testutil.Size(100, 2000, 2000)) {
			if f := w.Run(seed); f != nil && f.Invariant[0] != 'D' {
				t.Fatal(f)
			}
		}
	}
}

// alteredHolder is an altered node whose pages the invariants can inspect.
type alteredHolder struct{ altered }

func (a alteredHolder) Frame(page int) pages.Frame { return a.Machine.(pageHolder).Frame(page) }

func TestMemoryCatches(t *testing.T) {
	kindOf := func(e machine.Event) string {
		if e.Msg == nil {
			return ""
		}
		return e.Msg.Kind
	}
	for _, c := range []struct {
		mutant, violates string
		step             func(*pages.Node, machine.Event) machine.Effects
	}{
		{"an invalidated copy is kept", writerOrReaders, func(n *pages.Node, e machine.Event) machine.Effects {
			before := n.Frames[0].Right
			out := n.Step(e)
			if kindOf(e) == "INVALIDATE" {
				n.Frames[0].Right = before
			}
			return out
		}},
		{"the owner can still write a shared page", writerOrReaders, func(n *pages.Node, e machine.Event) machine.Effects {
			out := n.Step(e)
			if kindOf(e) == "READ" && n.Frames[0].Owner && len(out.Send) > 0 {
				n.Frames[0].Right = pages.ReadWrite
			}
			return out
		}},
		{"the old owner remains one", onePageOwner, func(n *pages.Node, e machine.Event) machine.Effects {
			was := n.Frames[0].Owner
			out := n.Step(e)
			n.Frames[0].Owner = n.Frames[0].Owner || was
			return out
		}},
		{"requests are dropped during a fault", accessesEnd, func(n *pages.Node, e machine.Event) machine.Effects {
			n.Frames[0].Queue = nil
			return n.Step(e)
		}},
		{"the owner forgets the contents", noStaleRead, func(n *pages.Node, e machine.Event) machine.Effects {
			if kindOf(e) == "READ" {
				n.Frames[0].Words = pages.Content{}
			}
			return n.Step(e)
		}},
	} {
		s := in(orderedLinks, singleWriter(false, contendedWord...), "")
		sound := s.New
		s.New = func(id machine.NodeID) machine.Machine {
			if id == pages.ManagerNode {
				return sound(id)
			}
			return alteredHolder{altered{sound(id), func(m machine.Machine, e machine.Event) machine.Effects { return c.step(m.(*pages.Node), e) }}}
		}
		wantCaught(t, c.mutant, s, c.violates)
	}
	wantCaught(t, "links that reorder", randomAccesses(singleWriter, slowLinks), accessesEnd)
	wantCaught(t, "a write that does not wait", in(orderedLinks, singleWriter(true, writeBetweenReads), ""), writerOrReaders)
	wantCaught(t, "an old page replaces a newer one", withMutant(randomAccesses(writeUpdate, slowLinks), func(m machine.Machine, e machine.Event) machine.Effects {
		if c, ok := m.(*pages.Cache); ok {
			c.Pages[0].Version = 0
		}
		return m.Step(e)
	}), noStaleRead)
	wantCaught(t, "a read invents a value", withMutant(writeUpdate(false, writeBetweenReads), func(m machine.Machine, e machine.Event) machine.Effects {
		if kindOf(e) == "PAGE" {
			e.Msg.Body = []byte(`{"words":[7,7]}`)
		}
		return m.Step(e)
	}), noStaleRead)
}
