// Package session holds the environment in which commands run: standard streams, open
// connections and the child process.
package session

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"runtime"
	"slices"
	"syscall"
	"time"

	"golang.org/x/term"

	"weensydb/internal/base/sys/errno"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/remote"
	"weensydb/internal/cli/supervise"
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

	Access Access // the TLS and login flags of the command line

	Child       []string // the command line of the command that this one runs
	Supervisor  *supervise.Supervisor
	ChildStatus supervise.Status // of its last run

	Clients  map[string]*remote.Client // the open connections, by address
	found    string                    // the default address that has been chosen
	security *remote.Security          // nil until it is loaded
}

// New returns a session with no open connections.
func New(stdin io.Reader, stdout, stderr io.Writer) *Session {
	return &Session{
		Stdin: stdin, Stdout: stdout, Stderr: stderr,
		Newline: IsTerminal(stdout),
		Clients: map[string]*remote.Client{},
	}
}

// Above0 returns a usage error unless the flag's duration is positive.
func Above0(flag string, d time.Duration) error {
	if d <= 0 {
		return exit.Misused("%s %v: the duration must be greater than 0", flag, d)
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
		if !replacesSIGPIPE(e) {
			fmt.Fprintf(s.Stderr, "%s%s\n", prefix, exit.ErrorText(e))
		}
	}
	return exit.Code(err)
}

// replacesSIGPIPE reports whether err is how Windows says that the reader of standard output has exited. On Unix, the
// signal ends the process without a message.
func replacesSIGPIPE(err error) bool {
	failed, ok := errors.AsType[*fs.PathError](err)
	return runtime.GOOS == "windows" && ok && failed.Path == os.Stdout.Name() && errno.Is(failed, syscall.EPIPE)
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
		return nil, exit.Misused("a value is required; put it in quotes if it contains spaces")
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
