//go:build integration

package crash_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/testutil/linear"
)

// A lockHistory is what some clients saw of two locks and an item.
type lockHistory struct {
	prefix string // of all names
	load   *lockLoad

	mu     sync.Mutex
	events []linear.LockEvent // guarded by mu
}

// A lockLoad is all clients of a server and of its successors.
type lockLoad struct {
	addr    string
	start   time.Time
	plain   bool // no writes of items, which the server may lose
	twist   twist
	stopped atomic.Bool
	replies atomic.Int64
	granted atomic.Int64
	refused atomic.Int64 // writes with an old fence
	over    atomic.Int64 // leases that were lost
}

func (l *lockLoad) now() time.Duration { return time.Since(l.start) }

// A twist is what a client does or tells wrongly once it has a reply, so that the checker
// must find it.
type twist func(c *lockClient, e *linear.LockEvent)

// numbered counts requests, so that each has another ID, and writes another value.
var numbered atomic.Int64

// A lockClient takes locks, works, and gives them back. It outlives servers.
type lockClient struct {
	*lockHistory
	caller
	id  int
	rng *rand.Rand
	old uint64 // a fence that it had
}

// lifetime of leases, in ms: those that end while the test runs, and those that do not.
const (
	shortLease = 30
	longLease  = 3_600_000
)

// run ends when the load is stopped.
func (c *lockClient) run() error {
	defer c.hangUp()
	for !c.load.stopped.Load() {
		names := 1 + c.rng.IntN(3)
		ttl := []int64{shortLease, longLease}[c.rng.IntN(2)]
		got, err := c.lock(names, ttl)
		if err == nil && !got.Refused {
			err = c.work(names, got.Fence, ttl)
		} else if err == nil {
			err = c.visit()
		}
		if err != nil {
			return fmt.Errorf("client %d: %w", c.id, err)
		}
	}
	return nil
}

// work is what a holder does. One in three with a short lease falls asleep on it, and
// then goes on as if nothing had happened, or forgets the lock.
func (c *lockClient) work(names int, fence uint64, ttl int64) error {
	name := names & -names // of several the first will do
	c.old = fence
	for range 1 + c.rng.IntN(4) {
		err := error(nil)
		if c.load.plain || c.rng.IntN(3) == 0 {
			err = c.renew(name, fence, ttl)
		} else {
			err = c.write(name, fence)
		}
		if err != nil {
			return err
		}
	}
	if ttl == shortLease && c.rng.IntN(3) == 0 {
		time.Sleep(time.Duration(c.rng.IntN(2*shortLease)) * time.Millisecond)
		if err := c.write(name, fence); err != nil || c.rng.IntN(2) == 0 {
			return err
		}
	}
	return c.unlock(name, fence)
}

// visit is what somebody does who has no lock.
func (c *lockClient) visit() error {
	switch n := c.rng.IntN(10); {
	case c.load.plain:
		return nil
	case n == 0:
		return c.write(0, 0)
	case n < 4 && c.old != 0:
		return c.write(1+c.rng.IntN(2), c.old)
	}
	return c.read()
}

// lock asks until it has a reply. Whatever happens to the server, the ID makes of all
// that it sends one request.
func (c *lockClient) lock(names int, ttl int64) (got linear.LockEvent, err error) {
	which := []string{"lock %sa", "lock %sb", "lockall 2 %[1]sa %[1]sb"}[names-1]
	line := fmt.Sprintf(which, c.prefix) + fmt.Sprintf(" %d %d id%d\r\n", ttl, c.rng.IntN(3)*shortLease, numbered.Add(1))
	got, err = c.insist(linear.LockEvent{Verb: linear.Acquire, Names: names}, line)
	if err == nil && !got.Refused {
		c.load.granted.Add(1)
	}
	return got, err
}

func (c *lockClient) renew(name int, fence uint64, ttl int64) error {
	_, err := c.insist(linear.LockEvent{Verb: linear.Renew, Names: name, Fence: fence}, fmt.Sprintf("renew %s %d %d\r\n", c.lockName(name), fence, ttl))
	return err
}

