package client

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/recache"
	"weensydb/internal/clients/textconn"
	"weensydb/internal/wire"
)

// ErrServerDown means that the key's server in a [Fleet] is unreachable or not responding. The
// request was not executed, unless the error also matches ErrUnknownOutcome.
var ErrServerDown = recache.ErrServerDown

// A breaker is the circuit breaker for one server of a Fleet. Once it has tripped, operations fail
// at once until the server answers a background probe, so no caller waits to test a dead server.
type breaker struct {
	addr    string
	down    atomic.Pointer[error] // nil while the server is up
	heard   atomic.Int64          // when a shared connection last received data, in ns since started
	tripped chan struct{}         // wakes Client.probeWhileDown
}

// err returns an ErrServerDown if b has tripped. b may be nil.
func (b *breaker) err() error {
	if b != nil {
		if err := b.down.Load(); err != nil {
			return *err
		}
	}
	return nil
}

// wrap does not keep the identity of cause: a dial's timeout would pass for the caller's deadline.
func (b *breaker) wrap(cause error) error {
	return fmt.Errorf("%s: %w: %v", b.addr, ErrServerDown, cause)
}

// trip marks the server as down, and returns the error for callers.
func (b *breaker) trip(cause error) error {
	err := b.wrap(cause)
	if b.down.Swap(&err) == nil {
		b.tripped <- struct{}{} // has space: down is cleared only after a receive
	}
	return err
}

// started is the origin of monotonic times.
var started = time.Now()

// hear notes that the server has sent data. b may be nil.
func (b *breaker) hear() {
	if b != nil {
		b.heard.Store(int64(time.Since(started)))
	}
}

// late returns the error of a call that has timed out. A server that is still replying, as to a large call, stays up.
func (b *breaker) late(timeout time.Duration) error {
	if time.Since(started)-time.Duration(b.heard.Load()) < timeout/2 {
		return b.wrap(errors.New("the call took longer than Config.Timeout"))
	}
	return b.trip(textconn.ErrSilent)
}

// lost returns the error of a call that is given up because its connection broke. b may be nil.
func (b *breaker) lost(c *call) error {
	switch {
	case b == nil:
		return c.err
	case c.harmless: // it has failed on every connection
		return b.trip(c.err)
	}
	return b.wrap(c.err)
}

// connectionFailed trips the breaker if an established connection has timed out, or if none is left
// and a new one has failed. A server that closes idle connections or limits their number stays up.
func (cl *Client) connectionFailed(established bool, err error) {
	if live, _ := cl.live.watch(); established && err == textconn.ErrSilent || !established && live == 0 {
		cl.breaker.trip(err)
		cl.refuseQueued() // their callers retry, and find the breaker tripped
	}
}

// probeWhileDown resets the breaker whenever the server responds again. It returns after Close.
func (cl *Client) probeWhileDown() {
	retry := handshake.NewBackoff(firstPause, maxPause)
	for {
		up := time.Now()
		select {
		case <-cl.life.Done():
			return
		case <-cl.breaker.tripped:
		}
		if time.Since(up)-maxPause > cl.config.Timeout { // otherwise the server is flapping
			retry.Reset()
		}
		for retry.Pause(cl.life) && !cl.probe() {
		}
		cl.breaker.down.Store(nil)
	}
}

// probe reports whether the server responds. A rejected login counts, so that callers get ErrAuth.
func (cl *Client) probe() bool {
	c := cl.newCall(wire.MetaNoop, wire.ReplyMetaNoop)
	defer c.release()
	c.request = protocol.AppendNoop(c.request)
	c.alarm.set(time.Now().Add(cl.config.Timeout))
	defer c.stopWaiting()
	return cl.try(cl.life, c) == nil && c.err == nil
}
