package coordinate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"weensydb/client"
	"weensydb/internal/cli/child"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/listing"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/wire"
)

// SendCommand appends a message to a mailbox.
type SendCommand struct {
	session.Target
	Box   string        `arg:"" name:"BOX" help:"The mailbox."`
	Value *string       `arg:"" optional:"" name:"MESSAGE" help:"The message. If omitted or '-', it is read from standard input."`
	Delay time.Duration `placeholder:"D" env:"-" help:"Deliver the message only after this time, such as 90s, 12h or 7d."`
}

// Run executes the command.
func (c *SendCommand) Run(s *session.Session) error {
	if c.Delay < 0 || c.Delay > longestTime {
		return exit.Misused("--delay %v: the duration must be between 0 and 34 years", c.Delay)
	}
	body, err := s.Value(c.Value)
	if err != nil {
		return err
	}
	conn, err := s.Connect(c.Target)
	if err != nil {
		return err
	}
	// memcached would execute the message as a request.
	if err := cmp.Or(conn.CheckKeys(c.Box), conn.RequireWeensyDB("send")); err != nil {
		return err
	}
	return s.Say(conn.Send(c.Box, body, c.Delay))
}

// longestTime is the maximum of a wait or a delay.
const longestTime = wire.MaxTime * time.Millisecond

// patient is how long a command waits for a message.
type patient struct {
	Wait *time.Duration `placeholder:"D" help:"How long to wait for a message; 0 fails at once if there is none. Default: no limit."`
}

// limit is that time, bounded by what the server knows.
func (p patient) limit() time.Duration {
	if p.Wait == nil {
		return longestTime
	}
	return min(max(*p.Wait, 0), longestTime)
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
	if len(s.Clients) > 0 { // at the prompt
		conn, err := s.Connect(c.Target, c.Box)
		if err != nil {
			return err
		}
		if conn.Transaction != nil { // The server refuses the request, and then the commit.
			_, err = conn.Coordinate(wire.Coordination{Op: wire.Receive, Names: []string{c.Box}})
			return err
		}
	}
	db, err := s.OpenClient(&c.Target, "recv")
	if err != nil {
		return err
	}
	defer db.Close()
	box := db.Mailbox(c.Box)
	body, err := within(context.Background(), c.limit(), "recv "+c.Box, client.ErrEmpty, box.TryReceive, box.Receive)
	switch {
	case errors.Is(err, client.ErrEmpty) && !errors.Is(err, client.ErrUnknownOutcome):
		return exit.Refused("EMPTY")
	case err != nil:
		return child.Explain(err)
	}
	return session.PrintValue(s.Stdout, body, s.Newline)
}

// MailboxesCommand lists the mailboxes.
type MailboxesCommand struct {
	session.Target
	listing.Format
	Prefix string `arg:"" optional:"" name:"PREFIX" help:"List only mailboxes whose names have this prefix."`
	Long   bool   `env:"-" help:"Also print the delayed messages, the age of the backlog and how full each mailbox is."`

	Retrying bool `env:"-" help:"Like --long, but also print how many messages have had a failed attempt."`
}

// Help returns the detailed help text.
func (*MailboxesCommand) Help() string {
	return `Prints one line per mailbox, sorted by name: the name, the number of messages, how many of them are leased, their size in bytes and the number of waiters.

--long adds how many of the messages are delayed, how long the next message has been ready, and the percentage of the mailbox's nearest limit that is used.`
}

// Run executes the command.
func (c *MailboxesCommand) Run(s *session.Session) error {
	conn, err := connectFor(s, c.Target, "mailboxes", c.Prefix)
	if err != nil {
		return err
	}
	out := c.Array(s.Stdout)
	if c.Retrying {
		return out.End(conn.List(conn.Dialect.AppendListing(nil, wire.BacklogRetries, c.Prefix), wire.ReplyBacklog, func(r *wire.Reply) error {
			return out.Add(backlogEntry{mailboxEntryOf(r), r.Delayed, r.Age, r.Percent, new(r.Retrying)})
		}))
	}
	if c.Long {
		return out.End(conn.List(conn.Dialect.AppendListing(nil, wire.Backlog, c.Prefix), wire.ReplyBacklog, func(r *wire.Reply) error {
			return out.Add(backlogEntry{mailboxEntryOf(r), r.Delayed, r.Age, r.Percent, nil})
		}))
	}
	return out.End(conn.List(conn.Dialect.AppendListing(nil, wire.Mailboxes, c.Prefix), wire.ReplyMailbox, func(r *wire.Reply) error {
		return out.Add(mailboxEntryOf(r))
	}))
}

// connectFor connects for a command that needs WeensyDB and has an optional name or prefix.
func connectFor(s *session.Session, t session.Target, command, name string) (*remote.Client, error) {
	conn, err := s.Connect(t)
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

func mailboxEntryOf(r *wire.Reply) mailboxEntry {
	return mailboxEntry{listing.NameOf(string(r.Key)), r.ID, r.ID2, r.CAS, r.Number}
}

func (e mailboxEntry) String() string {
	return fmt.Sprintf("%v %d %d %d %d", e.Name, e.Messages, e.Leased, e.Bytes, e.Waiters)
}

// A backlogEntry is a mailbox in a long listing.
type backlogEntry struct {
	mailboxEntry
	Delayed uint64 `json:"delayed"`
	AgeMS   int64  `json:"age_ms"`
	Percent uint64 `json:"full_percent"`

	Retrying *uint64 `json:"retrying,omitempty"` // only with --retrying
}

func (e backlogEntry) String() string {
	line := fmt.Sprintf("%v %d %v %d%%", e.mailboxEntry, e.Delayed, milliseconds(e.AgeMS), e.Percent)
	if e.Retrying == nil {
		return line
	}
	return fmt.Sprint(line, " ", *e.Retrying)
}

func milliseconds(n int64) time.Duration { return time.Duration(n) * time.Millisecond }
