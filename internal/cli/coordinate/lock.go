// Package coordinate implements the commands for locks, elections and mailboxes.
package coordinate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"weensydb"
	network "weensydb/client"
	"weensydb/internal/cli/child"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/textio"
	"weensydb/wire"
)

// LockCommand runs a command while holding a lock.
type LockCommand struct {
	session.Target
	Names []string       `arg:"" name:"NAME" help:"The lock; several are locked together, or none is."`
	TTL   time.Duration  `placeholder:"D" default:"15s" help:"How long it stays locked if this program dies."`
	Wait  *time.Duration `placeholder:"D" help:"How long to wait for it; 0 is not at all. Without it, as long as it takes."`
}

// Help returns the detailed help text.
func (*LockCommand) Help() string {
	return `What follows '--' runs while the lock is held, and the exit status is its own. Signals are relayed to it. The lock is released when its whole process group has exited.

  weensydb lock nightly --wait 0 -- ./backup.sh

If the lock is lost, because the server was away for longer than the TTL, the command is terminated, and killed after 5s. WEENSYDB_FENCE in its environment is a number that grows with every grant of the lock. With it the command can make sure that nothing of what it writes comes too late:

  printf 'fence nightly\nset last-backup monday\n' | weensydb txn

Exit codes of its own: 1 if somebody else holds the lock, or it was lost; 2 and 3 as always.`
}

// Run executes the command.
func (c *LockCommand) Run(s *session.Session) error {
	if err := cmp.Or(child.Need(s, "lock "+strings.Join(c.Names, " ")), session.Above0("--ttl", c.TTL)); err != nil {
		return err
	}
	db, err := open(s, c.Target, "lock")
	if err != nil {
		return err
	}
	defer db.Close()
	ctx, stop := child.Supervise(s)
	defer stop()
	mutex := db.Mutex(c.Names...)
	mutex.TTL = c.TTL
	grant, err := c.lock(ctx, mutex)
	if err != nil {
		return child.Explain(err)
	}
	return child.RunLocked(ctx, s, grant)
}

func (c *LockCommand) lock(ctx context.Context, mutex *weensydb.Mutex) (*weensydb.Grant, error) {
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

// open returns a client of the command's server, which must be a memcache listener.
func open(s *session.Session, t session.Target, command string) (*network.Client, error) {
	conn, err := s.ConnectMemcache(t, command)
	if err != nil {
		return nil, err
	}
	db, err := network.Open(network.Config{Addr: conn.Addr, Timeout: t.Timeout, Conns: 1})
	if err != nil {
		return nil, exit.Unreachable("%w", err)
	}
	return db, nil
}

// LocksCommand lists the locks that are held.
type LocksCommand struct {
	session.Target
	Prefix string `arg:"" optional:"" name:"PREFIX" help:"Only locks whose names begin with it."`
}

// Help returns the detailed help text.
func (*LocksCommand) Help() string {
	return "A lock a line, in the order of the names: NAME FENCE, how long it stays locked if its holder is not heard of any more, and how many wait for it."
}

// Run executes the command.
func (c *LocksCommand) Run(s *session.Session) error {
	conn, err := s.Connect(c.Target, remote.DefaultWeensy)
	if err != nil {
		return err
	}
	if c.Prefix != "" {
		if err := conn.CheckKeys(c.Prefix); err != nil {
			return err
		}
	}
	return conn.List(conn.Dialect.AppendLocks(nil, c.Prefix), wire.ReplyLock, func(r *wire.Reply) error {
		_, err := fmt.Fprintf(s.Stdout, "%s %d %v %d\n", textio.Name(string(r.Key)), r.ID, time.Duration(r.TTL)*time.Millisecond, r.Number)
		return err
	})
}

// FenceCommand makes a transaction conditional on a fencing token.
type FenceCommand struct {
	session.Target
	Name  string `arg:"" name:"NAME" help:"The lock."`
	Fence uint64 `arg:"" name:"FENCE" env:"WEENSYDB_FENCE" help:"The number of the grant. It can be left out if WEENSYDB_FENCE has it."`
}

// Help returns the detailed help text.
func (*FenceCommand) Help() string {
	return "Only in a transaction: nothing of it happens unless the lock is held with exactly this number."
}

// Run executes the command.
func (c *FenceCommand) Run(s *session.Session) error {
	conn, err := s.Connect(c.Target, remote.DefaultWeensy)
	if err != nil {
		return err
	}
	if err := conn.CheckKeys(c.Name); err != nil {
		return err
	}
	request := wire.Coordination{Op: wire.Fence, Names: []string{c.Name}, Number: c.Fence}
	return s.Say(conn.Line(conn.Dialect.AppendCoordination(nil, &request), wire.ReplyFenced))
}
