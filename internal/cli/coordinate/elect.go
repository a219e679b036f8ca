package coordinate

import (
	"cmp"
	"context"
	"errors"
	"time"

	"weensydb"
	"weensydb/internal/cli/child"
	"weensydb/internal/cli/session"
)

// ElectCommand runs a command while this process is the elected leader.
type ElectCommand struct {
	session.Target
	Name  string        `arg:"" name:"NAME" help:"The election: the name of a lock, and of the key that holds the leader's value."`
	TTL   time.Duration `placeholder:"D" default:"15s" help:"Lease: how long leadership lasts if this process dies."`
	Value string        `placeholder:"TEXT" help:"The value to publish as leader. Default: HOSTNAME:PID."`
	labeled
}

// Help returns the detailed help text.
func (*ElectCommand) Help() string {
	return `Among all candidates with the same NAME, only the leader runs the command after '--'. If the leader dies, another candidate takes over.

  weensydb elect scheduler --value "$(hostname):8080" -- ./scheduler

If the lease cannot be renewed, the command is terminated, killed before the lease expires, and restarted on re-election. If the command exits by itself, elect exits with its status. WEENSYDB_FENCE holds the epoch, a fencing token; see 'weensydb lock --help'. 'weensydb get NAME' prints the value of the most recent leader.`
}

// Run executes the command.
func (c *ElectCommand) Run(s *session.Session) error {
	if err := cmp.Or(child.Need(s, "elect "+c.Name), session.Above0("--ttl", c.TTL)); err != nil {
		return err
	}
	db, err := s.OpenClient(&c.Target, "elect")
	if err != nil {
		return err
	}
	defer db.Close()
	ctx, stop := child.Supervise(s)
	defer stop()
	election := db.Election(c.Name)
	election.TTL, election.Holder = c.TTL, c.label()
	for {
		grant, err := election.Campaign(ctx, []byte(cmp.Or(c.Value, processName())))
		switch {
		case err != nil && ctx.Err() == nil && isAway(err):
			s.Report(err)
			continue // it will come back, some day
		case err != nil:
			return child.Explain(err)
		}
		err = child.RunHeld(s, grant)
		resigned := unlock(ctx, s, c.Target, grant, election.Resign)
		if !errors.Is(err, weensydb.ErrLost) || ctx.Err() != nil {
			return errors.Join(err, resigned)
		}
		s.Report(err)
	}
}

// isAway reports whether the server has not answered in time.
func isAway(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, weensydb.ErrUnknownOutcome)
}
