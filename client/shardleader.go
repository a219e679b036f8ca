package client

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/textconn"
)

const (
	// checkEvery is how often the leader of a shard is asked for its role and its map. It gets no new
	// calls if it does not answer within checkTimeout.
	checkEvery   = 500 * time.Millisecond
	checkTimeout = time.Second

	// maxSearchPause limits the pause between the visits to an address while a leader is unknown.
	maxSearchPause = 10 * time.Second
)

// A shardLeader is a pool of connections to the leader of a shard. Its life ends as soon as one of them
// breaks or the node stops leading. Calls that were sent are still answered.
type shardLeader struct {
	callQueue
	addr      string
	silent    atomic.Bool     // it has failed to answer a check
	abandoned context.Context // ends when its replies are no longer worth waiting for
	abandon   context.CancelFunc
}

func (l *shardLeader) active() bool { return l != nil && l.life.Err() == nil }

// follow visits an address whenever the leader of some shard is unknown.
func (r *shardRouter) follow(addr string) {
	retry := handshake.NewBackoff(checkEvery, maxSearchPause)
	for first := true; first || retry.Pause(r.life); first = false {
		if r.complete() {
			retry.Reset()
			continue
		}
		_, reconnected := r.client.live.watch()
		led, err := r.visit(addr)
		if led {
			retry.Reset()
		}
		if isRejected(err) { // repeated failures would make the server throttle logins
			select {
			case <-reconnected:
			case <-r.life.Done():
			}
		}
	}
}

// visit uses the node at addr for as long as it leads a shard, and reports whether it did.
func (r *shardRouter) visit(addr string) (led bool, err error) {
	control, err := r.dial(addr, waitRoom)
	if err != nil {
		return false, err
	}
	defer control.Close()
	defer context.AfterFunc(r.life, func() { control.Close() })()
	control.Timeout = checkTimeout
	shard, leads, err := r.ask(control)
	old := r.leaders[shard].Load()
	if err != nil || !leads || old.active() {
		return false, err
	}
	if old != nil && old.silent.Load() && old.addr != addr {
		old.abandon()
	}
	l := &shardLeader{callQueue: newCallQueue(r.life), addr: addr}
	l.abandoned, l.abandon = context.WithCancel(context.Background())
	defer l.refuseQueued()
	defer l.end()
	if err := r.connect(l); err != nil || !r.leaders[shard].CompareAndSwap(old, l) {
		return false, err
	}
	for leads && err == nil {
		if !chans.Sleep(l.life, checkEvery) {
			return true, nil
		}
		_, leads, err = r.ask(control)
	}
	l.silent.Store(errors.Is(err, textconn.ErrSilent))
	return true, err
}

// connect opens the connections of l.
func (r *shardRouter) connect(l *shardLeader) error {
	for range r.client.config.Conns {
		n, err := r.dial(l.addr, inputRoom)
		if err != nil {
			return err
		}
		r.client.lanes.Go(func() {
			defer l.end()
			defer context.AfterFunc(l.abandoned, func() { n.socket().Close() })()
			l.carry(n, l.life) // each call gets the error
		})
	}
	return nil
}

// dial connects to a node of the router's database.
func (r *shardRouter) dial(addr string, room int) (*conn, error) {
	config, n := r.client.config, new(conn)
	only := config.handshake().Track(addr, config.Timeout)
	defer only.Close()
	if _, err := r.client.dialer(n, room).Dial(r.life, only); err != nil {
		return nil, err
	}
	if n.database != r.database {
		n.Close()
		return nil, ErrNotOneCluster
	}
	n.Link.Listed = true
	return n, nil
}
