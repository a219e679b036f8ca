package coordinate

import (
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/wire"
)

// PurgeCommand releases locks or empties mailboxes.
type PurgeCommand struct {
	session.Target
	What   string `arg:"" name:"WHAT" enum:"locks,mailboxes" help:"What to purge: locks or mailboxes."`
	Name   string `arg:"" optional:"" name:"NAME" help:"The lock or the mailbox."`
	Prefix string `placeholder:"PREFIX" env:"-" help:"Purge those whose names have this prefix."`
	All    bool   `env:"-" help:"Purge all of them."`

	Number messageNumber `placeholder:"NUMBER" env:"-" help:"Remove only the message with this number, which 'weensydb peek' prints."`
}

// Help returns the detailed help text.
func (*PurgeCommand) Help() string {
	return `Frees the memory of abandoned locks and messages. It needs the admin right, and works when the memory is full.

  weensydb purge mailboxes orders
  weensydb purge mailboxes orders --number 17
  weensydb purge locks --prefix job/

Prints PURGED, the number of locks or messages that were purged, and the number that were kept because a prepared transaction depends on them. Leased messages are removed too. A holder learns that its lock is lost only when it next renews it, so stop the holder first unless it uses its fencing token.`
}

// Run executes the command.
func (c *PurgeCommand) Run(s *session.Session) error {
	arg := c.Name + c.Prefix
	if c.Number != 0 && (c.What != "mailboxes" || c.Name == "" || c.Prefix != "" || c.All) {
		return exit.Misused("--number needs the name of one mailbox: weensydb purge mailboxes NAME --number NUMBER")
	}
	if c.All == (arg != "") || c.Name != "" && c.Prefix != "" {
		return exit.Misused("purge %s needs exactly one of a name, --prefix and --all", c.What)
	}
	conn, err := connectFor(s, c.Target, "purge", arg)
	if err != nil {
		return err
	}
	if c.Number != 0 {
		return s.Say(purgeMessage(conn, c.Name, uint64(c.Number)))
	}
	var bits uint64
	if c.What == "mailboxes" {
		bits |= wire.PurgeMailboxes
	}
	if c.Name != "" {
		bits |= wire.PurgeExact
	}
	return s.Say(conn.Line(conn.Dialect.AppendPurge(nil, bits, arg), wire.ReplyPurged))
}

func purgeMessage(conn *remote.Client, box string, number uint64) (string, error) {
	line, err := conn.Line(conn.Dialect.AppendPurgeMessage(nil, box, number), wire.ReplyPurged)
	if line == "PURGED 0 0" {
		return "", errNoMessage(box, number)
	}
	return line, err
}
