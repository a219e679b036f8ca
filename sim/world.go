package sim

import (
	"fmt"
	"math"
	"runtime/debug"
	"time"

	"weensydb/machine"
	"weensydb/trace"
)

// maxSteps ends a run that does not end by itself.
const maxSteps = 1 << 20

// forever is later than the end of every run, and far from an overflow.
const forever = time.Duration(math.MaxInt64 / 4)

// World plays a Scenario: one run after another, each in one goroutine. What
// happens follows from the seed and the script alone.
type World struct {
	template *Scenario       // as given to NewWorld
	scenario *Scenario       // of this run: the template, or its Instance
	recorder *trace.Recorder // nil: nobody looks
	counting bool            // the recorder only counts rows for byRow
	chance   *chance         // nil: the script has all faults
	dice     chance          // what chance points to
	checked  bool            // some invariant wants the core before a step
	stopped  bool            // the nodes' clocks stand still
	probe    *randProbe      // of an Exploration; otherwise nil
	states   *sketch         // counts those of all nodes together; may be nil

	seed     uint64
	now      time.Duration
	overtime time.Duration // added to the scenario's End
	healed   time.Duration // when the faults that have begun are over; see Healing
	queue    queue
	taken    happening // what happens now
	nodes    []node
	links    []link // from a node to a node: from * number of nodes + to
	script   Script
	due      map[occurrence][]int // faults of the script that wait for something to be sent or done
	met      []int                // faults that a message meets now
	byRow    []int                // faults of the script that wait for a row of the trace
	onsets   map[int]onset        // of the faults that have begun, in a recorded run
	history  []Notice
	tally    Tally
	failure  *Failure
}

// Tally counts what a run has cost.
type Tally struct {
	Steps    int // events that a core has taken
	Messages int // sent, whether they arrive or not
	Syncs    int // of logs
}

// node is a node, whether it is up or down.
type node struct {
	id      machine.NodeID
	number  int32
	core    machine.Machine // nil: it is down
	log     [][]byte
	stable  int    // records of the log that a crash leaves
	life    uint32 // from 1
	timers  []timer
	setting uint64        // of timers, so far
	done    [effects]int  // how many so far
	back    time.Duration // when it restarts, if it is down
	paused  time.Duration // until then
	lying   time.Duration // until then its syncs pretend
	base    time.Duration // of its clock in this life
	rate    float64       // of its clock; 1 is that of the world
	state   uint64        // a hash of the core, if states are counted
}

type timer struct {
	name   string
	number uint64
}

// NewWorld returns a World for runs of s, which must not change any more.
func NewWorld(s *Scenario) *World {
	w := &World{
		template: s, scenario: s, nodes: make([]node, len(s.Nodes)), links: make([]link, len(s.Nodes)*len(s.Nodes)),
		due: map[occurrence][]int{},
	}
	for _, i := range s.Invariants {
		w.checked = w.checked || i.Step != nil
	}
	return w
}

// Run plays a run whose faults follow from seed, within the scenario's Model. It
// returns what went wrong, or nil.
func (w *World) Run(seed uint64) *Failure {
	w.reset(seed)
	defer w.instantiate()()
	w.recorder, w.chance, w.stopped = nil, &w.dice, false
	w.script = w.dice.begin(w.scenario, seed, w.script)
	return w.play()
}

// Replay plays a run with these faults and no others. The script of a Failure
// gives the same run again. recorder may be nil.
func (w *World) Replay(seed uint64, script Script, recorder *trace.Recorder) *Failure {
	w.reset(seed)
	defer w.instantiate()()
	w.recorder, w.chance, w.stopped = recorder, nil, false
	w.script = append(w.script, script...)
	return w.play()
}

// instantiate chooses the Scenario of a run, and returns what to call after it.
func (w *World) instantiate() (release func()) {
	if w.template.Instance == nil {
		return func() {}
	}
	w.scenario, release = w.template.Instance(w, w.seed)
	return release
}

func (w *World) reset(seed uint64) {
	w.seed, w.now, w.tally, w.failure = seed, 0, Tally{}, nil
	w.overtime, w.healed = 0, -1
	w.queue.reset()
	clear(w.links)
	clear(w.due)
	w.byRow, w.onsets, w.counting = nil, nil, false
	w.script, w.history = w.script[:0], w.history[:0]
	for i := range w.nodes {
		n := &w.nodes[i]
		*n = node{id: w.scenario.Nodes[i], number: int32(i), log: n.log[:0], timers: n.timers[:0], rate: 1}
	}
}

