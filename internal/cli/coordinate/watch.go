package coordinate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"weensydb/client"
	"weensydb/internal/base/lazyregexp"
	"weensydb/internal/cli/child"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
	"weensydb/internal/wire"
)

// WatchCommand prints the changes of a prefix or a key.
type WatchCommand struct {
	session.Target
	Prefix   string  `arg:"" optional:"" name:"PREFIX" help:"Watch only keys with this prefix. Default: all keys."`
	Key      bool    `env:"-" help:"Watch only the key that equals PREFIX."`
	After    *uint64 `env:"-" placeholder:"POSITION" help:"Start after this position. Default: now."`
	Identity string  `env:"-" placeholder:"ID" help:"Fail unless the database has this identity, which is printed with the position for --after."`
	List     bool    `env:"-" help:"Print the present items first, in the order of their keys."`
	Count    *uint64 `env:"-" placeholder:"N" help:"Exit after N events. A transaction is one event."`
	Progress bool    `env:"-" help:"Also print the position at the start and about every 5s."`
	JSON     bool    `env:"-" name:"json" help:"Print one JSON object per event."`
}

// Help returns the detailed help text.
func (*WatchCommand) Help() string {
	return `Prints a line for each committed change, in order: POSITION PUT KEY "VALUE", POSITION DELETE KEY, or POSITION FLUSH. The changes of a transaction have the same position. Items from --list have '-' instead of a position. Expiry prints nothing.

The watch continues by itself after a restart or failover of the server, without a gap or a duplicate. Ctrl-C ends it, and prints the position for --after. The exit code is 1 if the log no longer has that position, or if the server has another database, as after a restore.`
}

// Run executes the command.
func (c *WatchCommand) Run(s *session.Session) error {
	if err := c.check(); err != nil {
		return err
	}
	db, err := s.OpenClient(&c.Target, "watch")
	if err != nil {
		return err
	}
	defer db.Close()
	signals := []os.Signal{os.Interrupt}
	if !s.Prompt {
		signals = append(signals, syscall.SIGTERM)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	defer stop()
	context.AfterFunc(ctx, stop) // if the output is blocked, a second signal ends the process

	switch err := c.follow(ctx, s, db); {
	case errors.Is(err, client.ErrNoLog):
		return exit.Refused("watch needs a write-ahead log, and the server runs with --cache")
	default:
		return child.Explain(exit.Ended(err))
	}
}

var validIdentity = lazyregexp.New(`^[0-9a-f]{16}$`)

func (c *WatchCommand) check() error {
	switch {
	case c.Key && c.Prefix == "":
		return exit.Misused("--key needs a key: weensydb watch --key KEY")
	case c.List && c.After != nil:
		return exit.Misused("--list prints the present items, and cannot be combined with --after")
	case c.Identity != "" && !validIdentity().MatchString(c.Identity):
		return exit.Misused("--identity %.40q: must be 16 lowercase hexadecimal digits", c.Identity)
	case len(c.Prefix) > wire.MaxKeyLen:
		return exit.Misused("prefix %.251q: %w", c.Prefix, wire.ErrKeyLength)
	}
	return nil
}

const relist = "omit --after, and use --list to get the present items"

// compacted explains client.ErrCompacted.
func (c *WatchCommand) compacted(position uint64) error {
	advice := relist
	if c.List {
		advice = "run the command again"
	}
	return exit.Refused("position %d is not in the server's log: %s", position, advice)
}

// follow prints events until there have been enough or ctx ends.
func (c *WatchCommand) follow(ctx context.Context, s *session.Session, db *client.Client) error {
	out, after := newEventWriter(s.Stdout, c.JSON), c.After
	identity, err := db.Identity(ctx)
	if err != nil {
		return err
	}
	if identity = cmp.Or(identity, c.Identity); c.Identity != "" && identity != c.Identity {
		return exit.Refused("the server has database %s, not %s: %s", identity, c.Identity, relist)
	}
	if c.List {
		position, err := db.Position(ctx)
		if err != nil {
			return err
		}
		if err := c.list(ctx, db, out); err != nil {
			return err
		}
		after = &position
	}
	options := []client.WatchOption{client.WithIdentity(identity)}
	started, position, events := false, uint64(0), uint64(0)
	if after != nil {
		options, position = append(options, client.After(*after)), *after
	}
	if c.Key {
		options = append(options, client.ExactKey())
	}
	for event, err := range db.Watch(ctx, c.Prefix, options...) {
		switch {
		case err != nil && started && ctx.Err() != nil:
			if identity != "" {
				s.Report(fmt.Errorf("the position below is valid with --identity %s", identity))
			}
			s.Report(fmt.Errorf("stopped; to continue, use --after %d", position))
			return nil
		case errors.Is(err, client.ErrOtherDatabase):
			return exit.Refused("the server now has another database, in which position %d means something else: %s", position, relist)
		case errors.Is(err, client.ErrCompacted):
			return c.compacted(position)
		case err != nil:
			return err
		}
		if position = event.Position; !started && session.IsTerminal(s.Stderr) {
			s.Report(fmt.Errorf("watching after position %d; Ctrl-C stops", position))
		}
		started = true
		if len(event.Changes) > 0 {
			events++
		}
		if len(event.Changes) > 0 || c.Progress {
			if err := out.print(&position, event.Changes); err != nil {
				return err
			}
		}
		if c.Count != nil && events >= *c.Count {
			break
		}
	}
	return nil
}

// list prints the items that the watch covers.
func (c *WatchCommand) list(ctx context.Context, db *client.Client, out *eventWriter) error {
	items := db.All(ctx, c.Prefix)
	if c.Key {
		items = func(yield func(client.Item, error) bool) {
			if item, err := db.Get(ctx, c.Prefix); !errors.Is(err, client.ErrNotFound) {
				yield(item, err)
			}
		}
	}
	for item, err := range items {
		if err == nil {
			err = out.print(nil, []client.Change{{Kind: client.Stored, Item: item}})
		}
		if err != nil {
			return err
		}
	}
	return nil
}
