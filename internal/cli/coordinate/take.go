package coordinate

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"time"

	"weensydb"
	"weensydb/internal/chans"
	"weensydb/internal/cli/child"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/wire"
)

// TakeCommand passes a message to a command and acknowledges it if the command succeeds.
type TakeCommand struct {
	session.Target
	patient
	Box   string        `arg:"" name:"BOX" help:"The mailbox."`
	Lease time.Duration `placeholder:"D" default:"1m" help:"Visibility timeout: how long until the message is redelivered. Without --renew, the command must finish earlier."`
	Renew bool          `help:"Renew the lease while the command runs, and give the message back if a signal stops take."`

	MaxAttempts int           `placeholder:"N" help:"Move a message to the dead letters after this many deliveries. Default: no limit."`
	DeadLetter  string        `placeholder:"BOX" env:"-" help:"The mailbox for dead letters. Default: BOX:dead."`
	Backoff     time.Duration `placeholder:"D" help:"Redeliver a failed message after this time, which doubles with each delivery up to an hour. Default: when the lease expires."`
	ManualAck   bool          `env:"-" help:"The command acknowledges the message itself, with 'ack' in 'weensydb txn'."`
}

// Help returns the detailed help text.
func (*TakeCommand) Help() string {
	return `Leases the oldest message and passes it to the command after '--' on standard input. If the command succeeds, the message is acknowledged and removed. If the command fails or this process dies, the message is redelivered when the lease expires. From the third expiry on, it moves to the back of the mailbox. WEENSYDB_ATTEMPT holds the number of this delivery, from 1, or 0 if the server is older than 0.6.

This worker continues after a failed job and while the server is down, until Ctrl-C:

  while :; do weensydb take orders --max-attempts 5 --backoff 10s -- ./ship.sh || sleep 1; done

With --max-attempts, a message that has used up its deliveries is moved to the dead letters instead of being passed to the command, and take continues with the next one. Deliveries to a worker that has crashed count too. See 'weensydb peek' and 'weensydb move'.

If any process in the command's group still runs when a quarter of the lease, but at most 7s, is left, the group is terminated, and killed before the lease expires. Otherwise the exit status is the command's.

With --renew, that happens only if renewals fail, so the command may run for any time. If take receives SIGTERM or SIGINT, the message is given back as soon as the command's group has exited, unless its exit status is 0. Ctrl-C at a terminal reaches only the command; the message is then given back only if that signal kills the command.

With --manual-ack, the command can acknowledge the message, store its result and send the next jobs atomically. That should be its last step. If it exits without acknowledging, it has failed. It gets take's server in WEENSYDB_SERVER, but not the TLS and login flags, so set their variables instead.

  printf 'ack\nset order-17 shipped\nsend invoices 17\n' | weensydb txn`
}

// Run executes the command.
func (c *TakeCommand) Run(s *session.Session) error {
	if err := cmp.Or(child.Need(s, "take "+c.Box), c.checkFlags()); err != nil {
		return err
	}
	if c.retries() {
		if err := c.checkRetries(s); err != nil {
			return err
		}
	}
	conn, err := s.ConnectWeensyDB(c.Target, "take")
	if err != nil {
		return err
	}
	c.Server = conn.Addr // the child of --manual-ack needs it, even if it is a default
	db, err := open(s, c.Target, "take")
	if err != nil {
		return err
	}
	defer db.Close()
	ctx, stop := child.Supervise(s)
	defer stop()
	err = c.work(ctx, s, db.Mailbox(c.Box))
	if c.retries() { // without these flags, an interrupted wait keeps the exit code 1 of earlier releases
		return child.RaiseInterrupt(s, err)
	}
	return err
}

func (c *TakeCommand) retries() bool { return c.MaxAttempts > 0 || c.Backoff > 0 }

func (c *TakeCommand) checkFlags() error {
	switch {
	case c.MaxAttempts < 0:
		return exit.Misused("--max-attempts must not be negative, but is %d", c.MaxAttempts)
	case c.Backoff < 0:
		return exit.Misused("--backoff must not be negative, but is %v", c.Backoff)
	case c.DeadLetter != "" && c.MaxAttempts == 0:
		return exit.Misused("--dead-letter needs --max-attempts")
	case c.DeadLetter != "" && c.DeadLetter == c.Box:
		return exit.Misused("--dead-letter must name another mailbox")
	case c.MaxAttempts > 0 && c.DeadLetter == "" && len(c.Box+":dead") > wire.MaxKeyLen:
		return exit.Misused("the name BOX:dead would have more than %d bytes: give --dead-letter", wire.MaxKeyLen)
	}
	return session.Above0("--lease", c.Lease)
}

