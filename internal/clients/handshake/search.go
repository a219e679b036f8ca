package handshake

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/wire"
)

// ErrNoLeader means that a node has ended a connection because it does not lead, or knows
// no leader. It has executed none of the unanswered requests.
var ErrNoLeader = errors.New("the cluster has no leader, or its leader is changing")

// IsNoLeader reports whether a reply line means ErrNoLeader.
func IsNoLeader(line []byte) bool {
	return string(line) == wire.ErrNotLeader || string(line) == wire.ErrNoLeader
}

const (
	// firstProbe is the timeout of the first probe of an address. It doubles whenever it
	// expires, so that a slow network or login succeeds eventually.
	firstProbe = time.Second

	// probePause separates the probes of one address.
	probePause = 40 * time.Millisecond

	// leaderWait is how long a search waits for the leader once a follower has answered.
	leaderWait = 100 * time.Millisecond

	// surveyWait is how long the first search waits for the other addresses once one has answered.
	surveyWait = 500 * time.Millisecond

	// brokenAfter is how long an address may accept connections and fail them before it
	// counts as down. It is longer than an election.
	brokenAfter = 3 * time.Second
)

var errSilent = errors.New("no answer: the node is not responding, or the cluster has no leader")

// A probe is the result of asking one address for its role and identity.
type probe struct {
	Identity
	addr  string
	conn  net.Conn // open and logged in, unless err is set
	leads bool
	err   error
	down  bool // waiting for this address is pointless
}

// search probes all addresses concurrently and repeatedly. It returns the leader or, if
// that is not among them, a node that relays to it. It fails when the login is rejected,
// when all addresses are down, or when ctx ends.
//
// A node of the known database is taken at once. Without one, search waits for the other
// addresses too, and fails with ErrNotOneCluster unless their answers agree.
func (o Options) search(ctx context.Context, addrs []string, known *database) (found probe) {
	ctx, cancel := context.WithCancel(ctx)
	var probers sync.WaitGroup
	defer probers.Wait()
	defer cancel()
	results := make(chan probe)
	latest := make([]probe, len(addrs))
	for i, addr := range addrs {
		latest[i] = probe{addr: addr, err: errSilent}
		probers.Go(func() { o.keepProbing(ctx, addr, results) })
	}
	defer func() {
		for _, p := range latest {
			if p.conn != found.conn {
				p.close()
			}
		}
	}()
	var relay probe
	var strangers []probe
	var settle <-chan time.Time
	for waiting := true; waiting; {
		select {
		case p := <-results:
			latest[slices.Index(addrs, p.addr)] = p
			switch {
			case isLoginError(p.err):
				return p
			case p.err != nil:
			case !known.recognizes(p):
				if strangers = append(strangers, p); settle != nil {
					break
				}
				if settle = time.After(surveyWait); known.found() {
					settle = time.After(brokenAfter) // the known database may be electing a leader
				}
			case p.leads && !(o.ForProxy && p.sharded):
				return p
			case relay.conn == nil:
				relay, settle = p, time.After(leaderWait)
			}
			waiting = slices.ContainsFunc(latest, func(p probe) bool { return !p.down })
		case <-settle:
			waiting = false
		case <-ctx.Done():
			waiting = false
		}
	}
	firstLeader := slices.IndexFunc(latest, func(p probe) bool { return p.leads && known.recognizes(p) })
	switch {
	case relay.conn != nil && firstLeader >= 0:
		return latest[firstLeader]
	case relay.conn != nil:
		return relay
	case len(strangers) == 0:
		return failure(latest)
	}
	if err := known.adopt(strangers); err != nil {
		return probe{err: err}
	}
	if o.ForProxy {
		slices.SortFunc(strangers, func(a, b probe) int { return slices.Index(addrs, a.addr) - slices.Index(addrs, b.addr) })
	}
	return strangers[max(0, slices.IndexFunc(strangers, func(p probe) bool { return p.leads }))]
}

// isLoginError reports whether the leader has rejected the login, as it would through any
// other address. A TLSError concerns only one node.
func isLoginError(err error) bool {
	_, ofNode := errors.AsType[*TLSError](err)
	return errors.Is(err, ErrAuth) && !ofNode
}

// failure returns the most informative of the failed probes.
func failure(probes []probe) probe {
	rank := func(p probe) int {
		switch {
		case errors.Is(p.err, ErrNoLeader):
			return 3
		case !p.down:
			return 2
		case !isRefused(p.err):
			return 1
		}
		return 0
	}
	p := slices.MaxFunc(probes, func(a, b probe) int { return rank(a) - rank(b) })
	p.err = fmt.Errorf("none of %d addresses is available; %s: %w", len(probes), p.addr, p.err)
	return p
}

func isRefused(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "dial"
}

// keepProbing reports probes of addr until one succeeds or is rejected.
func (o Options) keepProbing(ctx context.Context, addr string, results chan<- probe) {
	timeout, alive := firstProbe, time.Now()
	for {
		p := o.probe(ctx, addr, timeout)
		if p.err == errSilent {
			timeout *= 2
		}
		if p.err == errSilent || errors.Is(p.err, ErrNoLeader) {
			alive = time.Now()
		}
		final := p.err == nil || errors.Is(p.err, ErrAuth)
		p.down = final || isRefused(p.err) || time.Since(alive) > brokenAfter
		select {
		case results <- p:
		case <-ctx.Done():
			p.close()
			return
		}
		if final || !chans.Sleep(ctx, probePause) {
			return
		}
	}
}

// probe connects to addr, logs in and asks for the role and the identity.
func (o Options) probe(ctx context.Context, addr string, timeout time.Duration) probe {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	p := probe{addr: addr}
	socket, err := o.Dial(ctx, addr)
	if err != nil {
		if timedOut, ok := errors.AsType[net.Error](err); ctx.Err() != nil || ok && timedOut.Timeout() {
			err = errSilent
		}
		return probe{addr: addr, err: err}
	}
	stop := context.AfterFunc(ctx, func() { socket.Close() })
	if p.conn, err = o.Run(socket, addr); err == nil {
		p.leads, err = askRole(p.conn)
	}
	if err == nil {
		p.Identity, err = askIdentity(p.conn)
	}
	if !stop() {
		err = errSilent
	}
	if err != nil {
		socket.Close()
		return probe{addr: addr, err: Classify(err)}
	}
	return p
}

func (p probe) close() {
	if p.conn != nil {
		p.conn.Close()
	}
}

func askIdentity(conn net.Conn) (Identity, error) {
	line, err := roundTrip(conn, wire.Memcache.AppendIdentity(nil))
	if err != nil {
		return Identity{}, err
	}
	return ParseIdentity(line)
}

// askRole reports whether conn is a direct connection to the leader.
func askRole(conn net.Conn) (leads bool, err error) {
	reply, err := roundTrip(conn, []byte("role\r\n"))
	switch {
	case err != nil:
		return false, err
	case reply == wire.RoleLeader:
		return true, nil
	case reply == wire.RoleFollower, reply == wire.ErrUnknown: // the latter is a server without replication
		return false, nil
	case reply == wire.ErrUnauthenticated:
		return false, ErrRequired
	}
	return false, ReplyError(reply)
}
