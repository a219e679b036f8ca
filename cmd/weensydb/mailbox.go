package main

import (
	"bytes"
	"cmp"
	"context"
	"time"

	"weensydb"
	"weensydb/wire"
)

type sendCommand struct {
	target
	Box   string  `arg:"" name:"BOX" help:"The mailbox."`
	Value *string `arg:"" optional:"" name:"MESSAGE" help:"The message. If it is missing or '-', standard input is read."`
}

func (c *sendCommand) Run(s *session) error {
	body, err := s.value(c.Value)
	if err != nil {
		return err
	}
	conn, err := s.connect(c.target, defaultWeensy)
	if err != nil {
		return err
	}
	if err := conn.checkKeys(c.Box); err != nil {
		return err
	}
	request := wire.Coordination{Op: wire.Send, Names: []string{c.Box}, Body: body}
	return s.say(conn.line(conn.dialect.AppendCoordination(nil, &request), wire.ReplySent))
}

// patient is how long a command waits for a message.
type patient struct {
	Wait *time.Duration `placeholder:"D" help:"How long to wait for a message; 0 is not at all. Without it, as long as it takes."`
}

// limit is that time, bounded by what the server knows.
func (p patient) limit() time.Duration {
	const longest = wire.MaxTime * time.Millisecond
	if p.Wait == nil {
		return longest
	}
	return min(max(*p.Wait, 0), longest)
}

type recvCommand struct {
	target
	patient
	Box string `arg:"" name:"BOX" help:"The mailbox."`
}

func (*recvCommand) Help() string {
	return "If this program dies before the message is printed, it is lost: 'weensydb take' loses none."
}

func (c *recvCommand) Run(s *session) error {
	conn, err := s.connect(c.target, defaultWeensy)
	if err != nil {
		return err
	}
	if err := conn.checkKeys(c.Box); err != nil {
		return err
	}
	conn.timeout += c.limit()
	request := wire.Coordination{Op: wire.Receive, Names: []string{c.Box}, Wait: c.limit().Milliseconds()}
	r, err := conn.ask(conn.dialect.AppendCoordination(nil, &request), wire.ReplyMessage)
	if err != nil {
		return err
	}
	return printValue(s.stdout, r.Data, s.newline)
}

// takeCommand gives a message to another command.
type takeCommand struct {
	target
	patient
	Box   string        `arg:"" name:"BOX" help:"The mailbox."`
	Lease time.Duration `placeholder:"D" default:"1m" help:"How long the command may take."`
}

func (*takeCommand) Help() string {
	return `What follows '--' gets the oldest message on its standard input. If it succeeds, the message is gone; otherwise it is delivered again after the lease expires, as it is if this program dies. From the third expiry on, it goes to the back of the mailbox.

  while weensydb take orders -- ./ship.sh; do :; done

If any process in its group outlasts the lease, the group is terminated, and killed after 5s. The exit status is its own.`
}

func (c *takeCommand) Run(s *session) error {
	if err := cmp.Or(s.needChild("take "+c.Box), above0("--lease", c.Lease)); err != nil {
		return err
	}
	db, err := s.open(c.target, "take")
	if err != nil {
		return err
	}
	defer db.Close()
	ctx, stop := s.supervise()
	defer stop()
	box := db.Mailbox(c.Box)
	box.Lease = c.Lease
	lease, cancel := context.WithCancel(context.Background())
	defer cancel()
	message, err := within(ctx, c.limit(), "take "+c.Box, weensydb.ErrEmpty, box.TryTake, box.Take)
	if err != nil {
		return explain(err)
	}
	defer time.AfterFunc(c.Lease, cancel).Stop()
	err = s.runChild(lease, bytes.NewReader(message.Body))
	switch {
	case lease.Err() != nil:
		return refused("%s took longer than the lease: the message has come back", s.child[0])
	case err != nil:
		return err
	}
	return explain(message.Ack(context.WithoutCancel(ctx))) // what a signal has ended well is done, too
}
