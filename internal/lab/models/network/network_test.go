package network

import (
	"encoding/binary"
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/machine"
)

// disagreements counts the lookups in random tables that differ from an oracle, which tries each
// prefix length from 32 down with package netip.
func disagreements(t *testing.T, lookup func(Routes, Addr) (Route, bool)) (count int) {
	random := rand.New(rand.NewPCG(testutil.Seed(t), 0))
	standard := func(a Addr, bits int) netip.Prefix {
		return netip.PrefixFrom(netip.AddrFrom4([4]byte(binary.BigEndian.AppendUint32(nil, uint32(a)))), bits).Masked()
	}
	for range testutil.Size(200, 5000, 50000) {
		base := random.Uint32()
		near := func() Addr { return Addr(base ^ random.Uint32()>>random.IntN(33)) } // so that prefixes nest
		var routes Routes
		oracle := map[netip.Prefix]Route{}
		for range random.IntN(12) {
			r := Route{Prefix: Prefix{near(), random.IntN(33)}, Via: Addr(len(routes))}
			if key := standard(r.Prefix.Addr, r.Prefix.Bits); oracle[key] == (Route{}) {
				routes, oracle[key] = append(routes, r), r
			}
		}
		for range 10 {
			address, want, found := near(), Route{}, false
			for bits := 32; bits >= 0 && !found; bits-- {
				want, found = oracle[standard(address, bits)]
			}
			if got, ok := lookup(routes, address); got != want || ok != found {
				count++
			}
		}
	}
	return count
}

func TestLongestMatch(t *testing.T) {
	if n := disagreements(t, Routes.LongestMatch); n > 0 {
		t.Errorf("%d lookups differ from the oracle", n)
	}
}

func TestOracleCatchesFirstMatch(t *testing.T) {
	if disagreements(t, Routes.firstMatch) == 0 {
		t.Error("the first match passes as the longest")
	}
}

var (
	client = Endpoint{IP(192, 168, 1, 2), clientPort}
	server = Endpoint{IP(203, 0, 113, 10), 4000}
)

func sealed(p Packet) Packet {
	p.From, p.To, p.TTL, p.FromMAC, p.ToMAC = client, server, defaultTTL, client.Addr.MAC(), server.Addr.MAC()
	p.seal()
	return p
}

func arrival(from machine.NodeID, p Packet) machine.Event {
	return machine.Event{Msg: &machine.Msg{From: from, Kind: p.Kind, Body: p.body()}}
}

// TestChecksum flips each bit of a segment, before and after NAT.
func TestChecksum(t *testing.T) {
	sound := sealed(Packet{Kind: KindData, Seq: 12345, Ack: 67890, Data: "an odd length"})
	packets := []Packet{sound}
	for bit := range 8 * len(sound.Data) {
		p, data := sound, []byte(sound.Data)
		data[bit/8] ^= 1 << (bit % 8)
		p.Data = string(data)
		packets = append(packets, p)
	}
	for bit := range 32 {
		seq, ack, address := sound, sound, sound
		seq.Seq ^= 1 << bit
		ack.Ack ^= 1 << bit
		address.From.Addr ^= 1 << bit
		packets = append(packets, seq, ack, address)
	}
	for _, p := range packets {
		translated := p
		translated.readdress(Endpoint{IP(203, 0, 113, 1), firstPublicPort}, p.To)
		if want := p == sound; p.intact() != want || translated.intact() != want {
			t.Errorf("%s: intact %t, after NAT %t", p.body(), p.intact(), translated.intact())
		}
	}
}

// FuzzParse checks that whatever parses survives encoding.
func FuzzParse(f *testing.F) {
	for _, p := range []Packet{{Kind: KindDatagram, Data: "mac \" \xff\r\n"}, {Kind: KindData, Seq: math.MaxUint32, Marked: true, Echo: true, Data: "x"}} {
		p = sealed(p)
		if got, ok := Parse(p.Kind, string(p.body())); !ok || got != p {
			f.Errorf("%s is parsed as %+v", p.body(), got)
		}
		f.Add(p.Kind, string(p.body()))
	}
	for _, body := range []string{"", "seq", `data "open`, "from 1.2.3:4 mac 1>2", "ttl 256 mac 1>2", "mac 1"} {
		if _, ok := Parse(KindData, body); ok {
			f.Errorf("%q is accepted", body)
		}
		f.Add(KindData, body)
	}
	f.Fuzz(func(t *testing.T, kind, body string) {
		if p, ok := Parse(kind, body); ok && kind != KindDatagram {
			if again, ok := Parse(kind, string(p.body())); !ok || again != p {
				t.Errorf("%+v becomes %+v", p, again)
			}
		}
	})
}

