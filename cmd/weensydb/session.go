package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"golang.org/x/term"

	"weensydb/internal/supervise"
	"weensydb/internal/textio"
)

const defaultTimeout = 10 * time.Second

// A session is what commands run in: one command's of the shell, or all of a
// prompt.
type session struct {
	stdin  io.Reader
	stdout io.Writer
	stderr io.Writer

	prompt  bool   // the commands are typed at a prompt, so stdin holds no values
	newline bool   // a value is followed by a line end: a person reads it, or a line-based script
	server  string // what the prompt's --server says
	queues  bool   // the commands are one transaction, so they have one server

	child       []string // the command line of the command that this one runs
	supervisor  *supervise.Supervisor
	childStatus supervise.Status // of its last run

	clients map[string]*client // the open connections, by address
}

func newSession(stdin io.Reader, stdout, stderr io.Writer) *session {
	return &session{
		stdin: stdin, stdout: stdout, stderr: stderr,
		newline: isTerminal(stdout),
		clients: map[string]*client{},
	}
}

// A target is where a command finds its server.
type target struct {
	Server  string        `placeholder:"ADDR" help:"Address of the server: host:port or unix:/path. Default: ${listener}."`
	Timeout time.Duration `placeholder:"D" default:"${timeout}" help:"How long to wait for the server."`
}

// Where a server listens if nobody says otherwise.
const (
	defaultWeensy   = "127.0.0.1:6162"
	defaultMemcache = "127.0.0.1:11211"
)

// connect gives a connection to the command's server. A connection that has
// ended since the last command is replaced.
func (s *session) connect(t target, otherwise string) (*client, error) {
	if err := above0("--timeout", t.Timeout); err != nil {
		return nil, err
	}
	if s.queues && t.Server != "" {
		return nil, misused("--server %s: a transaction has one server; name it before the script", t.Server)
	}
	addr := cmp.Or(t.Server, s.server, otherwise)
	if c := s.clients[addr]; c != nil {
		if c.alive() {
			c.timeout = t.Timeout
			return c, nil
		}
		c.close()
		delete(s.clients, addr)
		if c.transaction {
			return nil, unreachable("the connection to %s was lost, and the transaction with it: nothing has happened", addr)
		}
		fmt.Fprintf(s.stderr, "The connection to %s was lost; connecting again.\n", textio.Line(addr))
	}
	c, err := dial(addr, t.Timeout)
	if err == nil {
		err = c.refuseWaits()
	}
	if err != nil {
		return nil, err
	}
	s.clients[addr] = c
	return c, nil
}

// above0 refuses times that a flag cannot have.
func above0(flag string, d time.Duration) error {
	if d <= 0 {
		return misused("%s %v: give a time above 0", flag, d)
	}
	return nil
}

func (s *session) close() {
	for addr, c := range s.clients {
		c.close()
		delete(s.clients, addr)
	}
}

// report prints an error, if there is one, and returns the exit code. Several
// joined errors are printed a line each.
func (s *session) report(err error) int {
	prefix := "weensydb: "
	if s.prompt {
		prefix = ""
	}
	for _, e := range joinMistakes(nil, err) {
		fmt.Fprintf(s.stderr, "%s%s\n", prefix, errorText(e))
	}
	return exitCode(err)
}

// isTerminal reports whether a person is at the other end of f.
func isTerminal(f any) bool {
	file, ok := f.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}

// printValue writes a stored value: exactly, except that a terminal gets its control
// characters escaped.
func printValue(out io.Writer, value []byte, newline bool) error {
	if isTerminal(out) {
		value = []byte(textio.Lines(string(value)))
	}
	if newline {
		value = append(slices.Clip(value), '\n')
	}
	_, err := out.Write(value)
	return err
}
