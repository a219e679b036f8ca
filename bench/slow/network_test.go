//go:build linux

package slow

import (
	"bytes"
	"crypto/rand"
	"io"
	"net"
	"testing"
	"time"
)

func TestNetworkDelaysBothDirections(t *testing.T) {
	const roundTrip = 20 * time.Millisecond
	network, err := StartNetwork(roundTrip)
	if err != nil {
		t.Fatal(err)
	}
	defer network.Close()
	near, far, err := network.connect()
	if err != nil {
		t.Fatal(err)
	}
	defer near.Close()
	defer far.Close()
	for _, ends := range [][2]net.Conn{{near, far}, {far, near}} {
		began := time.Now()
		if err := passByte(ends[0], ends[1]); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took < roundTrip/2 {
			t.Errorf("a byte arrived after %v, want at least %v", took, roundTrip/2)
		}
	}
	if took, err := network.TimeRoundTrip(1); err != nil || took < roundTrip {
		t.Errorf("measured %v, want at least %v (error: %v)", took, roundTrip, err)
	}

	sent := make([]byte, 10*segmentSize)
	rand.Read(sent)
	go func() {
		near.Write(sent)
		near.Close()
	}()
	if got, err := io.ReadAll(far); err != nil || !bytes.Equal(got, sent) {
		t.Errorf("%d bytes arrived, which are not the %d that were sent (error: %v)", len(got), len(sent), err)
	}
}

// The delay of a segment begins when it is sent, even if earlier ones are in flight.
func TestDelaysOverlap(t *testing.T) {
	const delay = time.Hour
	from, sender := io.Pipe()
	defer sender.Close()
	inFlight := make(chan segment, maxInFlight)
	go receive(from, inFlight, delay)
	for range 2 {
		before := time.Now()
		sender.Write([]byte("x"))
		s := <-inFlight
		if sent := s.due.Add(-delay); sent.Before(before) || sent.After(time.Now()) {
			t.Errorf("due after %v, want %v", s.due.Sub(before), delay)
		}
	}
}
