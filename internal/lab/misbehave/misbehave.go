// Package misbehave runs a bad client beside a healthy one against a server for the
// WeensyDB dialect, and reports what the healthy one saw. Each bad client exposes the bug of
// one step of package stepserver. docs/lab-server.md describes both.
//
// A run connects only to loopback, uses keys with a random suffix, and deletes them at the end.
package misbehave

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"weensydb/internal/lab/stepserver"
	"weensydb/internal/wire"
)

// Limits of a Config and of a run.
const (
	MaxTimeout = 15 * time.Second
	MaxFlood   = 20_000
	maxPhase   = time.Minute // for the clients, and again for the cleanup
)

// DefaultFlood is a number of connections that exceeds the limit of step 8.
const DefaultFlood = 100

// ErrNoServer means that the first connection of a run failed.
var ErrNoServer = errors.New("no server")

// Config describes a run.
type Config struct {
	Addr    string        // a loopback address
	Timeout time.Duration // for each reply
	Flood   int           // the number of connections that the flood client opens

	// WaitOf is the server's Server.WaitOf, if it runs in this process. It then decides
	// whether a request is blocked, and a timeout is an error instead of a result.
	WaitOf func(client string) (stepserver.Wait, bool)
}

// Validate reports the first invalid field.
func (c Config) Validate() error {
	switch {
	case c.Timeout <= 0 || c.Timeout > MaxTimeout:
		return fmt.Errorf("the timeout must be greater than 0 and at most %v, not %v", MaxTimeout, c.Timeout)
	case c.Flood < 1 || c.Flood > MaxFlood:
		return fmt.Errorf("the number of connections must be between 1 and %d, not %d", MaxFlood, c.Flood)
	}
	_, err := stepserver.ParseLoopback(c.Addr)
	return err
}

// An Outcome classifies a Result.
type Outcome string

// The outcomes of a run.
const (
	OK         Outcome = "ok"       // the healthy client was served correctly
	Blocked    Outcome = "blocked"  // it got no reply until the bad client disconnected
	Deadlock   Outcome = "deadlock" // it got no reply even after that
	LostWrites Outcome = "lost"     // it did not find keys whose sets were acknowledged
	NoLimit    Outcome = "no limit" // it was served, but so was every connection of the flood
	NoExch     Outcome = "no exch"  // the server does not have the command that the bad client needs
)

// A Result is what the healthy client saw.
type Result struct {
	Outcome Outcome
	Details []string // lines for a person
	Cleaned bool     // all keys of the run were deleted
}

// A run is the state of one call of Run.
type run struct {
	Config
	ctx     context.Context
	addr    netip.AddrPort
	suffix  string
	keys    []string // those that may exist on the server
	bad     []*conn  // the open connections of the bad client
	healthy *conn    // nil until it connects
}

// Run runs a bad client and a healthy one. An error means that there is no result.
func Run(ctx context.Context, client Client, config Config) (Result, error) {
	if err := config.Validate(); err != nil {
		return Result{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, maxPhase)
	defer cancel()
	r := &run{Config: config, ctx: ctx, suffix: rand.Text()[:12]}
	r.addr, _ = stepserver.ParseLoopback(config.Addr) // validated
	if err := r.checkServer(); err != nil {
		return Result{}, err
	}
	result, err := client.run(r)
	cleanup := r.cleanUp()
	switch {
	case errors.Is(err, errNoExch):
		result = Result{Outcome: NoExch, Details: []string{"not run: " + err.Error()}}
	case isStuck(err) && r.healthy != nil && isStuck(cleanup):
		result = Result{Outcome: Deadlock, Details: []string{err.Error(), "still no reply after the bad client disconnected"}}
	case isStuck(err) && r.healthy != nil && cleanup == nil:
		result = Result{Outcome: Blocked, Details: []string{err.Error(), "served after the bad client disconnected"}}
	case err != nil:
		return Result{}, errors.Join(err, cleanup)
	}
	result.Cleaned = cleanup == nil
	return result, nil
}

// checkServer verifies that the server speaks the dialect and is not already blocked.
func (r *run) checkServer() error {
	c, err := r.dial()
	if err != nil {
		return fmt.Errorf("%w: %w", ErrNoServer, err)
	}
	defer c.Close()
	if err := c.greet(); err != nil {
		return fmt.Errorf("before the bad client started: %w", err)
	}
	for _, bucket := range []rune{healthyBucket, otherBucket} {
		if _, err := c.has(string(bucket) + "-misbehave-" + r.suffix); isStuck(err) {
			return fmt.Errorf("the server is already blocked; restart it: %v", err)
		} else if err != nil {
			return err
		}
	}
	return c.quit(nil)
}

// key returns a key that belongs to this run. In a step server, first selects the bucket.
func (r *run) key(first rune) string {
	key := fmt.Sprintf("%c-misbehave-%s-%d", first, r.suffix, len(r.keys))
	r.keys = append(r.keys, key)
	return key
}

// cleanUp disconnects the bad client and deletes the keys, even if the run was canceled.
// It uses the healthy client's connection, so that the deletes follow any blocked set.
func (r *run) cleanUp() (err error) {
	for _, c := range r.bad {
		c.Close()
	}
	var cancel context.CancelFunc
	r.ctx, cancel = context.WithTimeout(context.WithoutCancel(r.ctx), maxPhase)
	defer cancel()
	c := r.healthy
	if c == nil {
		if c, err = r.dial(); err != nil {
			return err
		}
	}
	defer c.Close()
	c.besideStalled = false
	var deletes []byte
	for _, key := range r.keys {
		deletes = wire.Weensy.AppendDelete(deletes, key)
	}
	return c.quit(deletes)
}
