// Package coordinate implements the commands for locks, elections, mailboxes and names.
package coordinate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"weensydb"
	"weensydb/internal/cli/child"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/listing"
	"weensydb/internal/cli/session"
	"weensydb/internal/wire"
)

// LockCommand runs a command while holding a lock.
type LockCommand struct {
	session.Target
	Names []string       `arg:"" name:"NAME" help:"The lock. Several locks are acquired atomically."`
	TTL   time.Duration  `placeholder:"D" default:"15s" help:"Lease: how long the lock stays held if this process dies."`
	Wait  *time.Duration `placeholder:"D" help:"How long to wait for the lock; 0 fails at once if it is held. Default: no limit."`

	MinHold    time.Duration `placeholder:"D" help:"Keep the lock for at least this long, even if the command ends earlier. A signal to exit ends this time."`
	SkipIfHeld bool          `help:"If the lock is held, print nothing and exit with 0. The default of --wait is then 0."`
	labeled
}

// Help returns the detailed help text.
func (*LockCommand) Help() string {
	return `Runs the command after '--' while holding the lock, relays signals to it, and exits with its status. The lock is released when the command's whole process group has exited.

  weensydb lock nightly -- ./backup.sh

To run a scheduled job on only one of several machines, hold the lock for longer than their clocks can differ:

  weensydb lock nightly --skip-if-held --min-hold 5m -- ./backup.sh

If the lease cannot be renewed, the command is terminated when a quarter of the TTL, but at most 7s, is left, and killed before the lease expires. The command receives a monotonically increasing fencing token in WEENSYDB_FENCE. With 'fence', its writes are rejected once it no longer holds the lock:

  printf 'fence nightly\nset last-backup monday\n' | weensydb txn

The exit code is 1 if the lock was lost, or was not acquired in time without --skip-if-held, 2 for a usage error, and 3 if the server is unreachable.`
}

// Run executes the command.
func (c *LockCommand) Run(s *session.Session) error {
	if err := cmp.Or(child.Need(s, "lock "+strings.Join(c.Names, " ")), session.Above0("--ttl", c.TTL)); err != nil {
		return err
	}
	if c.MinHold < 0 {
		return exit.Misused("--min-hold must not be negative, but is %v", c.MinHold)
	}
	if c.SkipIfHeld && c.Wait == nil {
		c.Wait = new(time.Duration)
	}
	db, err := s.OpenClient(&c.Target, "lock")
	if err != nil {
		return err
	}
	defer db.Close()
	ctx, stop := child.Supervise(s)
	defer stop()
	mutex := db.Mutex(c.Names...)
	mutex.TTL, mutex.Holder = c.TTL, c.label()
	grant, err := c.lock(ctx, mutex)
	if c.SkipIfHeld && errors.Is(err, weensydb.ErrBusy) {
		return nil
	}
	if err != nil {
		return child.Explain(err)
	}
	release := func(ctx context.Context) error { return unlock(ctx, s, c.Target, grant, grant.Unlock) }
	return child.RunLocked(ctx, s, minHoldGrant{grant, time.Now().Add(c.MinHold), release})
}

// A minHoldGrant delays its release until the end of --min-hold.
type minHoldGrant struct {
	*weensydb.Grant
	until   time.Time
	release func(context.Context) error
}

// Unlock releases the lock early if ctx is done, and returns an error if the lock is lost before its time.
func (g minHoldGrant) Unlock(ctx context.Context) error {
	if left := time.Until(g.until); left > 0 {
		select {
		case <-time.After(left):
		case <-ctx.Done():
		case <-g.Lost():
			return fmt.Errorf("the command has succeeded, but the lock was %w before the end of --min-hold", weensydb.ErrLost)
		}
	}
	return g.release(ctx)
}

