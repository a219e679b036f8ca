package node

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/machine"
)

// dialed opens a connection to a node, until the test ends.
func dialed(t *testing.T, text string) net.Conn {
	t.Helper()
	at, err := parseAddress(text)
	must(t, err)
	c, err := at.dial(t.Context())
	must(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

// closes wants the node to close a connection.
func closes(t *testing.T, c net.Conn) {
	t.Helper()
	c.SetReadDeadline(time.Now().Add(longWait))
	if _, err := io.Copy(io.Discard, c); err != nil {
		if late, ok := err.(net.Error); ok && late.Timeout() {
			t.Error("the connection stays open")
		}
	}
}

// TestStrangers: whoever connects, says nothing, half of something or nonsense, the peers go
// on, and the strangers are sent away.
func TestStrangers(t *testing.T) {
	for _, network := range networks {
		t.Run(network, func(t *testing.T) {
			nodes := addresses(t, network, 2)
			a := start(t, Config{ID: "1", Nodes: nodes, Secret: secret})
			b := start(t, Config{ID: "2", Nodes: nodes, Secret: secret})
			f := sample()
			f.to.id, f.to.life, f.number = "2", b.life, 1
			forged := f.encode(nil, []byte("another secret, as long"))
			f.from.id = "3"
			unknown := f.encode(nil, secret)
			var refused []net.Conn
			for _, bytes := range [][]byte{forged, unknown, []byte("GET / HTTP/1.1\r\nHost: x\r\n\r\n"), make([]byte, 100_000)} {
				c := dialed(t, nodes["2"])
				go c.Write(bytes) // the node need not read it all
				refused = append(refused, c)
			}
			for range maxStrangers + 10 {
				dialed(t, nodes["2"]).Write(forged[:testutil.N(len(forged))])
			}
			if !exchange(t, a, b, texts(20)) {
				t.Error("the peers are disturbed")
			}
			if network == "udp" {
				return
			}
			for _, c := range refused {
				closes(t, c)
			}
			b.callers.mu.Lock()
			defer b.callers.mu.Unlock()
			if n := len(b.callers.strangers); n > maxStrangers {
				t.Errorf("%d strangers are connected", n)
			}
		})
	}
}

// TestDeafPeer: somebody with the secret who sends and never reads holds up nobody else.
func TestDeafPeer(t *testing.T) {
	nodes := addresses(t, "tcp", 3)
	a := start(t, Config{ID: "1", Nodes: nodes})
	b := start(t, Config{ID: "2", Nodes: nodes})
	deaf := dialed(t, nodes["2"])
	deaf.SetWriteDeadline(time.Now().Add(longWait))
	f := frame{kind: hello, from: party{"3", 1}, to: party{"2", 0}}
	one := f.encode(nil, nil)
	flood := make([]byte, 0, 1000*len(one))
	for range 1000 {
		flood = append(flood, one...)
	}
	stop := make(chan struct{})
	go func() {
		defer close(stop)
		for {
			if _, err := deaf.Write(flood); err != nil {
				return
			}
		}
	}()
	if !exchange(t, a, b, texts(20)) {
		t.Error("the peers are disturbed")
	}
	deaf.Close()
	<-stop
}

// TestMisfits: nodes that were not given the same do not listen to each other, and both say why.
func TestMisfits(t *testing.T) {
	for _, network := range networks {
		for _, c := range []struct {
			name   string
			change func(*Config)
			why    error
		}{
			{"nodes", func(c *Config) { c.Nodes["3"] = c.Nodes["1"] }, errNodes},
			{"protocol", func(c *Config) { c.Protocol = "another" }, errNodes},
			{"swapped", func(c *Config) { c.ID, c.Nodes["1"], c.Nodes["2"] = "1", c.Nodes["2"], c.Nodes["1"] }, errNodes},
			{"secret", func(c *Config) { c.Secret = []byte("fedcba9876543210") }, errHungUp},
		} {
			t.Run(network+"/"+c.name, func(t *testing.T) {
				nodes := addresses(t, network, 2)
				a := start(t, Config{ID: "1", Nodes: nodes, Secret: secret})
				other := Config{ID: "2", Nodes: maps.Clone(nodes), Secret: secret}
				c.change(&other)
				b := start(t, other)
				if network == "udp" && c.why == errHungUp {
					c.why = errSilent // nobody answers a datagram that anybody can have made
				}
				for _, n := range []*Node{a, b} {
					to := map[machine.NodeID]machine.NodeID{"1": "2", "2": "1"}[n.config.ID]
					must(t, n.Do(note{to, "never"}))
					testutil.Eventually(t, fmt.Sprintf("%s knows why: %v", n.config.ID, c.why), func() bool { return errors.Is(n.Owing()[to].Why, c.why) })
				}
				if len(got(t, a))+len(got(t, b)) > 0 {
					t.Error("one has listened to the other")
				}
			})
		}
	}
}

// TestNoEcho: who does not fit is told why; but not in answer to an answer, which two nodes could
// exchange for ever if somebody had sent the first in the name of the other.
func TestNoEcho(t *testing.T) {
	n := start(t, Config{ID: "1", Nodes: addresses(t, "udp", 2)})
	for _, kind := range []frameKind{hello, message, acknowledge} {
		f := frame{kind: kind, from: party{"2", 1}, to: party{"1", 0}, group: n.group + 1}
		_, answer, err := n.answer(f.encode(nil, nil))
		if !errors.Is(err, errNodes) || (answer != nil) != (kind != acknowledge) {
			t.Errorf("kind %d: %d bytes, %v", kind, len(answer), err)
		}
	}
}
