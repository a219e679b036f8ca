package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"weensydb/internal/supervise"

	"github.com/alecthomas/kong"
)

// Some commands run another one, which stands after "--": while they hold a lock, or for
// a message.

// runners are the names of these commands.
var runners = []string{"lock", "elect", "take", "peer"}

// runs is how the usage of these commands ends.
const runs = " -- COMMAND ARG..."

// printHelp is kong's, and tells of the command after "--", of which kong does not know.
func printHelp(options kong.HelpOptions, ctx *kong.Context) error {
	out, text := ctx.Stdout, new(strings.Builder)
	ctx.Stdout = text
	err := kong.DefaultHelpPrinter(options, ctx)
	ctx.Stdout = out
	help := text.String()
	if command := ctx.Selected(); command != nil && slices.Contains(runners, command.Name) {
		usage, rest, _ := strings.Cut(help, "\n")
		help = usage + runs + "\n" + rest
	}
	_, writeErr := io.WriteString(out, help)
	return errors.Join(err, writeErr)
}

// cutChild takes the other command off the command line.
func cutChild(args []string) (own, child []string) {
	first := slices.IndexFunc(args, func(arg string) bool { return !isFlag(arg) })
	end := slices.Index(args, "--")
	if first < 0 || end < first || !slices.Contains(runners, args[first]) {
		return args, nil
	}
	return args[:end], args[end+1:]
}

// needChild says how to name the other command, if there is none.
func (s *session) needChild(usage string) error {
	if len(s.child) == 0 {
		return misused("there is no command to run: weensydb %s%s", usage, runs)
	}
	return nil
}

// killAfter is how long a command that is to end may take for it.
const killAfter = 5 * time.Second

// supervise starts handling signals for runChild. The context ends when a signal asks
// this process to exit.
func (s *session) supervise() (ctx context.Context, stop func()) {
	s.supervisor = supervise.New(killAfter)
	return s.supervisor.Context(), s.supervisor.Close
}

// runChild runs the other command until its process group is empty, and terminates it if
// the lease ends first. The error is a failure with the command's exit status.
func (s *session) runChild(lease context.Context, stdin io.Reader, env ...string) error {
	child := exec.Command(s.child[0], s.child[1:]...)
	child.Stdin, child.Stdout, child.Stderr = stdin, s.stdout, s.stderr
	child.Env = append(os.Environ(), env...)
	status, err := s.supervisor.Run(lease, child)
	s.childStatus = status
	switch {
	case errors.Is(err, context.Canceled):
		return explain(err)
	case err != nil:
		return misused("%w", err)
	case status.Code == exitOK:
		return nil
	case status.Signal == nil, status.Signal == os.Interrupt, status.Signal == syscall.SIGPIPE: // shells print nothing either
		return &failure{code: status.Code}
	}
	return &failure{status.Code, fmt.Errorf("signal: %v", status.Signal)}
}
