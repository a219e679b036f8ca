package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"weensydb"
	network "weensydb/client"
	"weensydb/internal/textio"
	"weensydb/wire"
)

// lockCommand runs another command while it holds a lock.
type lockCommand struct {
	target
	Names []string       `arg:"" name:"NAME" help:"The lock; several are locked together, or none is."`
	TTL   time.Duration  `placeholder:"D" default:"15s" help:"How long it stays locked if this program dies."`
	Wait  *time.Duration `placeholder:"D" help:"How long to wait for it; 0 is not at all. Without it, as long as it takes."`
}

func (*lockCommand) Help() string {
	return `What follows '--' runs while the lock is held, and the exit status is its own. Signals are relayed to it. The lock is released when its whole process group has exited.

  weensydb lock nightly --wait 0 -- ./backup.sh

If the lock is lost, because the server was away for longer than the TTL, the command is terminated, and killed after 5s. WEENSYDB_FENCE in its environment is a number that grows with every grant of the lock. With it the command can make sure that nothing of what it writes comes too late:

  printf 'fence nightly\nset last-backup monday\n' | weensydb txn

Exit codes of its own: 1 if somebody else holds the lock, or it was lost; 2 and 3 as always.`
}

func (c *lockCommand) Run(s *session) error {
	if err := cmp.Or(s.needChild("lock "+strings.Join(c.Names, " ")), above0("--ttl", c.TTL)); err != nil {
		return err
	}
	db, err := s.open(c.target, "lock")
	if err != nil {
		return err
	}
	defer db.Close()
	ctx, stop := s.supervise()
	defer stop()
	mutex := db.Mutex(c.Names...)
	mutex.TTL = c.TTL
	grant, err := c.lock(ctx, mutex)
	if err != nil {
		return explain(err)
	}
	return s.runLocked(ctx, grant)
}

func (c *lockCommand) lock(ctx context.Context, mutex *weensydb.Mutex) (*weensydb.Grant, error) {
	if c.Wait == nil {
		return mutex.Lock(ctx)
	}
	return within(ctx, *c.Wait, "lock "+strings.Join(c.Names, " "), weensydb.ErrBusy, mutex.TryLock, mutex.Lock)
}

// within waits for something of others' for so long, or tries once if that is 0. If it is in
// vain, the error says for what that was.
func within[T any](ctx context.Context, limit time.Duration, what string, inVain error, try, wait func(context.Context) (T, error)) (T, error) {
	began, first := time.Now(), ctx
	if limit > 0 {
		var cancel context.CancelFunc
		first, cancel = context.WithTimeout(ctx, max(limit, time.Second))
		defer cancel()
	}
	got, err := try(first) // a short wait may be over before the server has said anything
	switch {
	case !errors.Is(err, inVain):
		return got, err
	case limit <= 0:
		return got, fmt.Errorf("%s: %w", what, inVain)
	}
	waiting, cancel := context.WithDeadline(ctx, began.Add(limit))
	defer cancel()
	got, err = wait(waiting)
	if errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, weensydb.ErrUnknownOutcome) && ctx.Err() == nil {
		err = fmt.Errorf("%s: %w, after %v", what, inVain, limit)
	}
	return got, err
}

// A grant is a lock that is held: a server's, or one that peers agree on.
type grant interface {
	Fence() uint64
	Lost() <-chan struct{}
	Unlock(context.Context) error
}

// runLocked runs the other command as long as the lock is held, and gives that back.
func (s *session) runLocked(ctx context.Context, grant grant) error {
	err := s.runHeld(grant)
	if lost := grant.Unlock(ctx); err == nil {
		err = explain(lost)
	}
	return err
}

// runHeld runs the other command as long as the lock is held.
func (s *session) runHeld(grant grant) error {
	held, end := context.WithCancel(context.Background())
	defer end()
	go func() {
		select {
		case <-grant.Lost():
			end()
		case <-held.Done():
		}
	}()
	err := s.runChild(held, s.stdin, fmt.Sprintf("WEENSYDB_FENCE=%d", grant.Fence()))
	if held.Err() != nil {
		return refused("the lock is %w before %s had ended", weensydb.ErrLost, s.child[0])
	}
	return err
}

// open returns a client of the command's server, which must be a memcache listener.
func (s *session) open(t target, command string) (*network.Client, error) {
	conn, err := s.connectMemcache(t, command)
	if err != nil {
		return nil, err
	}
	db, err := network.Open(network.Config{Addr: conn.addr, Timeout: t.Timeout, Conns: 1})
	if err != nil {
		return nil, unreachable("%w", err)
	}
	return db, nil
}

// explain gives an error of the client the exit code that it has elsewhere.
func explain(err error) error {
	var away *net.OpError
	switch {
	case err == nil:
		return nil
	case errors.Is(err, weensydb.ErrKey):
		return misused("%w", err)
	case errors.Is(err, weensydb.ErrUnknownOutcome), errors.As(err, &away):
		return unreachable("%w", err)
	case errors.Is(err, context.Canceled):
		return refused("interrupted: %w", err)
	case errors.Is(err, context.DeadlineExceeded):
		return refused("not in time: %w", err)
	}
	return refused("%w", err)
}

// locksCommand lists locks.
type locksCommand struct {
	target
	Prefix string `arg:"" optional:"" name:"PREFIX" help:"Only locks whose names begin with it."`
}

func (*locksCommand) Help() string {
	return "A lock a line, in the order of the names: NAME FENCE, how long it stays locked if its holder is not heard of any more, and how many wait for it."
}

func (c *locksCommand) Run(s *session) error {
	conn, err := s.connect(c.target, defaultWeensy)
	if err != nil {
		return err
	}
	if c.Prefix != "" {
		if err := conn.checkKeys(c.Prefix); err != nil {
			return err
		}
	}
	return conn.list(conn.dialect.AppendLocks(nil, c.Prefix), wire.ReplyLock, func(r *wire.Reply) error {
		_, err := fmt.Fprintf(s.stdout, "%s %d %v %d\n", textio.Name(string(r.Key)), r.ID, time.Duration(r.TTL)*time.Millisecond, r.Number)
		return err
	})
}

// fenceCommand is for transactions: a condition on a lock.
type fenceCommand struct {
	target
	Name  string `arg:"" name:"NAME" help:"The lock."`
	Fence uint64 `arg:"" name:"FENCE" env:"WEENSYDB_FENCE" help:"The number of the grant. It can be left out if WEENSYDB_FENCE has it."`
}

func (*fenceCommand) Help() string {
	return "Only in a transaction: nothing of it happens unless the lock is held with exactly this number."
}

func (c *fenceCommand) Run(s *session) error {
	conn, err := s.connect(c.target, defaultWeensy)
	if err != nil {
		return err
	}
	if err := conn.checkKeys(c.Name); err != nil {
		return err
	}
	request := wire.Coordination{Op: wire.Fence, Names: []string{c.Name}, Number: c.Fence}
	return s.say(conn.line(conn.dialect.AppendCoordination(nil, &request), wire.ReplyFenced))
}
