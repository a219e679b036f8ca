package user

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"

	"golang.org/x/term"

	"weensydb/internal/auth"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
	"weensydb/internal/textio"
)

// readPassword asks twice at a terminal, or else reads one line from standard input.
func readPassword(s *session.Session, name string) (string, error) {
	if !session.IsTerminal(s.Stdin) {
		text, err := textio.ReadText(s.Stdin, 4*auth.MaxPassword) // it may be UTF-16
		if err != nil {
			return "", exit.Misused("the password on standard input: %w", err)
		}
		password := strings.TrimRight(text, "\r\n")
		if err := auth.CheckPassword(password); err != nil {
			return "", exit.Misused("standard input must hold the password, on one line: %w", err)
		}
		return password, nil
	}
	password, err := ask(s, "Password for "+name+": ")
	if err != nil {
		return "", err
	}
	if err := auth.CheckPassword(password); err != nil {
		return "", exit.Misused("%w", err)
	}
	again, err := ask(s, "Repeat the password: ")
	if err == nil && again != password {
		err = exit.Misused("the passwords do not match")
	}
	return password, err
}

// ask reads a line without echo. It restores the terminal after Ctrl-C.
func ask(s *session.Session, prompt string) (string, error) {
	fd := int(s.Stdin.(*os.File).Fd())
	state, err := term.GetState(fd)
	if err != nil {
		return "", err
	}
	interrupted := make(chan os.Signal, 1)
	signal.Notify(interrupted, os.Interrupt)
	defer signal.Stop(interrupted)
	fmt.Fprint(s.Stderr, prompt)
	defer fmt.Fprintln(s.Stderr)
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
