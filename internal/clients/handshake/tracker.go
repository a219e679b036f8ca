package handshake

import (
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"weensydb/internal/base/chans"
)

const (
	// checkEvery is how often a Tracker asks the chosen node for its role, and silentAfter
	// how long it waits for the answer before it looks for another node.
	checkEvery  = 500 * time.Millisecond
	silentAfter = time.Second

	// relayFor is how long a Tracker uses a follower before it looks for the leader again.
	relayFor = 5 * time.Second

	// drainFor is how long a node that has failed a check may still answer what it was sent.
	drainFor = 3 * time.Second
)

// A Tracker follows the leader among the addresses of a cluster. It keeps one connection to
// the chosen node, on which it notices a change of leader, a crash or a node that has
// stopped responding. With any number of addresses, it keeps all connections on one database.
// Its methods may be called concurrently.
type Tracker struct {
	options  Options
	addrs    []string
	isList   bool          // otherwise there is nothing to search for
	timeout  time.Duration // of a search, a dial or a Retry
	relayFor time.Duration
	known    *database

	life    context.Context
	end     context.CancelFunc
	running sync.WaitGroup

	mu     sync.Mutex // guards search, and orders Choose and Close
	search *search    // in progress, or the one that found the current node; nil: follow is not running

	node *Node // the last one chosen; only for follow
}

// A search is the result of one search, valid once done is closed.
type search struct {
	done chan struct{}
	node *Node
	err  error
}

// A Node is an address that a Tracker has chosen.
type Node struct {
	Addr string

	// Replaced ends when another address or database is chosen. New requests should go there.
	Replaced context.Context

	// Dead ends when replies from a replaced node are no longer worth waiting for.
	Dead context.Context

	peer          string // the socket address
	replace, kill context.CancelFunc
}

// Track returns a Tracker for one address or a comma-separated list. It must be closed.
func (o Options) Track(list string, timeout time.Duration) *Tracker {
	t := &Tracker{options: o, timeout: timeout, relayFor: relayFor, known: new(database)}
	t.known.life, t.known.end = context.WithCancel(context.Background())
	addrs := Split(list)
	t.isList = len(addrs) > 1
	for _, addr := range addrs {
		if !slices.Contains(t.addrs, addr) {
			t.addrs = append(t.addrs, addr)
		}
	}
	t.life, t.end = context.WithCancel(context.Background())
	return t
}

// IsList reports whether the Tracker was given several addresses.
func (t *Tracker) IsList() bool { return t.isList }

// only returns the Node of a single address, which lasts as long as its database.
func (t *Tracker) only(life context.Context) *Node {
	return &Node{Addr: t.addrs[0], Replaced: life, Dead: life}
}

// Close stops the Tracker. It does not end the contexts of any Node.
func (t *Tracker) Close() {
	t.mu.Lock()
	t.end()
	t.mu.Unlock()
	t.running.Wait()
}

// Choose returns the node to connect to. If none is known, it waits for the end of a search.
func (t *Tracker) Choose(ctx context.Context) (*Node, error) {
	if !t.isList {
		return t.only(t.known.currentLife()), nil
	}
	t.mu.Lock()
	if t.life.Err() != nil {
		t.mu.Unlock()
		return nil, net.ErrClosed
	}
	s := t.search
	if s == nil {
		s = &search{done: make(chan struct{})}
		t.search = s
		t.running.Go(func() { t.follow(s) })
	}
	t.mu.Unlock()
	select {
	case <-s.done:
		return s.node, s.err
	case <-t.life.Done():
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// follow alternates between searching and watching the node that was found. It returns when
// a login or certificate is rejected, so that only Choose causes another attempt.
func (t *Tracker) follow(s *search) {
	var trouble error // why the last node was doubted; nil: it works, but is a follower
	for pause := probePause; t.life.Err() == nil; {
		ctx, cancel := context.WithTimeout(t.life, t.timeout)
		p := t.options.search(ctx, t.addrs, t.known)
		cancel()
		if s.err = p.err; errors.Is(p.err, ErrAuth) {
			t.publish(nil)
			close(s.done)
			return
		}
		next := &search{done: make(chan struct{})}
		if p.err == nil {
			s.node = t.move(p, trouble)
			close(s.done)
			trouble, pause = t.watch(p), probePause
			t.publish(next)
		} else {
			t.publish(next)
			close(s.done)
			pause = min(2*pause, checkEvery)
			chans.Sleep(t.life, pause)
		}
		s = next
	}
}

func (t *Tracker) publish(s *search) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.search = s
}

// move returns the Node for p, and retires the previous one if that is another.
func (t *Tracker) move(p probe, trouble error) *Node {
	old, peer := t.node, p.conn.RemoteAddr().String()
	life := t.known.settle(peer)
	if old != nil && old.Addr == p.addr && old.peer == peer && old.Replaced.Err() == nil {
		return old
	}
	n := &Node{Addr: p.addr, peer: peer}
	n.Dead, n.kill = context.WithCancel(life)
	n.Replaced, n.replace = context.WithCancel(n.Dead)
	if t.node = n; old == nil {
		return n
	}
	old.replace()
	if (p.leads || t.options.ForProxy) && errors.Is(trouble, os.ErrDeadlineExceeded) {
		old.kill()
	} else if trouble != nil {
		time.AfterFunc(drainFor, old.kill)
	}
	return n
}

// watch checks the node of p until it fails. If that is a follower, it also returns, with
// nil, once the leader can be reached directly. It closes the connection.
func (t *Tracker) watch(p probe) error {
	defer p.close()
	defer context.AfterFunc(t.life, p.close)()
	defer context.AfterFunc(t.node.Replaced, p.close)()
	for searched := time.Now(); ; {
		if !p.leads && time.Since(searched) > t.relayFor {
			ctx, cancel := context.WithTimeout(t.life, silentAfter)
			other := t.options.search(ctx, t.addrs, t.known)
			cancel()
			if other.close(); other.leads {
				return nil
			}
			searched = time.Now()
		}
		// Between checks, anything readable means that the connection is ending.
		p.conn.SetReadDeadline(time.Now().Add(checkEvery))
		if _, err := p.conn.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			return ErrNoLeader
		}
		p.conn.SetDeadline(time.Now().Add(silentAfter))
		if _, err := askRole(p.conn); err != nil {
			return err
		}
	}
}