func (c *lockClient) unlock(name int, fence uint64) error {
	got, err := c.insist(linear.LockEvent{Verb: linear.Release, Names: name, Fence: fence}, fmt.Sprintf("unlock %s %d\r\n", c.lockName(name), fence))
	if got.Refused {
		c.load.over.Add(1)
	}
	return err
}

func (c *lockClient) lockName(name int) string { return c.prefix + string("ab"[name>>1]) }

// insist sends line until there is a reply.
func (c *lockClient) insist(e linear.LockEvent, line string) (linear.LockEvent, error) {
	e.Call = c.load.now()
	for ; ; e.Repeated = true {
		sent := c.load.now()
		reply, err := c.ask(line, 1)
		if errors.Is(err, errSilent) {
			return e, err
		}
		if err != nil {
			continue
		}
		if err := parseLockReply(&e, reply, sent); err != nil {
			return e, err
		}
		c.add(&e)
		return e, nil
	}
}

// parseLockReply adds a reply to e. The client counts its lease from the time when it sent the request.
func parseLockReply(e *linear.LockEvent, reply string, sent time.Duration) (err error) {
	var left, waited int64
	busy := e.Verb == linear.Acquire && reply == "BUSY"
	lost := reply == "LOST" && (e.Verb != linear.Acquire || e.Repeated)
	switch {
	case busy, lost:
		e.Refused = true
	case e.Verb == linear.Acquire:
		_, err = fmt.Sscanf(reply, "LOCKED %d %d %d", &e.Fence, &left, &waited)
	case e.Verb == linear.Renew:
		_, err = fmt.Sscanf(reply, "RENEWED %d", &left)
	case reply != "UNLOCKED":
		err = linear.ErrUnexpected
	}
	if err != nil {
		return fmt.Errorf("%+v: %w: %q", *e, errors.Join(linear.ErrUnexpected, err), reply)
	}
	e.Until = sent + time.Duration(waited+left)*time.Millisecond
	return nil
}

// write writes the item, if fence is not 0 in a transaction that asks for it.
func (c *lockClient) write(name int, fence uint64) error {
	if c.load.plain {
		return nil
	}
	e := linear.LockEvent{Verb: linear.WriteItem, Names: name, Fence: fence, Value: uint64(numbered.Add(1))}
	line, lines := c.set(e.Value), 1
	if fence != 0 {
		line, lines = fmt.Sprintf("begin\r\nfence %s %d\r\n%s\r\ncommit\r\n", c.lockName(name), fence, line), 4
	}
	e.Call = c.load.now()
	reply, err := c.ask(line, lines)
	e.Unknown = err != nil
	e.Refused = reply == "ABORTED 1 STALE"
	switch {
	case errors.Is(err, errSilent):
		return err
	case reply == "FENCED":
		c.rest(2) // what else the transaction says; it has happened
	case e.Refused:
		c.load.refused.Add(1)
	case err == nil && !strings.HasPrefix(reply, "STORED "):
		return fmt.Errorf("%+v: %w: %q", e, linear.ErrUnexpected, reply)
	}
	c.add(&e)
	return nil
}

func (c *lockClient) set(value uint64) string {
	text := fmt.Sprint(value)
	return fmt.Sprintf("set %sitem %d\r\n%s", c.prefix, len(text), text)
}

// read reads the item, if it is there and the server lives for so long.
func (c *lockClient) read() error {
	e := linear.LockEvent{Verb: linear.ReadItem, Call: c.load.now()}
	reply, err := c.ask(fmt.Sprintf("get %sitem\r\n", c.prefix), 1)
	if err == nil && reply != "END" {
		reply, err = c.rest(1)
	}
	if err != nil || reply == "END" {
		return nil
	}
	if _, err := fmt.Sscan(reply, &e.Value); err != nil {
		return fmt.Errorf("%w: %q", linear.ErrUnexpected, reply)
	}
	c.rest(1) // END
	c.add(&e)
	return nil
}

func (c *lockClient) add(e *linear.LockEvent) {
	if c.load.twist != nil {
		c.load.twist(c, e)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	e.Client = c.id
	e.Return = c.load.now()
	c.events = append(c.events, *e)
	c.load.replies.Add(1)
}
