package admission

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// A door opens connections to a Gate, and records which are replaced.
type door struct {
	*Gate
	replaced []*Place
}

func (d *door) silent(ip string) *Place {
	p := new(Place)
	if !d.Enter(p, ip) {
		return nil
	}
	p.ExpectRequest(func() {
		d.replaced = append(d.replaced, p)
		p.Leave()
	})
	return p
}

func (d *door) guests(ip string, n int) (all []*Place) {
	for range n {
		p := new(Place)
		d.EnterGuest(p, ip, func() { d.replaced = append(d.replaced, p) })
		all = append(all, p)
	}
	return all
}

func (d *door) want(t *testing.T, conns int64, replaced ...*Place) {
	t.Helper()
	if d.Conns() != conns || !slices.Equal(d.replaced, replaced) {
		t.Fatalf("%d connections count and %p were replaced, want %d and %p", d.Conns(), d.replaced, conns, replaced)
	}
	d.replaced = nil
}

func TestSilentConnectionsAreReplacedAfterTheirGrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &door{Gate: NewGate(Limits{MaxConns: 2}, nil)}
		d.silent("a").Activate()
		silent := d.silent("a")
		refused := new(Place)
		if d.Enter(refused, "a") {
			t.Fatal("a connection was replaced within its grace period")
		}
		refused.ExpectRequest(func() { t.Error("a refused connection had a place to lose") })
		time.Sleep(silentGrace)
		d.silent("a").Activate()
		d.want(t, 2, silent)
		if time.Sleep(silentGrace); d.silent("a") != nil || d.Rejected.Load() != 2 || d.Replaced.Load() != 1 {
			t.Errorf("%+v", d.Totals())
		}
	})
}

func TestGuestsYieldToClients(t *testing.T) {
	d := &door{Gate: NewGate(Limits{MaxConns: 3, MaxConnsPerAddr: 2}, nil)}
	probe, flood := d.guests("probe", 1), d.guests("a", SpareConns-1)
	other, counted := d.guests("b", 1), d.guests("a", 2)
	d.want(t, 3)
	newest := d.guests("a", 1)
	d.want(t, 3, flood[0]) // the probe is older, but its address has fewer places
	d.silent("a").Activate()
	d.want(t, 3, counted[0]) // of the full address
	if !probe[0].Promote() || !counted[1].Promote() {
		t.Error("a guest was not promoted")
	}
	d.want(t, 3, other[0])
	if newest[0].Promote() || flood[0].Promote() {
		t.Error("a guest was promoted beyond the limit, or after it was replaced")
	}
	probe[0].Leave()
	probe[0].Leave()
	d.want(t, 2)
}

func TestGuestsAreLimited(t *testing.T) {
	d := &door{Gate: NewGate(Limits{MaxConns: 10_000}, nil)}
	all := d.guests("a", SpareConns+maxGuests+1)
	d.want(t, maxGuests, all[SpareConns])
}

func TestOneAddressCannotTakeAllCalls(t *testing.T) {
	g := NewGate(Limits{MaxConns: 10, MaxConnsPerAddr: 2}, nil)
	admitted := func(ip string) (n int) {
		for n < 100 && g.BeginCall(ip, false) {
			n++
		}
		return n
	}
	if got := []int{admitted("a"), admitted("b"), admitted("c"), admitted("d"), admitted("e")}; !slices.Equal(got, []int{5, 2, 2, 1, 0}) {
		t.Errorf("admitted %v calls", got)
	}
	if !g.BeginCall("e", true) {
		t.Error("the first call of a connection was refused")
	}
	g.EndCall("e")
	if g.EndCall("d"); admitted("e") != 1 {
		t.Error("a call that has ended keeps its place")
	}
}
