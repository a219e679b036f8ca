package coordinate

import (
	"bytes"
	"errors"
	"fmt"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/listing"
	"weensydb/internal/cli/migrate"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/wire"
)

// PeekCommand prints messages without leasing them.
type PeekCommand struct {
	session.Target
	listing.Format
	Box    string  `arg:"" name:"BOX" help:"The mailbox."`
	Limit  uint64  `placeholder:"N" env:"-" default:"20" help:"Print at most this many messages; 0 means no limit."`
	After  uint64  `placeholder:"NUMBER" env:"-" xor:"start" help:"Begin after the message with this number."`
	Number *uint64 `placeholder:"NUMBER" env:"-" xor:"start" help:"Print only the body of this message, as 'weensydb recv' would."`
}

// Help returns the detailed help text.
func (*PeekCommand) Help() string {
	return `Prints one line per message, in the order in which they were sent: the number, the state (ready, leased or delayed), the number of deliveries, the age or, for a delayed message, the remaining delay, and the first 100 bytes of the body in quotes. --json prints whole bodies.

  weensydb peek orders:dead
  weensydb peek orders:dead --number 17 > job.bin

Nothing is leased or counted. The list is not a snapshot. Like take, peek needs the read and write rights.`
}

// Run executes the command.
func (c *PeekCommand) Run(s *session.Session) error {
	conn, err := connectFor(s, c.Target, "peek", "")
	if err != nil {
		return err
	}
	if err := conn.CheckKeys(c.Box); err != nil {
		return err
	}
	if c.Number != nil {
		return c.printOne(s, conn, *c.Number)
	}
	out := c.Array(s.Stdout)
	for n, after := uint64(0), c.After; ; n++ {
		m, err := peekAfter(conn, c.Box, after)
		if m == nil {
			return out.End(err)
		}
		if c.Limit > 0 && n == c.Limit {
			defer s.Report(fmt.Errorf("more messages follow; continue with --after %d", after))
			return out.End(nil)
		}
		if err := out.Add(m); err != nil {
			return out.End(err)
		}
		after = m.Number
	}
}

func (c *PeekCommand) printOne(s *session.Session, conn *remote.Client, number uint64) error {
	m, err := peekAfter(conn, c.Box, max(number, 1)-1)
	switch {
	case err != nil:
		return err
	case m == nil || m.Number != number:
		return exit.Refused(remote.NotFound)
	case c.JSON:
		out := c.Array(s.Stdout)
		return out.End(out.Add(m))
	}
	return session.PrintValue(s.Stdout, m.body, s.Newline)
}

// peekAfter returns the first message with a number above after, or nil if there is none.
func peekAfter(conn *remote.Client, box string, after uint64) (*messageEntry, error) {
	r, err := conn.Coordinate(wire.Coordination{Op: wire.Peek, Names: []string{box}, Number: after}, wire.ReplyPeeked)
	switch {
	case errors.Is(err, remote.ReplyError("EMPTY")):
		return nil, nil
	case err != nil:
		return nil, err
	case r.ID <= after: // the list would never end
		return nil, exit.Unreachable("%s: %w", conn.Addr, wire.ErrReply)
	}
	m := &messageEntry{Number: r.ID, State: r.State, Deliveries: r.Number, AgeMS: r.Age, body: bytes.Clone(r.Data)}
	if m.State == "delayed" {
		m.AgeMS, m.DelayMS = 0, r.Age
	}
	m.Body, m.BodyBase64 = migrate.TextOrBytes(m.body)
	return m, nil
}

type messageEntry struct {
	Number     uint64  `json:"number"`
	State      string  `json:"state"`
	Deliveries uint64  `json:"deliveries"`
	AgeMS      int64   `json:"age_ms"`
	DelayMS    int64   `json:"delay_ms"`
	Body       *string `json:"body,omitempty"`
	BodyBase64 []byte  `json:"body_base64,omitempty"`
	body       []byte
}

func (e *messageEntry) String() string {
	const maxShown = 100 // bytes
	shown := e.body[:min(len(e.body), maxShown)]
	line := fmt.Sprintf("%d %s %d %v %q", e.Number, e.State, e.Deliveries, milliseconds(e.AgeMS+e.DelayMS), shown)
	if len(shown) < len(e.body) {
		line += fmt.Sprintf("... (%d bytes)", len(e.body))
	}
	return line
}