// checkRetries finds what would fail only after a delivery has been counted.
func (c *TakeCommand) checkRetries(s *session.Session) error {
	if _, err := exec.LookPath(s.Child[0]); err != nil { // a typing error must not send every job to the dead letters
		return exit.Misused("%w", err)
	}
	if c.MaxAttempts > 0 {
		return requireJobs(s, c.Target, "take --max-attempts", c.Box)
	}
	return requireJobs(s, c.Target, "take --backoff", c.Box)
}

// work takes one message and runs the child. ctx is done when a signal asks this process to exit.
func (c *TakeCommand) work(ctx context.Context, s *session.Session, box *weensydb.Mailbox) error {
	box.Lease, box.MaxAttempts, box.DeadLetter = c.Lease, c.MaxAttempts, c.DeadLetter
	message, err := within(ctx, c.limit(), "take "+c.Box, weensydb.ErrEmpty, box.TryTake, box.Take)
	if err != nil {
		return child.Explain(err)
	}
	lasting := context.WithoutCancel(ctx) // the lease must also cover the child's shutdown
	run := c.runOnce
	if c.Renew {
		run = c.runRenewed
	}
	leased, err := run(lasting, s, message)
	switch {
	case !leased:
		return err
	case err == nil && !c.ManualAck:
		return child.Explain(message.Ack(lasting))
	case err == nil:
		if err = c.checkAcknowledged(lasting, s, message); err == nil {
			return nil
		}
	}
	if err := c.giveBack(ctx, message); err != nil {
		s.Report(err) // the exit status stays the child's
	}
	return err
}

// runOnce runs the child within the first lease. leased reports that the message may still be held.
func (c *TakeCommand) runOnce(_ context.Context, s *session.Session, message *weensydb.Message) (leased bool, err error) {
	late, err := child.RunUntil(message.Deadline(), s, bytes.NewReader(message.Body), c.environment(message)...)
	if late {
		err = exit.Refused("%s took longer than the lease: the message will be redelivered", s.Child[0])
	}
	return true, err
}

// runRenewed is runOnce for --renew.
func (c *TakeCommand) runRenewed(ctx context.Context, s *session.Session, message *weensydb.Message) (leased bool, err error) {
	held, err := message.KeepAlive(ctx)
	if err != nil {
		return false, child.Explain(fmt.Errorf("--renew: %w; the message will be redelivered when its lease ends", err))
	}
	if held.Err() != nil {
		return false, exit.Refused("replies take longer than the lease: the message will be redelivered")
	}
	if c.ManualAck {
		held = withAckGrace(held, message)
	}
	lost, err := child.RunWhile(held, message.Deadline, s, bytes.NewReader(message.Body), c.environment(message)...)
	if lost {
		return false, exit.Refused("the lease of the message was lost while %s was running", s.Child[0])
	}
	return true, err
}

func (c *TakeCommand) environment(message *weensydb.Message) []string {
	env := []string{fmt.Sprint("WEENSYDB_ATTEMPT=", message.Deliveries)}
	if !c.ManualAck {
		return env
	}
	return append(env,
		"WEENSYDB_SERVER="+c.Server,
		"WEENSYDB_ACK_MAILBOX="+c.Box,
		fmt.Sprint("WEENSYDB_ACK_NUMBER=", message.Number()),
		fmt.Sprint("WEENSYDB_ACK_TOKEN=", message.Token()))
}

// ackGrace is how long a command may take to exit after its own ack has made a renewal fail.
const ackGrace = 5 * time.Second

// withAckGrace returns a context that ends with held, but ackGrace later if the server has refused a renewal
// before the lease could expire.
func withAckGrace(held context.Context, message *weensydb.Message) context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		defer cancel()
		deadline := message.Deadline()
		for chans.Sleep(held, max(time.Until(deadline)/8, time.Millisecond)) {
			if latest := message.Deadline(); latest.After(deadline) {
				deadline = latest
			}
		}
		refused := !time.Now().Before(message.Deadline())
		if refused && time.Now().Before(deadline) {
			time.Sleep(ackGrace)
		}
	}()
	return ctx
}

