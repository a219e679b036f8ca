package sim

import (
	"math"
	"math/bits"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// chance makes the faults of a random run.
//
// Each run has its own measure of each fault, and half of the runs have none of
// it: where everything fails at once, little is found.
type chance struct {
	source rand.PCG
	model  Model
	calm   time.Duration
	loss   float64
	repeat float64
	late   float64
	dooms  []doom
	faults [2]Fault // that a message meets
}

// doom is a crash that comes after so many more effects of a node.
type doom struct {
	node  int32
	in    int
	final bool // it does not come back
}

// begin appends the faults that have a time of their own to a script.
func (c *chance) begin(s *Scenario, seed uint64, script Script) Script {
	c.source.Seed(seed, 0)
	c.model, c.calm, c.dooms = s.Faults, s.calm(), c.dooms[:0]
	c.loss, c.repeat, c.late = c.measure(c.model.Loss), c.measure(c.model.Repeat), c.measure(1)
	node := func() string { return string(s.Nodes[c.below(len(s.Nodes))]) }
	for range c.below(c.model.Crashes + 1) {
		if c.below(2) == 0 {
			script = append(script, c.timed(Fault{Do: Crash, From: node()}))
		} else {
			c.doom(c.below(len(s.Nodes)), false)
		}
	}
	for i := range c.below(c.model.Deaths + 1) { // of different nodes
		c.doom((int(seed%uint64(len(s.Nodes)))+i)%len(s.Nodes), true)
	}
	for range c.below(c.model.Pauses + 1) {
		script = append(script, c.timed(Fault{Do: Pause, From: node()}))
	}
	for range c.below(c.model.Lies + 1) {
		script = append(script, c.timed(Fault{Do: Lie, From: node()}))
	}
	for range c.below(c.model.Cuts + 1) {
		script = append(script, c.timed(c.links(Cut, s)))
	}
	for range c.below(c.model.Clogs + 1) {
		script = append(script, c.timed(c.links(Clog, s)))
	}
	if drift := c.measure(c.model.Drift); drift > 0 {
		for _, id := range s.Nodes {
			if percent := math.Round(100 * drift * (2*c.float() - 1)); percent != 0 {
				script = append(script, Fault{Do: Drift, From: string(id), Drift: percent})
			}
		}
	}
	return script
}

// doom lets a node crash after some effect, rather an early one than a late one,
// lest the run be over.
func (c *chance) doom(node int, final bool) {
	in := 1 + c.below(128>>c.below(8))
	if c.model.Even {
		in = 1 + c.below(1024)
	}
	c.dooms = append(c.dooms, doom{int32(node), in, final})
}

// links says which links a fault befalls: one, all of a node, or those between two
// halves of the world; in one direction or both.
func (c *chance) links(do Verb, s *Scenario) Fault {
	names := make([]string, len(s.Nodes))
	for i, id := range s.Nodes {
		names[i] = string(id)
	}
	for i := range names {
		j := i + c.below(len(names)-i)
		names[i], names[j] = names[j], names[i]
	}
	f := Fault{Do: do, From: names[0], To: "*", Both: c.below(2) == 0}
	if half := len(names) / 2; half > 0 {
		switch c.below(3) {
		case 0:
			f.To = names[1]
		case 1:
			slices.Sort(names[:half])
			slices.Sort(names[half:])
			f.From, f.To = strings.Join(names[:half], ","), strings.Join(names[half:], ",")
		}
	}
	return f
}

// timed gives a fault a beginning, and an end before the calm.
func (c *chance) timed(f Fault) Fault {
	if c.model.Even {
		f.At = c.evenly(c.calm - unit)
		f.For = c.evenly(min(c.calm/3, c.calm-f.At))
		return f
	}
	f.At = c.within(c.calm)
	f.For = c.within(c.calm - f.At)
	return f
}

// message returns the faults that a message meets.
func (c *chance) message(now time.Duration) []Fault {
	faults := c.faults[:0]
	if now >= c.calm {
		return nil
	}
	if c.loss > 0 && c.float() < c.loss {
		faults = append(faults, Fault{Do: Lose})
	} else if c.model.Delay > 0 && c.float() < c.late {
		faults = append(faults, Fault{Do: Delay, For: min(c.within(c.model.Delay), c.calm-now)})
	}
	if c.repeat > 0 && c.float() < c.repeat {
		faults = append(faults, Fault{Do: Repeat, For: min(c.within(max(c.model.Delay, time.Millisecond)), c.calm-now)})
	}
	return faults
}

// crash counts an effect, and returns the crash that comes after it, if one does.
func (c *chance) crash(now time.Duration, node int32) (f Fault, ok bool) {
	for i := range c.dooms {
		d := &c.dooms[i]
		if d.node != node || now >= c.calm {
			continue
		}
		if d.in--; d.in == 0 {
			f.Do, ok = Crash, true
			if !d.final {
				f.For = c.within(c.calm - now)
			}
		}
	}
	return f, ok
}

// unit is the resolution of random times.
const unit = 100 * time.Microsecond

// evenly returns a uniformly distributed time of up to most.
func (c *chance) evenly(most time.Duration) time.Duration {
	return time.Duration(1+c.below(max(1, int(most/unit)))) * unit
}

// within returns a time of up to most, as likely short as long, in few digits. It
// counts in integers: other processors may round what is not.
func (c *chance) within(most time.Duration) time.Duration {
	units := max(1, int(most/unit))
	return time.Duration(1+c.below(units>>c.below(bits.Len(uint(units))))) * unit
}

// measure returns up to most, or 0 in half of the runs.
func (c *chance) measure(most float64) float64 { return max(0, 2*c.float()-1) * most }

func (c *chance) float() float64  { return float64(c.source.Uint64()>>11) / (1 << 53) }
func (c *chance) below(n int) int { return int(c.source.Uint64() % uint64(n)) }
