package simnet

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestEndOfBandwidthLimitSendsTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(1)
		defer n.Close()
		listener, err := n.NewHost().Start().Listen(":1")
		if err != nil {
			t.Fatal(err)
		}
		slow := n.NewHost()
		sender, err := slow.Start().Dial(t.Context(), listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		receiver, err := listener.Accept()
		if err != nil {
			t.Fatal(err)
		}
		data := make([]byte, 100_000)
		slow.SetBandwidth(1000)
		if _, err := sender.Write(data); err != nil {
			t.Fatal(err)
		}
		start := time.Now()
		time.AfterFunc(time.Second, func() { slow.SetBandwidth(0) })
		_, err = io.ReadFull(receiver, data)
		if took := time.Since(start); err != nil || took.Truncate(time.Millisecond) != time.Second {
			t.Errorf("the read took %v, want 1s: %v", took, err)
		}
	})
}

// connect returns both ends of a new connection between two hosts.
func connect(t *testing.T, from, to *Host, port string) (sender, receiver net.Conn) {
	listener, err := to.Start().Listen(port)
	if err != nil {
		t.Fatal(err)
	}
	if sender, err = from.Start().Dial(t.Context(), listener.Addr().String()); err != nil {
		t.Fatal(err)
	}
	if receiver, err = listener.Accept(); err != nil {
		t.Fatal(err)
	}
	return sender, receiver
}

// transferTime returns how long some bytes take, in whole tenths of a second.
func transferTime(t *testing.T, sender, receiver net.Conn, size int) time.Duration {
	start, data := time.Now(), make([]byte, size)
	if _, err := sender.Write(data); err != nil {
		t.Error(err)
	}
	if _, err := io.ReadFull(receiver, data); err != nil {
		t.Error(err)
	}
	return time.Since(start).Truncate(100 * time.Millisecond)
}

func TestHalfBrokenHosts(t *testing.T) {
	const long = 10 * time.Second
	for name, c := range map[string]struct {
		impair       func(from, to *Host)
		large, small time.Duration
	}{
		"thin uplink":   {func(from, _ *Host) { from.Throttle(10_000, 0) }, long, 100 * time.Millisecond},
		"thin downlink": {func(_, to *Host) { to.Throttle(0, 10_000) }, long, 100 * time.Millisecond},
		"starved":       {func(_, to *Host) { to.Starve(time.Second) }, time.Second, 900 * time.Millisecond},
		"lost large packets": {func(from, _ *Host) {
			from.LosePacketsAbove(1000, 0)
			time.AfterFunc(long, func() { from.LosePacketsAbove(0, 0) })
		}, long, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := New(1)
			defer n.Close()
			from, to := n.NewHost(), n.NewHost()
			bulkSender, bulkReceiver := connect(t, from, to, ":1")
			sender, receiver := connect(t, from, to, ":2")
			c.impair(from, to)
			large := make(chan time.Duration)
			go func() { large <- transferTime(t, bulkSender, bulkReceiver, 100_000) }()
			time.Sleep(10 * time.Millisecond)
			if took := transferTime(t, sender, receiver, 10); took != c.small {
				t.Errorf("%s: a small message beside a large one took %v, want %v", name, took, c.small)
			}
			if took := (<-large).Truncate(time.Second); took != c.large {
				t.Errorf("%s: a large message took %v, want %v", name, took, c.large)
			}
		})
	}
}
