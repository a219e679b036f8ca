package kv

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"weensydb/internal/cli/coordinate"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/files"
	"weensydb/internal/cli/grammar"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
	"weensydb/internal/textio"
	"weensydb/wire"
)

// TxnCommand runs a script as one transaction. The prompt has begin, commit and abort
// instead.
type TxnCommand struct {
	session.Target
	File    string  `arg:"" optional:"" name:"FILE" default:"-" help:"Commands, one a line; at most 64 MiB. '-' is standard input."`
	Prepare *string `placeholder:"NAME" env:"-" help:"Make it durable under this name, but let it happen only with 'weensydb commit NAME'."`
}

// Help returns the detailed help text.
func (*TxnCommand) Help() string {
	return `The lines are those of the prompt: get, set, delete, exch, cas, incr, fence. Words are separated by blanks; quotes work as in a shell; lines that begin with # are skipped. Either all of them happen, at one instant, and their answers are printed, or none: then the answer says which one failed.

  printf 'cas stock 5 4\nset order-17 paid\n' | weensydb txn

incr needs the memcache listener (--server 127.0.0.1:11211), cas the other one.

With --prepare it is one part of a transaction on several servers. Prepare all parts first; others wait for their keys meanwhile. If all succeed, commit all, otherwise abort all:

  weensydb txn --server A --prepare t7 from && weensydb txn --server B --prepare t7 to
  weensydb commit t7 --server A; weensydb commit t7 --server B`
}

// Run executes the command.
func (c *TxnCommand) Run(s *session.Session) error {
	if c.Prepare != nil && c.name() == "" {
		return exit.Misused("nothing has happened: the name after --prepare is empty")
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
		return exit.Misused("nothing has happened: %s: %w", c.File, err)
	}
	if hasCRLineEnds(lines) {
		lines = strings.ReplaceAll(lines, "\r", "\n")
	}
	conn, err := s.Connect(c.Target, remote.DefaultWeensy)
	if err != nil {
		return err
	}
	if c.Prepare != nil {
		if err := conn.CheckKeys(c.name()); err != nil {
			return err
		}
	}
	for began := time.Now(); ; time.Sleep(remote.HeldPause) {
		held, err := c.try(s, conn, lines)
		if !held || time.Since(began) >= c.Timeout {
			return err
		}
	}
}

// name is that under which the transaction is prepared, or "" if it is to happen at once.
func (c *TxnCommand) name() string {
	if c.Prepare == nil {
		return ""
	}
	return *c.Prepare
}

// try executes the transaction, and reports whether nothing has happened only since a prepared one
// holds a key.
func (c *TxnCommand) try(s *session.Session, conn *remote.Client, script string) (held bool, err error) {
	if err := conn.Begin(); err != nil {
		return false, err
	}
	within := *s
	within.Prompt, within.Server, within.Queues = true, c.Server, true // its values are in the lines
	n := 0
	var queued []string // where, and what
	for line := range strings.Lines(script) {
		n++
		if line = commandOf(line); line == "" {
			continue
		}
		queued = append(queued, fmt.Sprintf("line %d: %s", n, textio.Excerpt(line, exit.MaxExcerpt)))
		k := grammar.NewParser(new(queuedCommands), &within, "The commands of a transaction.", kong.Vars{"timeout": c.Timeout.String()})
		err := execute(&within, k, line, "")
		if err == nil {
			err = exit.Misused("it asks for help")
		}
		if !errors.Is(err, remote.ErrQueued) {
			return false, &exit.Failure{Code: exit.Code(err), Err: fmt.Errorf("nothing has happened: line %d: %w", n, err)}
		}
	}
	failed, err := finish(conn, c.name(), s.Stdout)
	if failed > 0 && failed <= len(queued) {
		return strings.HasSuffix(err.Error(), wire.ErrHeld), exit.Refused("%w (%s)", err, queued[failed-1])
	}
	return false, err
}

// queuedCommands are what a transaction consists of.
type queuedCommands struct {
	itemCommands
	conditionCommands
}

// conditionCommands make sense in a transaction only.
type conditionCommands struct {
	Fence coordinate.FenceCommand `cmd:"" group:"Transactions:" help:"Let nothing happen unless a lock is held."`
}

// transactionCommands are those that only a prompt has: a transaction belongs to its
// connection.
type transactionCommands struct {
	conditionCommands
	Begin   beginCommand   `cmd:"" group:"Transactions:" help:"Queue the commands that follow."`
	Prepare prepareCommand `cmd:"" group:"Transactions:" help:"Make what is queued durable, but let it happen only with 'commit NAME'."`
}

type beginCommand struct{ session.Target }

func (c *beginCommand) Run(s *session.Session) error {
	conn, err := s.Connect(c.Target, remote.DefaultWeensy)
	if err != nil {
		return err
	}
	return s.Say("OK", conn.Begin())
}

// finish commits the transaction, or prepares it if there is a name, and prints its answers. If
// one of its requests failed, it returns which, counted from 1.
func finish(c *remote.Client, name string, out io.Writer) (failed int, err error) {
	c.Transaction = false
	request := c.Dialect.AppendCommit(nil)
	if name != "" {
		request = c.Dialect.AppendPrepare(nil, name)
	}
	r, err := c.RoundTrip(request)
	found := false // a value, whose END is to come
	for ; err == nil; r, err = c.Receive() {
		text := r.Line
		switch r.Kind {
		case wire.ReplyAborted:
			return int(r.Number), exit.Refused("%s", r.Line)
		case wire.ReplyError, wire.ReplyClientError, wire.ReplyServerError: // there was no transaction, or nobody knows
			return 0, exit.Refused("%s", r.Line)
		case wire.ReplyValue:
			text, found = r.Data, true
		case wire.ReplyEnd:
			if found {
				found = false
				continue
			}
			text = []byte("NOT_FOUND")
		}
		if err := session.PrintValue(out, text, true); err != nil || r.Kind == wire.ReplyCommitted || r.Kind == wire.ReplyPrepared {
			return 0, err
		}
	}
	return 0, err
}
