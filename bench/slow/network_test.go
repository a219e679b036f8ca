//go:build linux

package slow

import (
	"bytes"
	"crypto/rand"
	"io"
	"net"
	"testing"
	"time"

	"weensydb/internal/clients/load"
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

// BenchmarkNetwork measures the proxy's bandwidth and CPU time, for writes of the size of a TLS record.
func BenchmarkNetwork(b *testing.B) {
	network, err := StartNetwork(20 * time.Millisecond)
	if err != nil {
		b.Fatal(err)
	}
	defer network.Close()
	if err := network.Prioritize(); err != nil {
		b.Log("no real-time priority:", err)
	}
	near, far, err := network.connect()
	if err != nil {
		b.Fatal(err)
	}
	defer far.Close()
	record := make([]byte, 16<<10)
	b.SetBytes(int64(len(record)))
	b.ResetTimer()
	go func() {
		for range b.N {
			near.Write(record)
		}
		near.Close()
	}()
	received, err := io.Copy(io.Discard, far)
	if err != nil {
		b.Fatal(err)
	}
	used, err := load.ProcessorTime(network.PID())
	if err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(used.Seconds()*1e9/float64(received), "CPU-s/GB")
}
