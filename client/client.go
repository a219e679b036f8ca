package client

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/handshake"
)

// Client speaks to a server. Its methods may be called from any goroutine: they share
// a few connections, and nobody waits for the reply of another.
//
// They are those of an embedded database, a weensydb.DB, and do the same. If ctx ends,
// or the connection breaks, before a request is sent, nothing has happened; a broken
// connection is replaced, and the operation goes on. Once it is sent, a read may be sent
// again; anything else fails with ErrUnknownOutcome, and may still happen.
type Client struct {
	config  *Config    // a pointer, so that printing a Client does not show the password
	calls   chan *call // for whichever connection comes first
	lanes   sync.WaitGroup
	life    context.Context // ends with Close
	end     context.CancelFunc
	trouble atomic.Pointer[error] // why the newest connection could not be made, or has ended; nil: it lives
	live    liveConns
	origins origins
	leader  *handshake.Tracker
}

// Open connects to the server that c names. It fails if nobody is there, or somebody
// who speaks another protocol, and with ErrAuth if the login or a certificate is rejected.
// A list of addresses that lead to different databases fails with ErrNotOneCluster.
// It waits up to Config.Timeout for a cluster to elect a leader.
// All mistakes of c are reported at once.
func Open(c Config) (*Client, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	c = c.withDefaults()
	cl := newClient(c)
	var first *conn
	err := cl.acrossFailover(cl.life, func() (err error) {
		first, err = cl.connect(cl.life, inputRoom)
		return err
	})
	if err != nil {
		cl.Close()
		return nil, err
	}
	cl.lanes.Go(func() { cl.keepConnected(first) })
	for range c.Conns - 1 {
		cl.lanes.Go(func() { cl.keepConnected(nil) })
	}
	return cl, nil
}

func newClient(c Config) *Client {
	cl := &Client{config: &c, calls: make(chan *call, maxSent)}
	cl.life, cl.end = context.WithCancel(context.Background())
	cl.leader = c.handshake().Track(c.Addr, c.Timeout)
	return cl
}

// Close waits until all that was sent is answered, at most Config.Timeout, and closes
// the connections. Operations that were not sent, and all later ones, end with ErrClosed.
// Those that wait for a lock or a message are told to end, and are not waited for.
func (cl *Client) Close() error {
	cl.end()
	cl.lanes.Wait()
	cl.refuseQueued()
	cl.leader.Close()
	return nil
}

// The bounds of the pauses between attempts to connect.
const (
	firstPause = 10 * time.Millisecond
	maxPause   = time.Second
)

// keepConnected carries calls over a connection, at first n if there is one, and makes a
// new one whenever it has ended.
func (cl *Client) keepConnected(n *conn) {
	retry := handshake.NewBackoff(firstPause, maxPause)
	for cl.life.Err() == nil {
		var err error
		if n == nil {
			n, err = cl.connect(cl.life, inputRoom)
		}
		if err == nil {
			cl.trouble.Store(nil)
			begun := time.Now()
			cl.live.add(1)
			err = cl.serve(n)
			cl.live.add(-1)
			if time.Since(begun) > maxPause {
				retry.Reset() // it was a good one
			}
		}
		rejected := n == nil && isRejected(err)
		n = nil
		if cl.trouble.Store(&err); rejected {
			cl.whileRejected(err)
			continue
		}
		if cl.isFailover(err) {
			retry.Failover()
		}
		retry.Pause(cl.life)
	}
}
