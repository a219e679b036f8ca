package child

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"weensydb/internal/cli/exit"
)

// A StartError is why a command has not been started.
type StartError struct{ Err error }

func (e StartError) Error() string { return e.Err.Error() }
func (e StartError) Unwrap() error { return e.Err }

// startHints name the likely causes of the errors of exec.
var startHints = map[syscall.Errno]string{
	syscall.ENOENT:  " (the file, its interpreter or its dynamic loader is missing)",
	syscall.ENOEXEC: " (a script needs a #! line, and a binary must be built for this system)",
	syscall.ETXTBSY: " (it is still being written)",
}

var shells = []string{"sh", "ash", "bash", "dash", "ksh", "zsh"}

// Check returns a usage error if a command certainly cannot start. It also finds what env or a shell would report
// only by an exit status, which a command that has run can have too.
func Check(command string) error {
	path, err := exec.LookPath(command)
	if err == nil && runtime.GOOS != "windows" {
		err = checkInterpreter(path)
	}
	if err != nil {
		return exit.Misused("%w", StartError{err})
	}
	return nil
}

// checkInterpreter checks the #! line of a file, if it has one.
func checkInterpreter(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return nil // a binary need not be readable
	}
	defer file.Close()
	head, _ := io.ReadAll(io.LimitReader(file, 256)) // as much as Linux reads
	line, _, whole := strings.Cut(string(head), "\n")
	line, isScript := strings.CutPrefix(line, "#!")
	words := strings.FieldsFunc(line, func(r rune) bool { return r == ' ' || r == '\t' })
	if !isScript || !whole || len(words) == 0 {
		return nil
	}
	name := words[0]
	_, err = os.Stat(name)
	if err == nil && filepath.Base(name) == "env" {
		name = programOfEnv(words[1:])
		if name != "" && os.Getenv("PATH") != "" {
			_, err = exec.LookPath(name)
		}
	}
	missing := errors.Is(err, fs.ErrNotExist) || errors.Is(err, exec.ErrNotFound)
	crlf := strings.HasSuffix(line, "\r")
	switch {
	case crlf && (missing || slices.Contains(shells, filepath.Base(words[0]))): // some other programs accept them
		return fmt.Errorf("%s cannot start, because it has CRLF line ends: convert them to LF", path)
	case missing:
		return fmt.Errorf("%s cannot start, because its interpreter %q was not found", path, name)
	}
	return nil
}

// programOfEnv returns the program that env runs if a #! line has these arguments, or "" if that is not certain.
func programOfEnv(args []string) string {
	switch {
	case len(args) > 1 && args[0] == "-S":
		args = []string{strings.TrimSuffix(args[1], "\r")}
	case runtime.GOOS == "linux": // which passes them as one
		args = []string{strings.Join(args, " ")}
	}
	if len(args) == 0 || strings.HasPrefix(args[0], "-") || strings.ContainsAny(args[0], `=$'"\`) {
		return ""
	}
	return args[0]
}
