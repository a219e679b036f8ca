package admission

import (
	"testing"
)

// fill admits active connections until one is refused, and returns their number.
func (d *door) fill() (admitted int) {
	for {
		p := d.silent("a")
		if p == nil {
			return admitted
		}
		p.Activate()
		admitted++
	}
}

func (d *door) fillRefusals() (open int) {
	for d.beginRefusal() {
		open++
	}
	return open
}

func TestReserveComesFromRefusalsFirst(t *testing.T) {
	const largestFreeReserve = MaxRefusals - minRefusals
	for _, c := range []struct{ descriptors, reserved, conns, refusals int }{
		{descriptors: 100, reserved: 0, conns: 100, refusals: MaxRefusals},
		{descriptors: 100, reserved: 20, conns: 100, refusals: MaxRefusals - 20},
		{descriptors: 100, reserved: largestFreeReserve, conns: 100, refusals: minRefusals},
		{descriptors: 100, reserved: largestFreeReserve + 30, conns: 70, refusals: minRefusals},
		{descriptors: 1000, reserved: 500, conns: 100, refusals: MaxRefusals},
		{descriptors: 0, reserved: 500, conns: 100, refusals: MaxRefusals},
	} {
		d := &door{Gate: NewGate(Limits{MaxConns: 100, Descriptors: c.descriptors}, nil)}
		lowered := d.ReserveDescriptors(c.reserved)
		conns := d.fill()
		refusals := d.fillRefusals()
		if conns != c.conns || refusals != c.refusals {
			t.Errorf("%+v: got %d connections and %d refusals", c, conns, refusals)
		}
		if d.MaxConns() != conns || lowered != (conns < 100) {
			t.Errorf("%+v: the limit is reported as %d, lowered: %v", c, d.MaxConns(), lowered)
		}
	}
}

func TestRefusalsBeyondTheirShareCountAgainstConnections(t *testing.T) {
	d := &door{Gate: NewGate(Limits{MaxConns: 100, Descriptors: 100}, nil)}
	d.ReserveDescriptors(20)
	refusals := d.fillRefusals()
	conns := d.fill()
	if refusals != MaxRefusals || conns != 80 {
		t.Errorf("got %d refusals and %d connections, want %d and 80", refusals, conns, MaxRefusals)
	}
}
