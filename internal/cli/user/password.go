package user

import (
	"os"
	"strings"

	"weensydb/internal/backend/auth"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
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
			return "", exit.Misused("standard input must hold the password, on one line (or use --keep-password or --no-password): %w", err)
		}
		return password, nil
	}
	terminal := s.Stdin.(*os.File)
	password, err := session.ReadHidden(terminal, s.Stderr, "Password for "+name+": ")
	if err != nil {
		return "", err
	}
	if err := auth.CheckPassword(password); err != nil {
		return "", exit.Misused("%w", err)
	}
	again, err := session.ReadHidden(terminal, s.Stderr, "Repeat the password: ")
	if err == nil && again != password {
		err = exit.Misused("the passwords do not match")
	}
	return password, err
}