// checkAcknowledged returns an error unless the child, which has succeeded, has acknowledged the message.
func (c *TakeCommand) checkAcknowledged(ctx context.Context, s *session.Session, message *weensydb.Message) error {
	unacknowledged := exit.Refused("%s has not acknowledged the message: it will be redelivered", s.Child[0])
	deadline := message.Deadline()
	switch err := message.Extend(ctx, time.Millisecond); {
	case err == nil:
		return unacknowledged
	case !errors.Is(err, weensydb.ErrLost):
		return child.Explain(err)
	case time.Now().Before(deadline): // the lease cannot have expired
		return nil
	}
	switch exists, err := c.exists(s, message.Number()); {
	case err != nil:
		return fmt.Errorf("cannot tell whether %s has acknowledged the message: %w", s.Child[0], err)
	case exists:
		return unacknowledged
	}
	return nil
}

// exists reports whether the mailbox still has the message with this number.
func (c *TakeCommand) exists(s *session.Session, number uint64) (bool, error) {
	conn, err := s.ConnectWeensyDB(c.Target, "take")
	if err != nil {
		return false, err
	}
	m, err := peekAfter(conn, c.Box, number-1)
	return m != nil && m.Number == number, err
}

// signalDelay is how long take --renew waits for a signal after its command has failed.
const signalDelay = 200 * time.Millisecond

// giveBack ends the lease of a failed message early if the flags ask for that.
func (c *TakeCommand) giveBack(ctx context.Context, message *weensydb.Message) (err error) {
	if c.Renew {
		chans.Sleep(ctx, signalDelay) // a service manager signals all processes at once, so the child can die first
	}
	lasting := context.WithoutCancel(ctx)
	stopped := c.Renew && ctx.Err() != nil
	exhausted := c.MaxAttempts > 0 && message.Deliveries >= c.MaxAttempts
	switch {
	case stopped, exhausted: // the next take moves an exhausted message to the dead letters
		err = message.Release(lasting)
	case c.Backoff > 0:
		err = message.ReleaseAfter(lasting, backoff(c.Backoff, message.Deliveries))
	}
	if c.ManualAck && errors.Is(err, weensydb.ErrLost) { // the command failed after its ack
		return nil
	}
	return err
}

const maxBackoff = time.Hour

// backoff returns the delay after a failed delivery, counted from 1. A first delay above maxBackoff stays as it is.
func backoff(first time.Duration, delivery int) time.Duration {
	delay := first
	for n := 1; n < delivery && delay < maxBackoff; n++ {
		delay = min(2*delay, maxBackoff)
	}
	return delay
}

// AckCommand acknowledges a leased message in a transaction.
type AckCommand struct {
	session.Target
	Box    string `arg:"" optional:"" name:"BOX" env:"WEENSYDB_ACK_MAILBOX" help:"The mailbox."`
	Number uint64 `arg:"" optional:"" name:"NUMBER" env:"WEENSYDB_ACK_NUMBER" help:"The number of the message."`
	Token  uint64 `arg:"" optional:"" name:"TOKEN" env:"WEENSYDB_ACK_TOKEN" help:"The token of its lease."`
}

// Help returns the detailed help text.
func (*AckCommand) Help() string {
	return "Under 'weensydb take --manual-ack', omit the arguments: they are in WEENSYDB_ACK_MAILBOX, WEENSYDB_ACK_NUMBER and WEENSYDB_ACK_TOKEN."
}

// Run executes the command.
func (c *AckCommand) Run(s *session.Session) error {
	if c.Token == 0 {
		return exit.Misused("ack needs BOX, NUMBER and TOKEN unless it runs under 'weensydb take --manual-ack'")
	}
	conn, err := s.Connect(c.Target, remote.DefaultWeensy)
	if err != nil {
		return err
	}
	if err := conn.CheckKeys(c.Box); err != nil {
		return err
	}
	request := wire.Coordination{Op: wire.Ack, Names: []string{c.Box}, Number: c.Number, Token: c.Token}
	return s.Say(conn.Line(conn.Dialect.AppendCoordination(nil, &request), wire.ReplyAcked))
}
