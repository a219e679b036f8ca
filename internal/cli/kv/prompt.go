package kv

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/alecthomas/kong"
	"github.com/reeflective/readline"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/grammar"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/session"
)

// PromptCommand is the prompt. On a terminal it has history, completion and hints;
// otherwise it reads commands from a script.
type PromptCommand struct {
	session.Target
	Raw bool `env:"-" help:"Send each line to the server as a line of its protocol, as telnet does, and print the replies."`
}

// Help returns the detailed help text.
func (*PromptCommand) Help() string {
	return `Type 'help' for the commands, and 'quit' or Ctrl-D to exit. Quotes and backslashes work as in a shell; \n, \r, \t and \0 stand for a line feed, a carriage return, a tab and a NUL. The prompt shows (txn) while a transaction is open.

If standard input is not a terminal, it is read as a script with one command per line. The script continues after a failed command, and the exit code is that of the first failure. Lines that begin with # are skipped. A line over 64 MiB, or 20 invalid commands in a row, end the script.

With --raw, each line is sent with the ending \r\n, and nothing else is interpreted. The command first identifies the server with a request of its own, and --timeout applies only until then. It ends when the server closes the connection. If that happens before 'quit' or the end of the input, or in place of a reply, the exit code is 3. After an error reply it is 1, unless the input is a terminal.`
}

// Run executes the command.
func (c *PromptCommand) Run(s *session.Session) error {
	security, err := s.Security() // a password is read before the line editor starts
	if err != nil {
		return err
	}
	if c.Raw {
		return c.runRaw(s, security)
	}
	if security.IsSet() {
		c.Server = cmp.Or(c.Server, remote.DefaultWeensy)
	}
	p := newPrompt(s, c.Target)
	if session.IsTerminal(s.Stdin) {
		return p.converse()
	}
	return p.readLines(s.Stdin)
}

// promptGrammar is what can be typed at the prompt.
type promptGrammar struct {
	ClientCommands
	transactionCommands
	List keysCommand `cmd:"" group:"Prompt:" help:"The same as keys."`
	Help helpCommand `cmd:"" group:"Prompt:" help:"List the commands, or describe one."`
	Quit quitCommand `cmd:"" aliases:"exit" group:"Prompt:" help:"Exit the prompt."`
}

type helpCommand struct {
	Command string `arg:"" optional:"" name:"COMMAND" help:"The command to describe."`
}

type quitCommand struct{}

var errQuit = errors.New("quit")

func (*quitCommand) Run() error { return errQuit }

func (c *helpCommand) Run(p *prompt) error {
	if c.Command == "" {
		return p.execute("--help")
	}
	return p.execute(c.Command + " --help")
}

// A prompt executes lines.
type prompt struct {
	session  *session.Session
	timeout  time.Duration     // of commands that do not give their own
	model    *kong.Application // of the grammar, for completion and hints
	first    error             // of the commands that failed
	invalid  int               // consecutive lines that were not valid commands
	deferred []string          // lines of a script whose results are not reported yet
}

// newPrompt makes a prompt whose commands go to t, unless they say otherwise.
func newPrompt(outer *session.Session, t session.Target) *prompt {
	s := *outer
	s.Prompt, s.Newline, s.Server = true, true, t.Server
	p := &prompt{session: &s, timeout: t.Timeout}
	p.model = p.newParser("").Model
	return p
}

// newParser makes a parser for one line, which starts with the word first: kong leaves marks in the model of what
// it has parsed.
func (p *prompt) newParser(first string) *kong.Kong {
	k := grammar.NewParser(grammar.Narrow[promptGrammar](first), p.session, "The commands of the prompt.",
		kong.Vars{"timeout": p.timeout.String()}, kong.Bind(p))
	k.Model.Name = "weensydb>" // what its help shows before a command
	return k
}

// execute runs one line.
func (p *prompt) execute(line string) error {
	return execute(p.session, p.newParser, line, " (type 'help')")
}

