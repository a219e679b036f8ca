// Package memcached implements the memcached command: a server that is configured with
// memcached's command line, or with Debian's memcached.conf.
package memcached

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"weensydb/internal/base/version"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
)

// Name is the name of the command. Under this name, the program runs only this command.
const Name = "memcached"

// Command stands for the command in the program's help. Run parses its arguments, because
// kong does not follow getopt.
type Command struct{}

// IsProgramName reports whether a program started as argv0 should act as memcached.
func IsProgramName(argv0 string) bool {
	return strings.TrimSuffix(filepath.Base(argv0), ".exe") == Name
}

// versionLine has the form of memcached's, and the version that the server reports.
func versionLine() string { return "memcached " + version.Protocol() + "\n" }

// Run runs the command with the arguments that follow its name.
func Run(s *session.Session, args []string) error {
	set := parse(args)
	if set.print != nil {
		_, err := fmt.Fprint(s.Stdout, set.print())
		return exit.Ended(err)
	}
	opts := set.options(os.Getenv)
	if len(set.mistakes) > 0 {
		return opts.Reject(s, set.mistakes)
	}
	var parent *parent
	if set.daemon {
		if parent = daemonParent(); parent == nil {
			return opts.Fail(s, startDaemon(s))
		}
		if err := parent.chooseLog(set.logFile, set.verbosity > 0); err != nil {
			return opts.Fail(s, err)
		}
	}
	notice, err := switchUser(set.user)
	if err != nil {
		return opts.Fail(s, err)
	}
	if notice != "" {
		opts.Warnings = append(opts.Warnings, notice)
	}
	opts.Warnings = append(opts.Warnings, unreadable(set.files, set.quotaFile)...)
	opts.Warnings = append(opts.Warnings, set.unreadVariables(os.Environ())...)

	written := false
	opts.Listening = func(log *slog.Logger, flush func()) {
		if name := os.Getenv(portFileVariable); name != "" && len(set.listeners) > 0 {
			if err := replaceFile(name, set.portLines()); err != nil {
				log.Warn(portFileVariable+": cannot write the file", "err", err)
			}
		}
		if set.pidFile != "" {
			err := writePIDFile(set.pidFile)
			if written = err == nil; !written { // not fatal in memcached either
				log.Warn("-P: cannot write the pid file", "err", err)
			}
		}
		if parent != nil {
			flush()
			if err := parent.release(); err != nil {
				log.Warn("-d: cannot detach", "err", err)
			}
		}
	}
	err = opts.Run(s)
	if written {
		removePIDFile(set.pidFile)
	}
	return err
}