// play runs the world to its end.
func (w *World) play() *Failure {
	w.guard(func() {
		for i := range w.script {
			w.expect(i)
		}
		w.prepare()
		w.reachRow(nil)
		for w.failure == nil && len(w.queue.heap) > 0 && w.queue.heap[0].at <= w.scenario.end()+w.overtime && !w.done() {
			var e entry
			e, w.taken = w.queue.pop()
			w.now = e.at
			w.happen(e)
			w.reachRow(nil)
			if w.tally.Steps == maxSteps {
				w.fail("an end", fmt.Errorf("still busy after %d steps", maxSteps))
			}
		}
		w.finish()
	})
	return w.failure
}

func (w *World) done() bool { return w.scenario.Done != nil && w.scenario.Done(w) }

// guard calls f. A panic is a failure as any other.
func (w *World) guard(f func()) {
	defer func() {
		if p := recover(); p != nil {
			w.failure = nil
			w.fail("no panic", fmt.Errorf("%v", p))
			w.failure.Stack = string(debug.Stack())
		}
	}()
	f()
}

// prepare starts the nodes, and lets the programs ask.
func (w *World) prepare() {
	if w.recorder != nil {
		w.recorder.Faulty = w.scenario.Faulty // an Instance may choose them by the seed
	}
	for i := range w.nodes {
		w.start(&w.nodes[i])
	}
	for _, c := range w.scenario.Commands {
		w.ask(c, nil)
	}
}

// finish asks whether all has happened that should have.
func (w *World) finish() {
	for _, i := range w.scenario.Invariants {
		if w.failure == nil && i.Finally != nil {
			w.fail(i.Name, i.Finally(w))
		}
	}
}

// happen lets what was taken from the queue happen.
func (w *World) happen(e entry) {
	h := &w.taken
	switch h.kind {
	case begin:
		w.begin(int(h.fault))
		return
	case heal:
		w.heal(int(h.fault))
		return
	}
	n := &w.nodes[h.node]
	switch {
	case h.life != 0 && h.life != n.life: // the program or the timer is no more
	case n.core == nil && h.kind == command && n.back > w.now:
		*w.queue.push(n.back) = *h
	case n.core == nil && h.kind == deliver:
		w.recordMessage(nil, trace.Lose, h.message)
	case n.core == nil: // nobody is there
	case n.paused > w.now:
		*w.queue.put(n.paused, e.turn) = *h // in the order in which they were sent and set
	default:
		w.take(n, h)
	}
}

// take gives a node what has come for it.
func (w *World) take(n *node, h *happening) {
	switch h.kind {
	case deliver:
		w.step(n, trace.Event{Kind: trace.Receive}, machine.Event{Msg: h.message})
	case expire:
		if n.expired(h.timer, h.number) {
			w.step(n, trace.Event{Kind: trace.Timer, Text: h.timer}, machine.Event{Timer: h.timer})
		}
	case command:
		w.step(n, trace.Event{Kind: trace.Command}, machine.Event{Cmd: h.command})
	}
}

// ask puts a command in the queue; notice is what it reacts to, or nil.
func (w *World) ask(c Command, notice *Notice) {
	id, life := c.Node, uint32(0)
	if notice != nil && (id == "" || id == notice.Node) { // it ends with its program
		id = notice.Node
		life = w.node(id).life
	}
	h := w.queue.push(w.now + c.After)
	h.kind, h.node, h.life, h.command = command, int32(w.index(id)), life, c.Do
	h.after, h.step = c.After, w.tally.Steps
}

// count counts the state that a step of n has led to.
func (w *World) count(n *node) {
	if (w.template.Instance != nil || w.template.CountByState) && n.core != nil { // the core of an Instance points to the whole run
		n.state = hash(n.core.State())
	} else {
		n.state = hash(n.core)
	}
	all := uint64(0)
	for i := range w.nodes {
		all = mix(all, w.nodes[i].state)
	}
	w.states.add(all)
}

// fail ends the run, if err is not nil.
func (w *World) fail(invariant string, err error) {
	if err == nil {
		return
	}
	w.failure = &Failure{
		Title: w.template.Title, Seed: w.seed, Script: append(Script(nil), w.script...),
		Invariant: invariant, Reason: err.Error(), Time: w.now, Steps: w.tally.Steps,
	}
	w.record(nil, trace.Event{Kind: trace.Violation, Text: invariant + ": " + err.Error()})
}

// index returns the number of a node that must be there.
func (w *World) index(id machine.NodeID) int {
	for i := range w.nodes {
		if w.nodes[i].id == id {
			return i
		}
	}
	panic(fmt.Sprintf("unknown node %q", id))
}

func (w *World) node(id machine.NodeID) *node { return &w.nodes[w.index(id)] }
