package coordinate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/signal"

	"weensydb/client"
	"weensydb/internal/cli/child"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
	"weensydb/internal/textio"
)

// MoveCommand moves the messages of one mailbox to another.
type MoveCommand struct {
	session.Target
	From string `arg:"" name:"FROM" help:"The mailbox to take the messages from."`
	To   string `arg:"" name:"TO" help:"The mailbox to append them to."`
}

// Help returns the detailed help text.
func (*MoveCommand) Help() string {
	return `Moves as many messages as are ready at the start, oldest first. Leased and delayed messages stay. A moved message gets a new number, and its count of deliveries starts again. To retry the dead letters of 'weensydb take --max-attempts':

  weensydb move orders:dead orders

Each message is moved in one transaction, so none is lost or duplicated if move is interrupted or TO is full. Run it again to move the rest.`
}

// Run executes the command.
func (c *MoveCommand) Run(s *session.Session) error {
	if err := requireJobs(s, c.Target, "move", c.From, c.To); err != nil {
		return err
	}
	db, err := open(s, c.Target, "move")
	if err != nil {
		return err
	}
	defer db.Close()
	ctx, stop := signal.NotifyContext(context.Background(), exit.Signals()...)
	defer stop()
	from, err := describe(ctx, db, c.From)
	if err != nil {
		return child.Explain(err)
	}
	var moved int64
	for range from.Messages - from.Leased - from.Delayed {
		if err = c.moveNext(ctx, db); err != nil {
			break
		}
		moved++
	}
	if errors.Is(err, client.ErrEmpty) { // another client has taken the rest
		err = nil
	}
	report := textio.Plural(moved, "message", "messages") + " moved"
	if left := from.Leased + from.Delayed; left > 0 {
		report += fmt.Sprintf("\n%d not moved: leased or delayed", left)
	}
	return cmp.Or(child.Explain(err), s.Say(report, nil))
}

// describe returns the state of a mailbox, which is zero if it does not exist.
func describe(ctx context.Context, db *client.Client, name string) (client.MailboxInfo, error) {
	boxes, err := db.Mailboxes(ctx, name)
	if len(boxes) == 0 || boxes[0].Name != name { // it sorts before every other name with its prefix
		return client.MailboxInfo{}, err
	}
	return boxes[0], err
}

func (c *MoveCommand) moveNext(ctx context.Context, db *client.Client) error {
	message, err := db.Mailbox(c.From).TryTake(ctx)
	if err != nil {
		return err
	}
	lasting := context.WithoutCancel(ctx) // after a signal, the count must still be exact
	err = db.Update(lasting, nil, func(tx *client.Tx) error {
		tx.Ack(message)
		return tx.Send(c.To, message.Body)
	})
	if err != nil {
		message.Release(lasting) // if this fails too, the message returns when its lease expires
		return fmt.Errorf("cannot move message %d to %q: %w", message.Number(), c.To, errors.Unwrap(err))
	}
	return nil
}

// requireJobs checks the names of mailboxes, and that the server has the features of version 0.6.0. It changes nothing.
func requireJobs(s *session.Session, t session.Target, what string, boxes ...string) error {
	conn, err := s.ConnectWeensyDB(t, what)
	if err != nil {
		return err
	}
	if err := conn.CheckKeys(boxes...); err != nil {
		return err
	}
	return conn.RequireJobs(what, boxes[0])
}
