package coordinate

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"weensydb"
	"weensydb/internal/chans"
	"weensydb/internal/cli/child"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/listing"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/clients/handshake"
	"weensydb/wire"
)

// SendCommand appends a message to a mailbox.
type SendCommand struct {
	session.Target
	Box   string  `arg:"" name:"BOX" help:"The mailbox."`
	Value *string `arg:"" optional:"" name:"MESSAGE" help:"The message. If omitted or '-', it is read from standard input."`
}

// Run executes the command.
func (c *SendCommand) Run(s *session.Session) error {
	body, err := s.Value(c.Value)
	if err != nil {
		return err
	}
	conn, err := s.Connect(c.Target, remote.DefaultWeensy)
	if err != nil {
		return err
	}
	// memcached would execute the message as a request.
	if err := cmp.Or(conn.CheckKeys(c.Box), conn.RequireWeensyDB("send")); err != nil {
		return err
	}
	request := wire.Coordination{Op: wire.Send, Names: []string{c.Box}, Body: body}
	return s.Say(conn.Line(conn.Dialect.AppendCoordination(nil, &request), wire.ReplySent))
}

// patient is how long a command waits for a message.
type patient struct {
	Wait *time.Duration `placeholder:"D" help:"How long to wait for a message; 0 fails at once if there is none. Default: no limit."`
}

// limit is that time, bounded by what the server knows.
func (p patient) limit() time.Duration {
	const longest = wire.MaxTime * time.Millisecond
	if p.Wait == nil {
		return longest
	}
	return min(max(*p.Wait, 0), longest)
}

// RecvCommand removes the oldest message from a mailbox and prints it.
type RecvCommand struct {
	session.Target
	patient
	Box string `arg:"" name:"BOX" help:"The mailbox."`
}

// Help returns the detailed help text.
func (*RecvCommand) Help() string {
	return "Delivery is at most once: the message is lost if this process dies before printing it. 'weensydb take' delivers at least once."
}

// Run executes the command.
func (c *RecvCommand) Run(s *session.Session) error {
	conn, err := s.Connect(c.Target, remote.DefaultWeensy)
	if err != nil {
		return err
	}
	if err := conn.CheckKeys(c.Box); err != nil {
		return err
	}
	r, err := receive(conn, c.Box, c.limit(), handshake.RepeatWait)
	if err != nil {
		return err
	}
	return session.PrintValue(s.Stdout, r.Data, s.Newline)
}

// receive waits for a message in turns, so that a dead connection is noticed within a turn and conn.Timeout.
func receive(conn *remote.Client, box string, limit, turn time.Duration) (*wire.Reply, error) {
	conn.Timeout += min(limit, turn)
	for left := limit; ; {
		began := time.Now()
		request := wire.Coordination{Op: wire.Receive, Names: []string{box}, Wait: min(left, turn).Milliseconds()}
		r, err := conn.Ask(conn.Dialect.AppendCoordination(nil, &request), wire.ReplyMessage)
		expired := errors.Is(err, remote.ReplyError("EMPTY")) && handshake.Expired(began, turn)
		becameFull := errors.Is(err, remote.ReplyError(wire.ErrNoMemory)) && left < limit
		switch {
		case becameFull && left > 0: // there is no memory for a waiter, so poll
			time.Sleep(min(left, turn/10))
		case !expired || left <= turn:
			return r, err
		}
		left = max(left-time.Since(began), 0)
	}
}

// TakeCommand passes a message to a command and acknowledges it if the command succeeds.
type TakeCommand struct {
	session.Target
	patient
	Box   string        `arg:"" name:"BOX" help:"The mailbox."`
	Lease time.Duration `placeholder:"D" default:"1m" help:"Visibility timeout: how long until the message is redelivered. Without --renew, the command must finish earlier."`
	Renew bool          `help:"Renew the lease while the command runs, and give the message back if a signal stops take."`
}

// Help returns the detailed help text.
func (*TakeCommand) Help() string {
	return `Leases the oldest message and passes it to the command after '--' on standard input. If the command succeeds, the message is acknowledged and removed. If the command fails or this process dies, the message is redelivered when the lease expires. From the third expiry on, it moves to the back of the mailbox.

  while weensydb take orders -- ./ship.sh; do :; done

If any process in the command's group still runs when a quarter of the lease, but at most 7s, is left, the group is terminated, and killed before the lease expires. Otherwise the exit status is the command's.

With --renew, that happens only if renewals fail, so the command may run for any time. If take receives SIGTERM or SIGINT, the message is given back as soon as the command's group has exited, unless its exit status is 0. Ctrl-C at a terminal reaches only the command; the message is then given back only if that signal kills the command.`
}

