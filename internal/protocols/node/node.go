package node

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/machine"
)

var (
	// ErrClosed: the node has been closed.
	ErrClosed = errors.New("the node is closed")
	// ErrReplaced: the peers know a later start of a node with this ID. There are two of them; or
	// the clock of this machine was set back, which does no harm to a node with a Config.Dir.
	ErrReplaced = errors.New("another process has started with this node's ID")
)

// epoch is when the clock of the machines began.
var epoch = time.Now()

// At returns the time at which the clock of a machine shows d: see machine.Event.
func At(d time.Duration) time.Time { return epoch.Add(d) }

// A Node runs a machine.Machine over sockets. All methods may be called from any goroutine.
type Node struct {
	config  Config
	life    uint64
	group   uint64                   // see Config.group
	links   map[machine.NodeID]*link // to all peers
	callers callers
	calls   chan func() // for the loop
	alive   context.Context
	end     context.CancelCauseFunc
	running sync.WaitGroup // the loop, the links, the listener and its connections

	complained atomic.Int64 // when, in nanoseconds since epoch; 0: never

	loop // only for its goroutine
}

// Start starts a node. It listens, and has given the machine what it had persisted, when it
// returns. Peers need not be there yet.
func Start(c Config, m machine.Machine) (*Node, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	c.Logger = c.Logger.With("node", string(c.ID))
	n := &Node{config: c, group: c.group(), links: map[machine.NodeID]*link{}, calls: make(chan func())}
	n.callers.peers = map[machine.NodeID]net.Conn{}
	n.alive, n.end = context.WithCancelCause(context.Background())
	at, _ := parseAddress(c.Nodes[c.ID]) // Validate has done it
	listener, serve, err := n.listen(at)
	if err != nil {
		return nil, err
	}
	if err := n.begin(m); err != nil {
		return nil, errors.Join(err, listener.Close(), n.journal.close())
	}
	for id, text := range c.Nodes {
		if id != c.ID {
			at, _ := parseAddress(text)
			n.links[id] = &link{outbox: newOutbox(), node: n, to: id, at: at, soon: make(chan struct{}, 1)}
		}
	}
	context.AfterFunc(n.alive, func() { listener.Close() })
	n.running.Go(func() { n.run(machine.Event{Recovered: n.journal.takeRecovered()}) })
	n.running.Go(serve)
	for _, l := range n.links {
		n.running.Go(func() { l.run(n.alive) })
	}
	return n, nil
}

// begin opens the log, and begins a life that is later than all before.
func (n *Node) begin(m machine.Machine) (err error) {
	n.loop = loop{machine: m, timers: newTimers(), inboxes: map[machine.NodeID]inbox{}}
	n.life = uint64(time.Now().UnixNano())
	if n.config.Dir == "" && n.config.disk == nil {
		return nil
	}
	if n.journal, err = openJournal(n.config); err != nil {
		return err
	}
	n.life = max(n.life, n.journal.life+1)
	return n.journal.begin(n.life)
}

// Do gives the machine a command, and returns when its effects were carried out; an error
// says that the node has ended.
func (n *Node) Do(command any) error {
	return n.call(func() { n.step(machine.Event{Cmd: command}) })
}

// State returns what the machine knows: see machine.Machine.
func (n *Node) State() (state any, err error) {
	err = n.call(func() { state = n.machine.State() })
	return state, err
}

// call has the loop call f, and returns when it has.
func (n *Node) call(f func()) error {
	done := make(chan struct{})
	select {
	case n.calls <- func() { f(); close(done) }:
		<-done
	case <-n.alive.Done():
	}
	return context.Cause(n.alive)
}

// Owing returns the peers that have not taken all that was sent to them: most often they
// are not there. What waits for them reaches them when they are.
func (n *Node) Owing() map[machine.NodeID]Debt {
	owing := map[machine.NodeID]Debt{}
	for id, l := range n.links {
		if d, owes := l.debt(); owes {
			owing[id] = d
		}
	}
	return owing
}

// Flush waits until all peers have taken what was sent to them, or ctx ends.
func (n *Node) Flush(ctx context.Context) error {
	for l := range maps.Values(n.links) {
		select {
		case <-l.whenEmpty():
		case <-ctx.Done():
			return ctx.Err()
		case <-n.alive.Done():
			return context.Cause(n.alive)
		}
	}
	return nil
}

// Life ends when the node does: by Close, or because it cannot go on. context.Cause says why.
func (n *Node) Life() context.Context { return n.alive }

// Close ends the node at once: see Flush. It returns why the node had ended before, if it
// had.
func (n *Node) Close() error {
	n.end(ErrClosed)
	n.running.Wait()
	err := n.journal.close()
	if why := context.Cause(n.alive); why != ErrClosed {
		return why
	}
	return err
}
