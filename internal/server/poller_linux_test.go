package server

import (
	"net"
	"syscall"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// TestPoller: an event, a deadline and an interrupt end a wait, also if they come
// before it. That none of the waits lasts for ever is the test.
func TestPoller(t *testing.T) {
	p, err := openPoller(false)
	if err != nil {
		t.Fatal(err)
	}
	defer p.close()
	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_NONBLOCK|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(pair[0])
	defer syscall.Close(pair[1])
	began := time.Now()
	if err := p.add(pair[0]); err != nil {
		t.Fatal(err)
	}
	if events := p.wait(); len(events) != 1 || events[0].Fd != int32(pair[0]) || events[0].Events&syscall.EPOLLIN != 0 {
		t.Fatalf("a new socket can be written: %v", events)
	}
	if events := p.poll(); len(events) != 0 {
		t.Fatalf("told twice: %v", events)
	}
	for i := range 1000 {
		p.setDeadline(began, 0)
		done := make(chan struct{})
		go func() {
			defer close(done)
			if i%2 == 0 {
				p.interrupt()
				return
			}
			if n, err := send(pair[1], []byte("a")); n != 1 {
				t.Error(err)
				p.interrupt()
			}
		}()
		for events := p.wait(); i%2 == 1 && len(events) == 0 && !t.Failed(); events = p.wait() {
			p.setDeadline(began, 0) // the interrupt before was late
		}
		<-done
		receive(pair[0], make([]byte, 1)) // or the socket would be full at some time
	}
	p.setDeadline(began, time.Since(began)+time.Millisecond)
	if events := p.wait(); len(events) != 0 {
		t.Fatalf("nothing has happened: %v", events)
	}
}

// TestOnlySocketsLoop: a loop takes plain stream sockets, and nothing else.
func TestOnlySocketsLoop(t *testing.T) {
	s := New(testConfig(newSlowLog()))
	s.portable = false
	s.openLoops.Do(func() { s.loops.open(s) })
	defer s.loops.all[0].poller.close()
	pipe, other := net.Pipe()
	defer other.Close()
	l := testutil.Listen(t)
	socket := testutil.Dial(t, l.Addr().String())
	for _, test := range []struct {
		nc   net.Conn
		want bool
	}{{socket, true}, {checkedConn{socket}, true}, {pipe, false}, {struct{ net.Conn }{socket}, false}} {
		if took := s.loops.take(s, test.nc, 0) != nil; took != test.want {
			t.Errorf("%T: taken %v", test.nc, took)
		}
	}
}