// Run executes the command.
func (c *TakeCommand) Run(s *session.Session) error {
	if err := cmp.Or(child.Need(s, "take "+c.Box), session.Above0("--lease", c.Lease)); err != nil {
		return err
	}
	db, err := open(s, c.Target, "take")
	if err != nil {
		return err
	}
	defer db.Close()
	ctx, stop := child.Supervise(s)
	defer stop()
	box := db.Mailbox(c.Box)
	box.Lease = c.Lease
	message, err := within(ctx, c.limit(), "take "+c.Box, weensydb.ErrEmpty, box.TryTake, box.Take)
	if err != nil {
		return child.Explain(err)
	}
	if c.Renew {
		return runRenewed(ctx, s, message)
	}
	switch late, err := child.RunUntil(message.Deadline(), s, bytes.NewReader(message.Body)); {
	case late:
		return exit.Refused("%s took longer than the lease: the message will be redelivered", s.Child[0])
	case err != nil:
		return err
	}
	return child.Explain(message.Ack(context.WithoutCancel(ctx))) // what a signal has ended well is done, too
}

// signalDelay is how long take --renew waits for a signal after its command has failed.
const signalDelay = 200 * time.Millisecond

// runRenewed runs the child for take --renew. ctx is done when a signal asks this process to exit.
func runRenewed(ctx context.Context, s *session.Session, message *weensydb.Message) error {
	lasting := context.WithoutCancel(ctx) // the lease must also cover the child's shutdown
	held, err := message.KeepAlive(lasting)
	if err != nil {
		return child.Explain(fmt.Errorf("--renew: %w; the message will be redelivered when its lease ends", err))
	}
	if held.Err() != nil {
		return exit.Refused("replies take longer than the lease: the message will be redelivered")
	}
	lost, err := child.RunWhile(held, message.Deadline, s, bytes.NewReader(message.Body))
	switch {
	case lost:
		return exit.Refused("the lease of the message was lost while %s was running", s.Child[0])
	case err == nil:
		return child.Explain(message.Ack(lasting))
	}
	// A service manager signals all processes at once, so the child can die before ctx is done.
	chans.Sleep(ctx, signalDelay)
	if ctx.Err() != nil {
		if err := message.Release(lasting); err != nil {
			s.Report(err) // the exit status stays the child's
		}
	}
	return err
}

// MailboxesCommand lists the mailboxes.
type MailboxesCommand struct {
	session.Target
	listing.Format
	Prefix string `arg:"" optional:"" name:"PREFIX" help:"List only mailboxes whose names have this prefix."`
}

// Help returns the detailed help text.
func (*MailboxesCommand) Help() string {
	return "Prints one line per mailbox, sorted by name: the name, the number of messages, how many of them are leased, their size in bytes and the number of waiters."
}

// Run executes the command.
func (c *MailboxesCommand) Run(s *session.Session) error {
	conn, err := connectFor(s, c.Target, "mailboxes", c.Prefix)
	if err != nil {
		return err
	}
	out := c.Array(s.Stdout)
	return out.End(conn.List(conn.Dialect.AppendMailboxes(nil, c.Prefix), wire.ReplyMailbox, func(r *wire.Reply) error {
		return out.Add(mailboxEntry{listing.NameOf(string(r.Key)), r.ID, r.ID2, r.CAS, r.Number})
	}))
}

// connectFor connects for a command that needs WeensyDB and has an optional name or prefix.
func connectFor(s *session.Session, t session.Target, command, name string) (*remote.Client, error) {
	conn, err := s.Connect(t, remote.DefaultWeensy)
	if err == nil && name != "" {
		err = conn.CheckKeys(name)
	}
	if err != nil {
		return nil, err
	}
	return conn, conn.RequireWeensyDB(command)
}

type mailboxEntry struct {
	listing.Name
	Messages uint64 `json:"messages"`
	Leased   uint64 `json:"leased"`
	Bytes    uint64 `json:"bytes"`
	Waiters  uint64 `json:"waiters"`
}

func (e mailboxEntry) String() string {
	return fmt.Sprintf("%v %d %d %d %d", e.Name, e.Messages, e.Leased, e.Bytes, e.Waiters)
}
