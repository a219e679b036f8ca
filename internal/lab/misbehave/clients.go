package misbehave

import (
	"errors"
	"fmt"
	"io"
	"net"

	"weensydb/internal/wire"
)

// A Client is a kind of bad client.
type Client struct {
	Name    string
	Summary string // what it does
	run     func(*run) (Result, error)
}

// Clients are the bad clients, in the order of the steps that they break.
var Clients = []Client{
	{"silent", "sends one request, then stays connected and idle", silent},
	{"racing-sets", "inserts into one bucket from several connections at once", racingSets},
	{"half-set-other", "sends half of a value, for another bucket", func(r *run) (Result, error) { return halfSet(r, otherBucket) }},
	{"half-set", "sends half of a value, for the healthy client's bucket", func(r *run) (Result, error) { return halfSet(r, healthyBucket) }},
	{"never-reads", "requests a large value and stops reading", neverReads},
	{"exch-same", "exchanges two keys of one bucket", exchSame},
	{"exch-cross", "exchanges two keys in opposite orders at the same time", exchCross},
	{"flood", "opens many connections and keeps them open", flood},
}

// The first characters of keys.
const (
	healthyBucket = 'a'
	otherBucket   = 'b'
)

// largeValue is a size in bytes, half of which exceeds the socket buffers of a client and a
// step server together. A transfer then blocks unless the other side takes part in it.
const largeValue = 1_000_000

// The clients that depend on timing try several times.
const (
	rounds   = 8
	racers   = 4 // connections in each round
	pipeline = 4 // requests on each connection
)

func silent(r *run) (Result, error) {
	if _, err := r.connectBad(); err != nil {
		return Result{}, err
	}
	return r.probe()
}

func racingSets(r *run) (Result, error) {
	err := r.race(wire.ReplyStored, func(int) []byte { return appendSet(nil, r.key(healthyBucket)) })
	if err != nil {
		return Result{}, err
	}
	return r.verify(r.keys)
}

func halfSet(r *run, bucket rune) (Result, error) {
	c, err := r.connectBad()
	if err != nil {
		return Result{}, err
	}
	// When send returns, the server has begun to read the value.
	request := wire.Weensy.AppendSet(nil, r.key(bucket), make([]byte, largeValue))
	if err := c.send(request[:len(request)/2]); err != nil {
		return Result{}, err
	}
	return r.probe()
}

func neverReads(r *run) (Result, error) {
	c, err := r.connectBad()
	if err != nil {
		return Result{}, err
	}
	key := r.key(healthyBucket)
	if err := c.expect(wire.Weensy.AppendSet(nil, key, make([]byte, largeValue)), wire.ReplyStored); err != nil {
		return Result{}, err
	}
	// Two replies, because Windows buffers one write of any size.
	if err := c.send(wire.Weensy.AppendGet(wire.Weensy.AppendGet(nil, key), key)); err != nil {
		return Result{}, err
	}
	// The first byte shows that the server has begun to write.
	if _, err := c.Read(make([]byte, 1)); err != nil {
		return Result{}, err
	}
	return r.probe()
}

func exchSame(r *run) (Result, error) {
	if err := r.exchange(r.key(healthyBucket), r.key(healthyBucket)); err != nil && !isStuck(err) {
		return Result{}, err
	}
	return r.probe()
}

func exchCross(r *run) (Result, error) {
	keys := [2]string{r.key(healthyBucket), r.key(otherBucket)}
	if err := r.exchange(keys[0], keys[1]); err != nil {
		return Result{}, err
	}
	err := r.race(wire.ReplyExchanged, func(racer int) []byte {
		return wire.Weensy.AppendExchange(nil, keys[racer%2], keys[1-racer%2])
	})
	if err != nil && !isStuck(err) {
		return Result{}, err
	}
	return r.probe()
}

// flood lets the healthy client connect after the first connection. A limit protects the
// clients that a server already has; it refuses new ones, whether healthy or not.
func flood(r *run) (Result, error) {
	if _, err := silent(r); err != nil {
		return Result{}, err
	}
	accepted := 1
	for ; accepted < r.Flood; accepted++ {
		if _, err := r.connectBad(); isRefusal(err) {
			break
		} else if err != nil {
			// Not wrapped: this says nothing about the healthy client.
			return Result{}, fmt.Errorf("connection %d of the flood: %v", accepted+1, err)
		}
	}
	result, err := r.probe()
	switch {
	case result.Outcome != OK:
	case accepted == r.Flood:
		result.Outcome = NoLimit
		result.Details = append(result.Details, fmt.Sprintf("the server accepted all %d connections of the flood; it may have a higher limit", accepted))
	default:
		result.Details = append(result.Details, fmt.Sprintf("the server refused connection %d of the flood", accepted+1))
	}
	return result, err
}

// isRefusal reports whether the server has accepted a connection and then closed it. A reset
// can overtake its error reply.
func isRefusal(err error) bool {
	op, failed := errors.AsType[*net.OpError](err)
	return errors.Is(err, errRefused) || errors.Is(err, io.EOF) || failed && op.Op != "dial"
}

// connectBad opens a connection of the bad client and waits until it is served.
func (r *run) connectBad() (*conn, error) {
	c, err := r.dial()
	if err != nil {
		return nil, err
	}
	r.bad = append(r.bad, c)
	return c, c.greet()
}

// exchange stores two keys and exchanges them.
func (r *run) exchange(key1, key2 string) error {
	c, err := r.connectBad()
	if err != nil {
		return err
	}
	for _, key := range []string{key1, key2} {
		if err := c.set(key); err != nil {
			return fmt.Errorf("set before exch: %v", err)
		}
	}
	reply, err := c.ask(wire.Weensy.AppendExchange(nil, key1, key2))
	switch {
	case err != nil || reply.Kind == wire.ReplyExchanged:
		return err
	case string(reply.Line) == wire.ErrUnknown:
		return errNoExch
	}
	return unexpected(reply)
}

// race sends requests on several connections before it reads any reply. Each connection ends
// with quit, so that a server that takes one at a time also finishes.
func (r *run) race(want wire.ReplyKind, request func(racer int) []byte) error {
	for range rounds {
		var conns [racers]*conn
		for i := range conns {
			c, err := r.dial()
			if err != nil {
				return err
			}
			conns[i], r.bad = c, append(r.bad, c)
		}
		for i, c := range conns {
			var batch []byte
			for range pipeline {
				batch = append(batch, request(i)...)
			}
			if err := c.send(append(batch, "quit\r\n"...)); err != nil {
				return err
			}
		}
		for _, c := range conns {
			for range pipeline {
				if err := c.expect(nil, want); err != nil {
					return err
				}
			}
			if _, err := io.Copy(io.Discard, c); err != nil {
				return err
			}
		}
	}
	return nil
}
