//go:build integration

package memory

import (
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"weensydb/internal/testutil"
)

// connectHealthy opens the connection of a client that has made many large requests. The server prefers
// it to a backlog of misbehaving clients, which can take many seconds to clear.
func (b *testbed) connectHealthy() {
	b.healthy = testutil.Dial(b.t, b.entry.memcache)
	// When a load gives up, the node is overloaded, and refuses the single requests of a stock client.
	b.entry.must(b.talk(lines("nowait"), lines("OK")))
	add := b.tags.Replace(lines("add {own}medium 0 0 40000", large()[:medium]))
	for range math.MaxUint8 { // see admission.Demand.Proven
		b.entry.must(b.talk(add, lines("NOT_STORED")))
	}
}

// talk makes a request over the healthy connection.
func (b *testbed) talk(request, want string) error {
	b.healthy.SetDeadline(time.Now().Add(patience))
	if _, err := io.WriteString(b.healthy, request); err != nil {
		return err
	}
	got := make([]byte, len(want))
	if n, err := io.ReadFull(b.healthy, got); err != nil || string(got) != want {
		return fmt.Errorf("got %.20q (%v), want %.20q", got[:n], err, want)
	}
	return nil
}

// serveHealthy makes small requests over a new connection, and a large one over the healthy one.
func (b *testbed) serveHealthy() error {
	replies, err := b.entry.ask(b.tags.Replace(lines("touch {far}small 0", "mg {far}small v", "mg {own}small v")))
	if got := strings.Join(replies, ", "); err != nil || got != "TOUCHED, VA 5, small, VA 5, small" {
		return fmt.Errorf("a healthy client's small requests are not served: got %q (%v)", got, err)
	}
	if err := b.talk(b.tags.Replace(lines("mg {far}healthy v")), lines("VA 1000000", large())); err != nil {
		return fmt.Errorf("a healthy client's large get is not served: %w", err)
	}
	return nil
}