// unlock calls release, and repeats that for grant during an outage. It gives up when the lease runs out, because
// a lock that stays held only delays the next holder.
func unlock(
	ctx context.Context, s *session.Session, t session.Target, grant *weensydb.Grant, release func(context.Context) error,
) error {
	ctx, cancel := context.WithDeadline(ctx, grant.Deadline().Add(-t.Timeout)) // Persist adds the timeout
	defer cancel()
	repeated := false
	return child.Persist(ctx, s, t, func(ctx context.Context) error {
		err := release(ctx)
		if repeated && errors.Is(err, weensydb.ErrLost) { // the lock is free, and the command had ended before
			return nil
		}
		repeated, release = true, grant.Unlock
		return child.Explain(err)
	})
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

// LocksCommand lists the locks that are held.
type LocksCommand struct {
	session.Target
	listing.Format
	Prefix string `arg:"" optional:"" name:"PREFIX" help:"List only locks whose names have this prefix."`
	Long   bool   `env:"-" help:"Also print how long each lock has been held, and by whom."`
}

// Help returns the detailed help text.
func (*LocksCommand) Help() string {
	return `Prints one line per lock, sorted by name: the name, the fencing token, the remaining lease and the number of waiters.

--long adds how long the lock has been held and the label of its holder, or '-' for what is unknown. A holder chooses its own label, and the server does not verify it.`
}

// Run executes the command.
func (c *LocksCommand) Run(s *session.Session) error {
	conn, err := s.Connect(c.Target)
	if err != nil {
		return err
	}
	if c.Prefix != "" {
		if err := conn.CheckKeys(c.Prefix); err != nil {
			return err
		}
	}
	out := c.Array(s.Stdout)
	if c.Long {
		return out.End(conn.List(conn.Dialect.AppendListing(nil, wire.Holders, c.Prefix), wire.ReplyHolder, func(r *wire.Reply) error {
			return out.Add(holderEntryOf(r))
		}))
	}
	return out.End(conn.List(conn.Dialect.AppendListing(nil, wire.Locks, c.Prefix), wire.ReplyLock, func(r *wire.Reply) error {
		return out.Add(lockEntryOf(r))
	}))
}

// A lockEntry is a lock that is held.
type lockEntry struct {
	listing.Name
	Fence   uint64 `json:"fence"`
	TTLMS   int64  `json:"ttl_ms"`
	Waiters uint64 `json:"waiters"`
}

func lockEntryOf(r *wire.Reply) lockEntry {
	return lockEntry{listing.NameOf(string(r.Key)), r.ID, r.TTL, r.Number}
}

func (e lockEntry) String() string {
	return fmt.Sprintf("%v %d %v %d", e.Name, e.Fence, leaseLeft(e.TTLMS), e.Waiters)
}

// leaseLeft formats the remaining milliseconds of a lease. A client asks for no limit with
// wire.MaxTime, 34 years, which then counts down.
func leaseLeft(ms int64) string {
	left := time.Duration(ms) * time.Millisecond
	if left > 30*365*24*time.Hour {
		return "unlimited"
	}
	return left.String()
}

// FenceCommand makes a transaction conditional on a fencing token.
type FenceCommand struct {
	session.Target
	Name  string `arg:"" name:"NAME" help:"The lock."`
	Fence uint64 `arg:"" name:"FENCE" env:"WEENSYDB_FENCE" help:"The fencing token. May be omitted if WEENSYDB_FENCE is set."`
}

// Help returns the detailed help text.
func (*FenceCommand) Help() string {
	return "Valid only in a transaction, which aborts unless the lock is held with exactly this fencing token."
}

// Run executes the command.
func (c *FenceCommand) Run(s *session.Session) error {
	conn, err := s.Connect(c.Target, c.Name)
	if err != nil {
		return err
	}
	request := wire.Coordination{Op: wire.Fence, Names: []string{c.Name}, Number: c.Fence}
	return s.Say(conn.Line(conn.Dialect.AppendCoordination(nil, &request), wire.ReplyFenced))
}
