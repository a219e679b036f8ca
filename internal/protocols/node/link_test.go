package node

import (
	"fmt"
	"slices"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/machine"
)

var networks = []string{"tcp", "udp", "unix"}

func texts(count int) (all []string) {
	for i := range count {
		all = append(all, fmt.Sprint("note ", i))
	}
	return all
}

// exchange has both nodes send notes to each other, and reports whether they get them whole
// and in order.
func exchange(t *testing.T, a, b *Node, want []string) bool {
	t.Helper()
	for _, text := range want {
		must(t, a.Do(note{"2", text}))
		must(t, b.Do(note{"1", text}))
	}
	must(t, a.Flush(t.Context()))
	must(t, b.Flush(t.Context()))
	return slices.Equal(got(t, a), want) && slices.Equal(got(t, b), want)
}

func TestExchange(t *testing.T) {
	for _, network := range networks {
		t.Run(network, func(t *testing.T) {
			nodes := addresses(t, network, 2)
			a := start(t, Config{ID: "1", Nodes: nodes, Secret: []byte("0123456789abcdef")})
			must(t, a.Do(note{"2", "early"})) // there is no 2 yet
			testutil.Eventually(t, "node 1 knows that 2 is away", func() bool { return a.Owing()["2"].Why != nil })
			b := start(t, Config{ID: "2", Nodes: nodes, Secret: []byte("0123456789abcdef")})
			must(t, b.Do(note{"1", "early"}))
			must(t, a.Flush(t.Context()))
			must(t, b.Flush(t.Context()))
			if len(a.Owing())+len(b.Owing()) > 0 {
				t.Errorf("somebody owes: %v %v", a.Owing(), b.Owing())
			}
			for _, n := range []*Node{a, b} {
				if g := got(t, n); !slices.Equal(g, []string{"early"}) {
					t.Errorf("got %q", g)
				}
			}
		})
	}
}

// TestCoalesce: copies of a waiting message are dropped on request, and later copies are sent.
func TestCoalesce(t *testing.T) {
	for coalesce, want := range map[bool][]string{false: {"a", "b", "a", "a"}, true: {"a", "b", "a"}} {
		nodes := addresses(t, "unix", 2)
		a := start(t, Config{ID: "1", Nodes: nodes, Coalesce: coalesce})
		for _, text := range []string{"a", "b", "a"} {
			must(t, a.Do(note{"2", text}))
		}
		b := start(t, Config{ID: "2", Nodes: nodes})
		must(t, a.Flush(t.Context()))
		must(t, a.Do(note{"2", "a"}))
		must(t, a.Flush(t.Context()))
		if g := got(t, b); !slices.Equal(g, want) {
			t.Errorf("with Coalesce %t: got %q", coalesce, g)
		}
	}
}

var _ machine.Compactor = (*notebook)(nil)

// TestAnswerFirst: on a new connection nothing follows the hello before its answer. What is sent
// could break the connection, again and again, with all that the peer has said to it.
func TestAnswerFirst(t *testing.T) {
	o := newOutbox()
	o.put(machine.Msg{Kind: "a"}, false)
	o.put(machine.Msg{Kind: "b"}, false)
	o.acknowledged(7, 0)
	if m, _, _, ok := o.next(); !ok || m.Kind != "a" {
		t.Errorf("the peer has answered, and gets %+v", m)
	}
	o.again()
	if m, _, _, ok := o.next(); ok {
		t.Errorf("%+v goes to a peer that has not answered", m)
	}
	o.acknowledged(7, 1)
	if m, number, _, ok := o.next(); !ok || m.Kind != "b" || number != 2 {
		t.Errorf("after a it gets %+v, %d", m, number)
	}
}
