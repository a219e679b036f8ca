// Package setup implements the setup command. 'setup generate' turns a description into one bundle of files for
// each machine, 'setup install' installs a bundle on a machine with the Debian package, and 'setup check' compares
// the description with what runs.
package setup

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"weensydb/internal/base/sys/disk"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
)

// Command groups the subcommands of setup.
type Command struct {
	Generate generateCommand `cmd:"" group:"Commands:" help:"Make a bundle for each machine of a description."`
	Install  installCommand  `cmd:"" group:"Commands:" help:"Install a bundle on this machine, and start its services."`
	Check    checkCommand    `cmd:"" group:"Commands:" help:"Compare a description with the running cluster."`
}

// Help returns the detailed help text.
func (*Command) Help() string {
	return `Sets up a cluster with TLS, users, quotas, backups and monitoring on machines that have the Debian ` +
		`package. Describe it in the file cluster.toml:

  shards = [["db1", "db2", "db3"]]
  memory = "4G"
  admin = "ops"
  [apps]
  shop = {prefix = "shop:", quota = "1G", machines = ["app"]}

Then run, on ops:

  weensydb setup generate .
  for m in $(ls bundles); do ssh $m weensydb setup install - <bundles/$m || break; done
  . /etc/profile.d/weensydb.sh
  weensydb cluster create
  weensydb setup check .

After a change of the description, repeat the first two lines and the last. See docs/production.md and docs/setup.md.`
}

// A report is what a successful run tells the operator.
type report struct {
	lines    []string
	warnings []string
}

func (r *report) say(format string, args ...any) {
	r.lines = append(r.lines, fmt.Sprintf(format, args...))
}

func (r *report) warn(format string, args ...any) {
	r.warnings = append(r.warnings, fmt.Sprintf(format, args...))
}

func (r *report) print(s *session.Session) error {
	for _, line := range r.lines {
		if err := s.Say(textio.Line(line), nil); err != nil {
			return err
		}
	}
	for _, warning := range r.warnings {
		fmt.Fprintln(s.Stderr, "weensydb: warning:", textio.Line(warning))
	}
	return nil
}

// holdSignals keeps Ctrl-C and a lost terminal from ending the process between two changes.
func holdSignals() (release func()) {
	held := make(chan os.Signal, 1)
	signal.Notify(held, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	return func() { signal.Stop(held) }
}

// lockDir keeps a second run out of a directory, where the system and the file system allow that.
func lockDir(path string) (unlock func(), err error) {
	dir, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	if err := disk.LockDir(dir, true); errors.Is(err, syscall.EWOULDBLOCK) {
		dir.Close()
		return nil, exit.Refused("another 'weensydb setup' is using %s", path)
	}
	return func() {
		disk.UnlockDir(dir)
		dir.Close()
	}, nil
}
