package kv

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/alecthomas/kong"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/coordinate"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/files"
	"weensydb/internal/cli/grammar"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
)

// TxnCommand runs a script as one transaction. The prompt has begin, commit and abort
// instead.
type TxnCommand struct {
	session.Target
	File    string  `arg:"" optional:"" name:"FILE" default:"-" help:"A script with one command per line, at most 64 MiB; '-' is standard input."`
	Prepare *string `placeholder:"NAME" env:"-" help:"Prepare the transaction under this name instead of committing it; 'weensydb commit NAME' applies it."`
}

// Help returns the detailed help text.
func (*TxnCommand) Help() string {
	return `The script may use get, set, add, delete, exch, cas, incr, decr, touch, ttl, send, fence and ack, written as at the prompt. Quoting works as in a shell, and lines that begin with # are skipped. Either all commands are applied atomically and their results are printed, or none is applied and the error names the line that failed. A script over 2 KiB must be sent within the server's --request-timeout.

  printf 'cas stock 5 4\nset order-17 paid\n' | weensydb txn

Under 'weensydb take --manual-ack', a job can acknowledge its message, store its result and send the next jobs atomically. Such a transaction waits for a server that is down, and is applied at most once:

  printf 'ack\nset order-17 shipped\nsend reviews 17 --delay 7d\n' | weensydb txn

With --prepare, the script cannot send, and is one part of a two-phase commit across servers. Prepare every part first; other clients wait for the keys involved. If all parts are prepared, commit them all; otherwise abort them all:

  weensydb txn --server A --prepare t7 from && weensydb txn --server B --prepare t7 to
  weensydb commit t7 --server A; weensydb commit t7 --server B`
}

// Run executes the command.
func (c *TxnCommand) Run(s *session.Session) error {
	if c.Prepare != nil && c.name() == "" {
		return exit.Misused("nothing was changed: the name after --prepare is empty")
	}
	if c.File == "" {
		return exit.Misused("the file name is empty; write - for standard input")
	}
	script, err := files.OpenInput(s, c.File)
	if err != nil {
		return err
	}
	defer script.Close()
	lines, err := textio.ReadText(script.Reader, maxCommandText)
	if err != nil {
		return exit.Misused("nothing was changed: %s: %w", c.File, err)
	}
	if hasCRLineEnds(lines) {
		lines = strings.ReplaceAll(lines, "\r", "\n")
	}
	if c.Prepare == nil && settlesJob(lines) {
		return c.settle(s, lines)
	}
	conn, err := s.Connect(c.Target)
	if err != nil {
		return err
	}
	if c.Prepare != nil {
		if err := conn.CheckKeys(c.name()); err != nil {
			return err
		}
	}
	return remote.Retry(remote.WhileHeld(c.Timeout), func() error { return c.try(s, conn, lines, s.Stdout) })
}

// name is that under which the transaction is prepared, or "" if it is to happen at once.
func (c *TxnCommand) name() string {
	if c.Prepare == nil {
		return ""
	}
	return *c.Prepare
}

// try executes the transaction once.
func (c *TxnCommand) try(s *session.Session, conn *remote.Client, script string, out io.Writer) error {
	if err := conn.Begin(); err != nil {
		return err
	}
	queued, err := c.queue(s, conn, script)
	if err != nil {
		return err
	}
	failed, err := finish(conn, c.name(), out)
	if failed > 0 && failed <= len(queued) {
		return exit.Refused("%w (%s)", err, queued[failed-1])
	}
	return err
}

// queue sends the script, many lines at a time, and returns the line of each request.
func (c *TxnCommand) queue(s *session.Session, conn *remote.Client, script string) (queued []string, err error) {
	within := *s
	within.Prompt, within.Server, within.Queues = true, conn.Addr, true // its values are in the lines
	newParser := func(first string) *kong.Kong {
		commands := grammar.Narrow[queuedCommands](first)
		return grammar.NewParser(commands, &within, "The commands of a transaction.", kong.Vars{"timeout": c.Timeout.String()})
	}
	n := 0
	var deferred []int // line numbers
	for line := range strings.Lines(script) {
		n++
		if line = commandOf(line); line == "" {
			continue
		}
		due := conn.Defer(func() error { return execute(&within, newParser, line, "") })
		deferred = append(deferred, n)
		for len(queued) < conn.Transaction.Len() { // get queues a request for each key
			queued = append(queued, fmt.Sprintf("line %d: %s", n, textio.Excerpt(line, exit.MaxExcerpt)))
		}
		if due {
			if err := flushLines(conn, deferred); err != nil {
				return nil, err
			}
			deferred = nil
		}
	}
	return queued, flushLines(conn, deferred)
}

// flushLines sends the deferred lines, which have these numbers, and returns the first failure.
func flushLines(conn *remote.Client, numbers []int) error {
	for i, err := range conn.Flush() {
		if err == nil {
			err = exit.Misused("--help is not allowed in a transaction")
		}
		if !errors.Is(err, remote.ErrQueued) {
			err = fmt.Errorf("nothing was changed: line %d: %w", numbers[i], err)
			return &exit.Failure{Code: exit.Code(err), Err: err}
		}
	}
	return nil
}

// queuedCommands are what a transaction consists of.
type queuedCommands struct {
	itemCommands
	Send coordinate.SendCommand `cmd:"" group:"Coordination:" help:"Append a message to a mailbox."`
	conditionCommands
}

// conditionCommands make sense in a transaction only.
type conditionCommands struct {
	Fence coordinate.FenceCommand `cmd:"" group:"Transactions:" help:"Abort the transaction unless a lock is held with a given fencing token."`
	Ack   coordinate.AckCommand   `cmd:"" group:"Transactions:" help:"Acknowledge a leased message, or abort the transaction if its lease has ended."`
}

// transactionCommands are those that only a prompt has: a transaction belongs to its
// connection.
type transactionCommands struct {
	conditionCommands
	Begin   beginCommand   `cmd:"" group:"Transactions:" help:"Start a transaction: queue the following commands until commit or abort."`
	Prepare prepareCommand `cmd:"" group:"Transactions:" help:"Prepare the open transaction for two-phase commit; 'commit NAME' applies it."`
}

type beginCommand struct{ session.Target }

func (c *beginCommand) Run(s *session.Session) error {
	conn, err := s.Connect(c.Target)
	if err != nil {
		return err
	}
	return s.Say("OK", conn.Begin())
}

// finish commits the transaction, or prepares it if there is a name, and prints the
// results. If a request failed, it returns its number, counted from 1.
func finish(c *remote.Client, name string, out io.Writer) (failed int, err error) {
	return c.Finish(name, func(result []byte) error { return session.PrintValue(out, result, true) })
}
