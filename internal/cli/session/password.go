package session

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/term"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
)

// password returns that of a.User: from the file, the environment or the terminal.
func (s *Session) password(a Access, prefix string) (string, error) {
	if a.PasswordFile != "" {
		flag := "--" + prefix + "password-file"
		text, err := readSecret(flag, a.PasswordFile)
		if err != nil {
			return "", err
		}
		lines := strings.FieldsFunc(text, func(r rune) bool { return r == '\r' || r == '\n' })
		if len(lines) > 1 {
			lines = slices.DeleteFunc(lines, func(line string) bool { return strings.TrimSpace(line) == "" })
		}
		if len(lines) != 1 {
			return "", exit.Misused("%s: %s must hold one line, the password", flag, a.PasswordFile)
		}
		return lines[0], nil
	}
	variable := "WEENSYDB_" + strings.ToUpper(strings.ReplaceAll(prefix, "-", "_")) + "PASSWORD"
	if password := os.Getenv(variable); password != "" {
		return password, nil
	}
	question := fmt.Sprintf("Password for --%suser %s: ", prefix, textio.Line(a.User))
	if IsTerminal(s.Stdin) {
		return ReadHidden(s.Stdin.(*os.File), s.Stderr, question)
	}
	if IsTerminal(s.Stderr) { // standard input carries data, but a person can see the question
		name := "/dev/tty"
		if runtime.GOOS == "windows" {
			name = "CONIN$"
		}
		if terminal, err := os.OpenFile(name, os.O_RDWR, 0); err == nil {
			defer terminal.Close()
			return ReadHidden(terminal, s.Stderr, question)
		}
	}
	return "", exit.Misused("--%suser needs a password: use --%[1]spassword-file or set %s", prefix, variable)
}

// ReadHidden asks a question and reads a line from a terminal without echo. It restores the
// terminal after Ctrl-C.
func ReadHidden(terminal *os.File, out io.Writer, question string) (string, error) {
	fd := int(terminal.Fd())
	state, err := term.GetState(fd)
	if err != nil {
		return "", err
	}
	interrupted := make(chan os.Signal, 1)
	signal.Notify(interrupted, os.Interrupt)
	defer signal.Stop(interrupted)
	fmt.Fprint(out, question)
	defer fmt.Fprintln(out)
	var line []byte
	done := make(chan error, 1)
	go func() {
		var err error
		line, err = term.ReadPassword(fd)
		done <- err
	}()
	select {
	case err := <-done:
		return string(line), err
	case <-interrupted:
		return "", errors.Join(errors.New("interrupted"), term.Restore(fd, state))
	}
}
