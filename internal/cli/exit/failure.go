// Package exit defines the program's exit codes, the errors that carry them, and how
// errors are printed.
package exit

import (
	"errors"
	"fmt"
	"strings"
	"syscall"

	"weensydb/internal/base/sys/errno"
	"weensydb/internal/base/textio"
)

// Exit codes; the help of the program lists them.
const (
	CodeOK          = 0
	CodeRefused     = 1
	CodeUsage       = 2
	CodeUnreachable = 3
)

// Failure is an error with an exit code.
type Failure struct {
	Code int
	Err  error // what is wrong, joined if it is several things; nil: it has been printed
}

func (f *Failure) Error() string { return fmt.Sprint(f.Err) }
func (f *Failure) Unwrap() error { return f.Err }

// Refused returns a Failure for a request that was rejected or data that is invalid.
func Refused(format string, args ...any) error {
	return &Failure{CodeRefused, fmt.Errorf(format, args...)}
}

// Misused returns a Failure for an invalid command line or configuration.
func Misused(format string, args ...any) error {
	return &Failure{CodeUsage, fmt.Errorf(format, args...)}
}

// Unreachable returns a Failure for a server that cannot be reached or stopped
// responding.
func Unreachable(format string, args ...any) error {
	return &Failure{CodeUnreachable, fmt.Errorf(format, args...)}
}

// Code returns the exit code for err.
func Code(err error) int {
	var f *Failure
	switch {
	case err == nil:
		return CodeOK
	case errors.As(err, &f):
		return f.Code
	default:
		return CodeRefused
	}
}

// JoinMistakes appends errors to a list, flattening joined errors and dropping nil ones.
func JoinMistakes(all []error, more ...error) []error {
	for _, err := range more {
		switch e := err.(type) {
		case nil:
		case *Failure:
			all = JoinMistakes(all, e.Err)
		case interface{ Unwrap() []error }:
			all = JoinMistakes(all, e.Unwrap()...)
		default:
			all = append(all, err)
		}
	}
	return all
}

// Naming adds the name of a file or a server to an error that lacks it.
func Naming(name string, err error) error {
	if strings.Contains(err.Error(), name) {
		return err
	}
	return fmt.Errorf("%s: %w", name, err)
}

// Limits of what is printed for bad input, in bytes.
const (
	maxErrorText = 1000 // of an error
	MaxExcerpt   = 160  // of input that an error quotes
)

// ErrorText formats an error as short, safe text. It has several lines only if it wraps
// joined errors; any other line break comes from input and is escaped.
func ErrorText(err error) string {
	count := 1
	for inner := err; inner != nil; inner = errors.Unwrap(inner) {
		count = max(count, len(JoinMistakes(nil, inner)))
	}
	lines := strings.SplitN(err.Error(), "\n", count)
	for i, line := range lines {
		lines[i] = textio.Excerpt(line, maxErrorText)
	}
	return strings.Join(lines, "\n")
}

// MaxTold is the maximum number of errors that are reported individually.
const MaxTold = 20

// Ended returns err, or nil if it is a broken pipe: the reader of the output has exited.
func Ended(err error) error {
	if errno.Is(err, syscall.EPIPE) {
		return nil
	}
	return err
}
