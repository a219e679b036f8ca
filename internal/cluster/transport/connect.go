package transport

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"weensydb/internal/base/sys/network"
)

// attemptDelay is how long one IP address of a name has before the next is tried as well.
const attemptDelay = 250 * time.Millisecond

// A Dialer opens connections to cluster ports.
type Dialer struct {
	Key     *Key
	Network network.Network // nil: network.Default
}

func (d Dialer) network() network.Network { return cmp.Or(d.Network, network.Default) }

// connect resolves addr, connects to it and completes the TLS handshake. The IP addresses of a name
// are tried in random order, so that a caller that repeats a request reaches each of them.
func (d Dialer) connect(ctx context.Context, addr string) (*conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	host, port, _ := net.SplitHostPort(addr)
	if host == "" { // the local system, or an error that the dialer describes
		return d.connectTo(ctx, addr, addr)
	}
	targets, err := d.network().LookupHost(ctx, host)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	for i, ip := range targets {
		targets[i] = net.JoinHostPort(ip, port)
	}
	rand.Shuffle(len(targets), func(i, j int) { targets[i], targets[j] = targets[j], targets[i] })
	return d.connectAny(ctx, addr, targets)
}

// connectAny returns the first connection that completes its handshake. A TCP connection proves too
// little: a joining node, which may be the caller itself, listens before it answers. If all targets
// fail, a Refusal is preferred to other errors.
func (d Dialer) connectAny(ctx context.Context, addr string, targets []string) (_ *conn, err error) {
	type result struct {
		c   *conn
		err error
	}
	results, done := make(chan result), make(chan struct{})
	var attempts sync.WaitGroup
	defer attempts.Wait()
	defer close(done)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for started, failed := 0, 0; failed < len(targets); {
		var next <-chan time.Time
		if started < len(targets) {
			target := targets[started]
			started, next = started+1, time.After(attemptDelay)
			attempts.Go(func() {
				c, err := d.connectTo(ctx, addr, target)
				select {
				case results <- result{c, err}:
				case <-done:
					if err == nil {
						c.close()
					}
				}
			})
		}
		select {
		case r := <-results:
			if r.err == nil {
				return r.c, nil
			}
			failed++
			if _, refused := errors.AsType[*Refusal](err); !refused {
				err = r.err
			}
		case <-next:
		}
	}
	return nil, err
}
