package peer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"weensydb/internal/protocols/mutex"
	"weensydb/internal/protocols/node"
)

// A Peer is this process among the others. All methods may be called from any goroutine.
type Peer struct {
	node  *node.Node
	turns turns
	ttl   time.Duration
	over  *time.Timer // calls expire, a margin before the end of the lease

	margin, slack time.Duration // see Algorithm.margins

	comeWithin time.Duration // a constant, but for tests

	mu      sync.Mutex        // guards the rest
	caller  uint64            // the last
	grants  map[uint64]*Grant // that are wanted or held, by caller
	company []member
	changed chan struct{} // closed, and made anew, when company has changed
	until   time.Time     // the end of the lease; zero if there is none
}

const (
	awayAfter  = time.Second // that a peer owes an answer, one says that it is away
	lastWords  = time.Second // for the others to hear that a lock is free
	comeWithin = time.Minute // all peers should have been started
)

// Join starts a peer. It does not wait for the others.
func Join(c Config) (*Peer, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	m := c.machine()
	p := &Peer{
		ttl: c.ttl(), comeWithin: comeWithin,
		turns:  turns{waiting: map[string][]chan struct{}{}},
		grants: map[uint64]*Grant{}, company: slices.Clone(m.others), changed: make(chan struct{}),
	}
	p.margin, p.slack = c.algorithm().margins(p.ttl)
	p.over = time.AfterFunc(math.MaxInt64, p.expire)
	config := c.node()
	config.Notify = p.notify
	n, err := node.Start(config, m)
	if err != nil {
		return nil, fmt.Errorf("join as %s: %w", c.ID, err)
	}
	p.node = n
	// Who wants no lock would never learn of it, and the others would wait for its answers.
	if state, err := n.State(); err == nil && isForeign(state) {
		n.Close()
		return nil, fmt.Errorf("join as %s: %s: %w. If the membership or the algorithm has changed, stop all peers and give each a new directory", c.ID, c.Dir, mutex.ErrForeign)
	}
	return p, nil
}

// isForeign reports whether a machine has found the log of another group, and keeps out of this
// one for ever.
func isForeign(state any) bool {
	if elected, ok := state.(interface{ IsForeign() bool }); ok {
		return elected.IsForeign()
	}
	member, ok := state.(mutex.MemberState)
	return ok && member.Status == mutex.Foreign
}

// notify takes the notices of the machine, from the node's loop.
func (p *Peer) notify(notice any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch n := notice.(type) {
	case mutex.Granted:
		if g := p.grants[n.Caller]; g != nil {
			g.fence = n.Fence
			close(g.granted)
			p.armLocked()
		}
	case mutex.Lost:
		if g := p.grants[n.Caller]; g != nil {
			p.loseLocked(g, n.Why)
		}
	case time.Duration:
		p.expireLocked() // a renewal that comes too late must not hide the lapse
		p.until = node.At(n)
		p.armLocked()
	case []member:
		p.company = n
		close(p.changed)
		p.changed = make(chan struct{})
	}
}

func (p *Peer) armLocked() {
	if !p.until.IsZero() {
		p.over.Reset(time.Until(p.until) - p.margin)
	}
}

// expire ends what is held when only the margin is left of the lease. It does not depend on the
// machine, which a slow disk can delay.
func (p *Peer) expire() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.expireLocked()
}

func (p *Peer) expireLocked() {
	if p.until.IsZero() || time.Until(p.until) > p.margin {
		return // there is none, or it was renewed meanwhile
	}
	for _, g := range p.grants {
		if g.fence > 0 {
			p.loseLocked(g, ErrLost)
		}
	}
}

// loseLocked ends a grant, whose deadline later renewals of the peer's lease do not move.
func (p *Peer) loseLocked(g *Grant, why error) {
	g.deadline = g.deadlineLocked()
	g.end(why)
}

// Away says which peers do not answer, an error for each, joined; nil if all do. What they were
// asked waits for them.
func (p *Peer) Away() error {
	owing := p.node.Owing()
	var errs []error
	for _, id := range slices.Sorted(maps.Keys(owing)) {
		if d := owing[id]; d.Why != nil && time.Since(d.Since) > awayAfter {
			errs = append(errs, fmt.Errorf("peer %s is not responding: %w", id, d.Why))
		}
	}
	return errors.Join(errs...)
}

// Leave says that this peer locks nothing any more, and waits until no other needs its answers:
// who leaves early may hold up those who still want a lock. It does not wait for peers that have
// called Leave, too, or have not answered for a TTL; nor for those that have not come within a
// minute.
func (p *Peer) Leave(ctx context.Context) error {
	if err := p.node.Do(leave{}); err != nil {
		return err
	}
	tick := time.NewTicker(awayAfter / 4)
	defer tick.Stop()
	for {
		needed, changed := p.needed()
		if !needed {
			return nil
		}
		select {
		case <-changed:
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		case <-p.node.Life().Done():
			return context.Cause(p.node.Life())
		}
	}
}

// needed reports whether another peer may still need this one; changed is closed when that is
// to be asked anew.
func (p *Peer) needed() (needed bool, changed <-chan struct{}) {
	owing := p.node.Owing()
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.ContainsFunc(p.company, func(m member) bool {
		patience := p.ttl
		if !m.met {
			patience = p.comeWithin
		}
		d, owes := owing[m.id]
		return !m.done && !(owes && time.Since(d.Since) > patience)
	}), p.changed
}

// Life ends when the peer does: by Close, or because it cannot go on; then context.Cause says why.
func (p *Peer) Life() context.Context { return p.node.Life() }

// Close ends the peer, and all its grants. What it has said last still reaches those who are
// there.
func (p *Peer) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), lastWords)
	defer cancel()
	p.over.Stop()
	p.node.Flush(ctx) // who has not taken it by now is not there
	if err := p.node.Close(); err != nil {
		return fmt.Errorf("the peer had stopped: %w", err)
	}
	return nil
}
