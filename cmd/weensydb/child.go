package main

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"time"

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

// runChild runs the other command until it ends. When life does, it is terminated, and
// killed if it does not care. Signals reach it: those that a terminal sends it gets from
// there, together with us. Without a terminal it is a group of processes of its own, so that
// all that a shell has started ends with it. At a terminal it has to stay in ours, which may read
// there: then its descendants are looked for.
//
// The error is a failure with the exit status of the command, as shells know it.
func (s *session) runChild(life context.Context, stdin io.Reader, env ...string) error {
	child := exec.Command(s.child[0], s.child[1:]...)
	child.Stdin, child.Stdout, child.Stderr = stdin, s.stdout, s.stderr
	child.Env = append(os.Environ(), env...)
	grouped := !isTerminal(s.stdin)
	if grouped {
		ownGroup(child)
	}
	child.WaitDelay = killAfter // for its pipes

	signals := make(chan os.Signal, 8)
	signal.Notify(signals, endSignals...)
	defer signal.Stop(signals)
	err := life.Err() // which is for the caller to say
	if err == nil {
		err = child.Start()
	}
	if err != nil {
		return misused("%w", err)
	}
	ended := make(chan struct{})
	go func() {
		err = child.Wait()
		close(ended)
	}()
	go forward(signals, child.Process, grouped, ended)
	select {
	case <-ended:
	case <-life.Done():
		endChild(child.Process, grouped, ended)
	}
	if child.ProcessState.Success() {
		return nil // what err may still say is of pipes
	}
	if child.ProcessState.Exited() {
		return &failure{code: child.ProcessState.ExitCode()}
	}
	return &failure{signalStatus(child.ProcessState), err}
}

// endChild terminates the command. When that has ended, or after killAfter, it kills all that is left.
func endChild(child *os.Process, grouped bool, ended <-chan struct{}) {
	family := descendants(child) // while it is there to tell
	terminate(child, grouped)
	select {
	case <-ended:
	case <-time.After(killAfter):
		family = append(family, child)
	}
	for _, p := range append(family, descendants(family...)...) {
		p.Kill()
	}
	if grouped {
		killGroup(child)
	}
	<-ended
}

// forward passes signals on until the command has ended.
func forward(signals <-chan os.Signal, to *os.Process, grouped bool, ended <-chan struct{}) {
	for {
		select {
		case sig := <-signals:
			if grouped || sig != os.Interrupt {
				send(to, sig, grouped)
			}
		case <-ended:
			return
		}
	}
}
