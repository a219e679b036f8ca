// Package session holds the environment in which commands run: standard streams, open
// connections and the child process.
package session

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"golang.org/x/term"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/supervise"
	"weensydb/internal/textio"
	"weensydb/wire"
)

// DefaultTimeout is the default of --timeout.
const DefaultTimeout = 10 * time.Second

// Session is the environment of one shell command, or of all commands at a prompt.
type Session struct {
	Stdin  io.Reader
	Stdout io.Writer
	Stderr io.Writer

	Prompt  bool   // the commands are typed at a prompt, so stdin holds no values
	Newline bool   // a value is followed by a line end: a person reads it, or a line-based script
	Server  string // what the prompt's --server says
	Queues  bool   // the commands are one transaction, so they have one server

	Child       []string // the command line of the command that this one runs
	Supervisor  *supervise.Supervisor
	ChildStatus supervise.Status // of its last run

	Clients map[string]*remote.Client // the open connections, by address
}

// New returns a session with no open connections.
func New(stdin io.Reader, stdout, stderr io.Writer) *Session {
	return &Session{
		Stdin: stdin, Stdout: stdout, Stderr: stderr,
		Newline: IsTerminal(stdout),
		Clients: map[string]*remote.Client{},
	}
}

// Target holds the flags that select a server. Commands embed it.
type Target struct {
	Server  string        `placeholder:"ADDR" help:"Address of the server: host:port or unix:/path. Default: ${listener}."`
	Timeout time.Duration `placeholder:"D" default:"${timeout}" help:"How long to wait for the server."`
}

// Connect returns a connection to the command's server, or to otherwise if none is
// named. A connection that has closed since the last command is replaced.
func (s *Session) Connect(t Target, otherwise string) (*remote.Client, error) {
	if err := Above0("--timeout", t.Timeout); err != nil {
		return nil, err
	}
	if s.Queues && t.Server != "" {
		return nil, exit.Misused("--server %s: a transaction has one server; name it before the script", t.Server)
	}
	addr := cmp.Or(t.Server, s.Server, otherwise)
	if c := s.Clients[addr]; c != nil {
		if c.Alive() {
			c.Timeout = t.Timeout
			return c, nil
		}
		c.Close()
		delete(s.Clients, addr)
		if c.Transaction {
			return nil, exit.Unreachable("the connection to %s was lost, and the transaction with it: nothing has happened", addr)
		}
		fmt.Fprintf(s.Stderr, "The connection to %s was lost; connecting again.\n", textio.Line(addr))
	}
	c, err := remote.Dial(addr, t.Timeout)
	if err == nil {
		err = c.RefuseWaits()
	}
	if err != nil {
		return nil, err
	}
	s.Clients[addr] = c
	return c, nil
}

// Above0 returns a usage error unless the flag's duration is positive.
func Above0(flag string, d time.Duration) error {
	if d <= 0 {
		return exit.Misused("%s %v: give a time above 0", flag, d)
	}
	return nil
}

// Close closes the session's connections.
func (s *Session) Close() {
	for addr, c := range s.Clients {
		c.Close()
		delete(s.Clients, addr)
	}
}

// Report prints err, if any, and returns the exit code. Joined errors get a line each.
func (s *Session) Report(err error) int {
	prefix := "weensydb: "
	if s.Prompt {
		prefix = ""
	}
	for _, e := range exit.JoinMistakes(nil, err) {
		fmt.Fprintf(s.Stderr, "%s%s\n", prefix, exit.ErrorText(e))
	}
	return exit.Code(err)
}

// IsTerminal reports whether the stream f is a terminal.
func IsTerminal(f any) bool {
	file, ok := f.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// PrintValue writes a stored value unchanged, except that control characters are escaped
// on a terminal.
func PrintValue(out io.Writer, value []byte, newline bool) error {
	if IsTerminal(out) {
		value = []byte(textio.Lines(string(value)))
	}
	if newline {
		value = append(slices.Clip(value), '\n')
	}
	_, err := out.Write(value)
	return err
}

// Value returns a command's value: the argument, or the contents of standard input.
func (s *Session) Value(arg *string) ([]byte, error) {
	if arg != nil && (*arg != "-" || s.Prompt) {
		return []byte(*arg), nil
	}
	if s.Prompt {
		return nil, exit.Misused("set wants a value after the key; in quotes, if it has blanks")
	}
	value, err := textio.ReadBytes(s.Stdin, remote.MaxItemSize)
	if errors.Is(err, textio.LimitError(remote.MaxItemSize)) {
		err = exit.Misused("standard input: %w", err)
	}
	return value, err
}

// Say prints a line if err is nil, and otherwise returns err.
func (s *Session) Say(line string, err error) error {
	if err == nil {
		_, err = fmt.Fprintln(s.Stdout, textio.Lines(line))
	}
	return err
}

// What only a memcache listener answers: lists of keys and statistics.

// ConnectMemcache is Connect for a command that needs the memcache listener.
func (s *Session) ConnectMemcache(t Target, command string) (*remote.Client, error) {
	c, err := s.Connect(t, remote.DefaultMemcache)
	if err == nil && c.Dialect != wire.Memcache {
		err = exit.Misused("%s: %s speaks the WeensyDB dialect; give the address of the memcache listener, such as --server %s",
			command, c.Addr, remote.DefaultMemcache)
	}
	return c, err
}
