package simnet

import (
	"io"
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