// TestReassembly delivers overlapping segments out of order, while the sequence numbers wrap around.
func TestReassembly(t *testing.T) {
	const text, initial = "0123456789", math.MaxUint32 - 4
	h := &Host{Interface: Interface{server.Addr, Routes{{Link: "client"}}}, Listen: server.Port, SegmentSize: 8, Timeout: time.Second}
	h.Step(arrival("client", sealed(Packet{Kind: KindSyn, Seq: initial})))
	got, ended := "", false
	for _, part := range [][2]int{{10, 10}, {6, 10}, {2, 7}, {2, 4}, {0, 3}, {0, 10}} {
		p := Packet{Kind: KindData, Seq: initial + 1 + uint32(part[0]), Ack: h.streams[0].sendBase + 1, Data: text[part[0]:part[1]]}
		if p.Data == "" {
			p.Kind = KindFin
		}
		for _, notice := range h.Step(arrival("client", sealed(p))).Notify {
			if r, ok := notice.(Received); ok && !ended {
				got += r.Data
			}
			ended = ended || notice == EndOfStream{client}
		}
	}
	if got != text || !ended {
		t.Errorf("got %q, end of stream %t", got, ended)
	}
}

// TestBackOffRange lets one frame collide until its station gives up, with the largest random numbers.
func TestBackOffRange(t *testing.T) {
	s := &Station{FrameTime: Slot}
	s.Step(machine.Event{Cmd: Datagram{To: server}})
	var slots []int
	for {
		out := s.Step(machine.Event{Rand: math.MaxUint64, Msg: &machine.Msg{From: "b", Kind: KindPreamble}})
		if slices.Contains(out.Notify, any(GaveUp{})) || len(slots) > MaxAttempts {
			break
		}
		slots = append(slots, int(out.Timers[len(out.Timers)-1].After/Slot))
		s.Step(machine.Event{Msg: &machine.Msg{From: "b", Kind: KindJam}})
		s.Step(machine.Event{Timer: "back-off"})
	}
	if want := []int{1, 3, 7, 15, 31, 63, 127, 255, 511, 1023, 1023, 1023, 1023, 1023, 1023}; !slices.Equal(slots, want) {
		t.Errorf("the longest waits are %v slots, want %v", slots, want)
	}
}

func TestNATDropsUnsolicitedPackets(t *testing.T) {
	public := Endpoint{IP(203, 0, 113, 1), firstPublicPort}
	r := &Router{MAC: 1, Public: public.Addr, Private: Prefix{client.Addr, 24}, Routes: Routes{{Link: "next"}}}
	forwards := func(from, to Endpoint) bool {
		return len(r.Step(arrival("previous", Packet{Kind: KindDatagram, ToMAC: 1, TTL: 9, From: from, To: to})).Send) == 1
	}
	if forwards(server, public) || !forwards(client, server) || !forwards(server, public) {
		t.Error("the public port must open with the first outgoing packet")
	}
	if forwards(server, client) || forwards(server, Endpoint{public.Addr, public.Port + 1}) {
		t.Error("a packet without a mapping has passed")
	}
}

// TestTimeoutRestartsSlowStart follows RFC 5681, section 3.1.
func TestTimeoutRestartsSlowStart(t *testing.T) {
	for window, threshold := range map[int]int{1: 2, 3: 2, 10: 5} {
		c := congestion{window: window * oneSegment}
		if c.restart(); c.window != oneSegment || c.threshold != threshold*oneSegment {
			t.Errorf("a window of %d becomes %+v", window, c)
		}
	}
}
