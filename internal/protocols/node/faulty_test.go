package node

import (
	"flag"
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/machine"
)

var (
	seed  = flag.Uint64("seed", testutil.DefaultSeed(), "of the faults; printed by a test that fails")
	notes = flag.Int("notes", 100, "how many go over each faulty path; at most 1000")
)

// A faultyPath is a network between a sender and the node at an address: it cuts streams
// anywhere, and loses, repeats and reorders datagrams.
type faultyPath struct {
	to      address
	mu      sync.Mutex // guards the rest
	rand    *rand.Rand
	running sync.WaitGroup
}

// faulty returns the address at which the faulty path to the node at an address begins.
func faulty(t *testing.T, text string, seed uint64) string {
	to, err := parseAddress(text)
	must(t, err)
	p := &faultyPath{to: to, rand: rand.New(rand.NewPCG(seed, 0))}
	if to.network == "udp" {
		conn, err := net.ListenPacket("udp", "127.0.0.1:0")
		must(t, err)
		p.running.Go(func() { p.datagrams(conn) })
		t.Cleanup(func() { conn.Close(); p.running.Wait() })
		return "udp:" + conn.LocalAddr().String()
	}
	return testutil.Serve(t, p.stream)
}

func (p *faultyPath) below(n int) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.rand.IntN(n)
}

// stream lets through some bytes of a connection, in both directions.
func (p *faultyPath) stream(near net.Conn) {
	far, err := net.Dial(p.to.network, p.to.place)
	if err != nil {
		return
	}
	var both sync.WaitGroup
	for _, c := range [][2]net.Conn{{near, far}, {far, near}} {
		both.Go(func() {
			io.CopyN(c[0], c[1], int64(p.below(3000)))
			near.Close()
			far.Close()
		})
	}
	both.Wait()
}

// datagrams passes them on for one sender, and what comes back.
func (p *faultyPath) datagrams(near net.PacketConn) {
	paths := map[string]net.Conn{} // by the sender's address
	defer func() {
		for _, far := range paths {
			far.Close()
		}
	}()
	buffer := make([]byte, maxFrame)
	var held []byte
	for {
		n, from, err := near.ReadFrom(buffer)
		if err != nil {
			return
		}
		far := paths[from.String()]
		if far == nil {
			if far, err = net.Dial("udp", p.to.place); err != nil {
				return
			}
			paths[from.String()] = far
			p.running.Go(func() { p.back(near, far, from) })
		}
		switch p.below(20) {
		case 0: // lost
		case 1:
			far.Write(buffer[:n])
			far.Write(buffer[:n])
		case 2:
			held = append([]byte{}, buffer[:n]...)
		default:
			far.Write(buffer[:n])
			far.Write(held)
			held = nil
		}
	}
}

func (p *faultyPath) back(near net.PacketConn, far net.Conn, to net.Addr) {
	buffer := make([]byte, maxFrame)
	for {
		n, err := far.Read(buffer)
		if err != nil && strings.Contains(err.Error(), "closed") {
			return
		}
		if err == nil && p.below(20) > 0 {
			near.WriteTo(buffer[:n], to)
		}
	}
}

// overFaults has two nodes send notes to each other over faulty paths.
func overFaults(t *testing.T, network string) bool {
	real := addresses(t, network, 2)
	a := start(t, Config{ID: "1", Nodes: map[machine.NodeID]string{"1": real["1"], "2": faulty(t, real["2"], *seed)}})
	b := start(t, Config{ID: "2", Nodes: map[machine.NodeID]string{"2": real["2"], "1": faulty(t, real["1"], *seed+1)}})
	return exchange(t, a, b, texts(*notes))
}

// TestFaultyPaths: L1, whatever the network does.
func TestFaultyPaths(t *testing.T) {
	testutil.SoakOnly(t)
	for _, network := range networks {
		t.Run(network, func(t *testing.T) {
			if !overFaults(t, network) {
				t.Errorf("not each note came once and in order; again with -seed=%d", *seed)
			}
		})
	}
}

// TestFaultyPathsCatches: a node that does not know what it has taken is found out.
func TestFaultyPathsCatches(t *testing.T) {
	mutants := testutil.MutantSet{Dir: ".", Control: "TestExchange", Mutants: []testutil.Mutant{
		{Name: "sequence numbers ignored", File: "loop.go", Old: "n.life && next", New: "n.life && (next || active)"},
	}}
	defer mutants.Remove()
	mutants.Run(t, "sequence numbers ignored", func() {
		for range 10 {
			if !overFaults(t, "udp") {
				return
			}
			*seed++
		}
		t.Error("a node that takes everything passes for a sound one")
	})
}
