package exercise

import (
	"math/rand/v2"

	"weensydb/machine"
)

// withRestarts directs a run so that it tests what a node remembers, once or twice.
func withRestarts(setUp func(*run, *rand.Rand)) func(*run, *rand.Rand) {
	return func(r *run, random *rand.Rand) {
		setUp(r, random)
		d := newDirector(r)
		for range 1 + random.IntN(2) {
			d.isolateAndRestart(r.Nodes[random.IntN(len(r.Nodes))], random)
		}
	}
}

// isolateAndRestart lets a node take some steps, and then some more that no other node learns of. It
// restarts the node, and delivers earlier messages to it again. A node that has not logged what it
// did will now do something else.
func (d *director) isolateAndRestart(id machine.NodeID, random *rand.Rand) {
	isolated := func(r route) bool { return r.from == id || r.to == id }
	muted := func(r route) bool { return r.from == id }
	if random.IntN(3) > 0 {
		d.advanceSteps(id, 1+random.IntN(3), nothing)
	}

	// While the other nodes are down, they do not time out.
	firstOutage := len(d.run.script)
	if random.IntN(3) == 0 {
		for _, other := range d.run.Nodes {
			if other != id {
				d.crash(other, d.run.End)
			}
		}
	}
	lastOutage := len(d.run.script)

	d.advanceSteps(id, 1+random.IntN(2), []func(route) bool{isolated, muted}[random.IntN(2)])
	restart := d.crash(id, instant)
	for i := firstOutage; i < lastOutage; i++ {
		outage := &d.run.script[i]
		outage.For = restart - outage.At
	}
	d.advance(restart, []func(route) bool{nothing, muted}[random.IntN(2)])

	all := random.IntN(2) == 0
	for i := range d.sent {
		if m := &d.sent[i]; m.to == id && (all || random.IntN(2) == 0) {
			d.deliver(m)
		}
	}
}