// execute runs one line of a grammar. advice is for those who cannot use it.
func execute(s *session.Session, newParser func(first string) *kong.Kong, line, advice string) error {
	words, err := splitWords(line)
	if err != nil {
		return exit.Misused("%w", err)
	}
	if len(words) == 0 {
		return nil
	}
	if strings.EqualFold(words[0], "auth") {
		return exit.Misused("there is no auth command: log in with --user on the command line")
	}
	if err := checkWords(words); err != nil {
		return exit.Misused("%w", err)
	}
	ctx, done, err := grammar.Parse(newParser(words[0]), words)
	switch {
	case done:
		return nil
	case err != nil:
		return exit.Misused("%w%s", err, advice)
	}
	return ctx.Run(s)
}

// do runs one line, reports what went wrong, and reports whether it said quit.
func (p *prompt) do(line string) (quit bool) { return p.report(p.execute(line)) }

// report prints the result of a line, and reports whether it said quit.
func (p *prompt) report(err error) (quit bool) {
	switch {
	case errors.Is(err, errQuit):
		return true
	case errors.Is(err, remote.ErrQueued):
		err = p.session.Say("QUEUED", nil)
	}
	p.invalid++
	if p.session.Report(err) != exit.CodeUsage {
		p.invalid = 0
	}
	if p.first == nil {
		p.first = err
	}
	return false
}

// readLines takes commands from what is no terminal. Their errors have been
// printed when it returns: its own is for the exit code, and has no text.
func (p *prompt) readLines(in io.Reader) error {
	script := textio.NewLineReader(in, maxCommandText)
	for {
		line, err := script.Next()
		if err == io.EOF {
			break
		}
		if err != nil {
			return exit.Misused("line %d: %w", script.Number, err)
		}
		if script.Number == 1 && hasCRLineEnds(string(line)) {
			return p.readLines(bytes.NewReader(bytes.ReplaceAll(line, []byte("\r"), []byte("\n"))))
		}
		if command := commandOf(string(line)); command != "" && p.doOrDefer(command) {
			break
		}
		if !script.HasLine() { // the writer may be waiting for the results
			p.flush()
		}
		if p.invalid == exit.MaxTold {
			return exit.Misused("line %d: stopped after %d invalid commands in a row", script.Number, exit.MaxTold)
		}
	}
	if p.first == nil {
		return p.uncommitted()
	}
	return &exit.Failure{Code: exit.Code(p.first)}
}

// uncommitted returns an error if leaving the prompt discards a transaction.
func (p *prompt) uncommitted() error {
	for _, c := range p.session.Clients {
		if c.Transaction != nil {
			return exit.Refused("the transaction was not committed: its changes were discarded")
		}
	}
	return nil
}

// text returns the prompt string, which shows whether a transaction is open and whether
// it can still commit.
func (p *prompt) text() string {
	text := "weensydb> "
	for _, c := range p.session.Clients {
		switch {
		case c.Transaction == nil:
		case c.Transaction.Failed || c.Broken:
			return "weensydb(txn failed)> "
		default:
			text = "weensydb(txn)> "
		}
	}
	return text
}

// converse takes commands from a person.
func (p *prompt) converse() error {
	shell := readline.NewShell()
	shell.Prompt.Primary(p.text)
	shell.Completer = func(line []rune, cursor int) readline.Completions {
		return readline.CompleteValuesDescribed(p.complete(string(line[:cursor]))...)
	}
	shell.Hint.SetProvider(func(line []rune, _ int) []rune { return []rune(p.hint(string(line))) })
	if file, err := historyFile(); err == nil { // otherwise only this prompt's lines are remembered
		if history, err := readline.NewHistoryFromFile(file); err == nil {
			shell.History.Add("file", discreetHistory{history})
		}
	}
	fmt.Fprintln(p.session.Stdout, "Type 'help' for the commands, 'quit' to exit.")
	for {
		line, err := shell.Readline()
		switch {
		case errors.Is(err, readline.ErrInterrupt):
			continue
		case err != nil && !errors.Is(err, io.EOF):
			return err
		case err != nil || p.do(line):
			p.session.Report(p.uncommitted())
			return nil
		}
	}
}
