package client

import (
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weensydb/internal/wire"
)

// A breakingConn is a connection that ends for its reader while it still takes requests. To
// close it takes a moment, in which the first write, which was stuck, succeeds.
type breakingConn struct {
	net.Conn
	broken  chan struct{} // closed when the reader learns of it
	stuck   chan struct{} // closed when writes go on
	closing sync.Once     // closes stuck

	mu     sync.Mutex // guards what follows
	closed bool
	got    string
}

func (c *breakingConn) Read([]byte) (int, error) {
	<-c.broken
	return 0, net.ErrClosed
}

func (c *breakingConn) Write(b []byte) (int, error) {
	<-c.stuck
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return 0, net.ErrClosed
	}
	c.got += string(b)
	return len(b), nil
}

func (c *breakingConn) Close() error {
	c.closing.Do(func() {
		close(c.stuck)
		time.Sleep(time.Millisecond) // in which everybody else goes as far as they can
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	return nil
}

func (c *breakingConn) SetReadDeadline(time.Time) error { return nil }

// queuedCall returns a call for a connection. It never gets into the pool: what is made in a
// bubble of synctest must stay there.
func queuedCall(request string) *call {
	c := &call{request: []byte(request), want: wire.ReplyNumber, replies: 1, done: make(chan bool, 2)}
	c.holders.Store(100)
	c.queue()
	return c
}

// TestSentAfterTheEnd: a request that comes when the connection breaks goes over another one
// only if it does not go over this one. Otherwise it would happen twice.
func TestSentAfterTheEnd(t *testing.T) {
	for range 100 { // what a select chooses is random
		synctest.Test(t, func(t *testing.T) {
			nc := &breakingConn{stuck: make(chan struct{}), broken: make(chan struct{})}
			requests := make(chan *call, 2)
			requests <- queuedCall("first")
			served := make(chan struct{})
			go func() {
				defer close(served)
				newPipeline(connOver(nc, time.Hour, waitRoom)).serve(requests, t.Context())
			}()
			synctest.Wait()
			second := queuedCall("second")
			requests <- second
			close(nc.broken)
			<-served
			select {
			case <-second.done:
				if second.unsent && nc.got == "firstsecond" {
					t.Fatal("it was sent, and is said not to be")
				}
			default: // it waits for another connection
			}
		})
	}
}

// A tricklingConn takes nothing, and always has a little more to say.
type tricklingConn struct {
	net.Conn
	pause  time.Duration
	once   sync.Once // closes closed
	closed chan struct{}
}

func (c *tricklingConn) Read(b []byte) (int, error) {
	select {
	case <-time.After(c.pause):
		return copy(b, "x"), nil
	case <-c.closed:
		return 0, net.ErrClosed
	}
}

func (c *tricklingConn) Write([]byte) (int, error) {
	<-c.closed
	return 0, net.ErrClosed
}

func (c *tricklingConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return nil
}

func (c *tricklingConn) SetReadDeadline(time.Time) error { return nil }

// TestCloseInTime: Close waits for a server for Config.Timeout, whatever that does.
func TestCloseInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl := newClient(Config{Timeout: time.Minute}.withDefaults())
		nc := &tricklingConn{pause: time.Second, closed: make(chan struct{})}
		cl.lanes.Go(func() {
			newPipeline(connOver(nc, time.Minute, waitRoom)).serve(cl.calls, cl.life)
		})
		cl.calls <- queuedCall("it is not taken")
		synctest.Wait()
		begun := time.Now()
		must(t, cl.Close())
		if took := time.Since(begun); took > time.Minute {
			t.Errorf("Close takes %v", took)
		}
	})
}
