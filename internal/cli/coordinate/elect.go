package coordinate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"weensydb"
	"weensydb/internal/cli/child"
	"weensydb/internal/cli/session"
)

// ElectCommand runs a command while this process is the elected leader.
type ElectCommand struct {
	session.Target
	Name  string        `arg:"" name:"NAME" help:"The election: a lock, and the key that holds the leader's value."`
	TTL   time.Duration `placeholder:"D" default:"15s" help:"How long it stays the leader if this program dies."`
	Value string        `placeholder:"TEXT" help:"What the key says of this candidate. Without it, host and process."`
}

// Help returns the detailed help text.
func (*ElectCommand) Help() string {
	return `Of all that run this with the same NAME, one runs what follows '--'; when it dies, another does.

  weensydb elect scheduler --value "$(hostname):8080" -- ./scheduler

If the leader is one no more, because the server was away for longer than the TTL, its command is terminated, killed after 5s, and runs again when it is elected again. When the command ends by itself, so does this, with its exit status. WEENSYDB_FENCE in its environment is the epoch: see 'weensydb lock --help'. 'weensydb get NAME' tells who was elected last.`
}

// Run executes the command.
func (c *ElectCommand) Run(s *session.Session) error {
	if err := cmp.Or(child.Need(s, "elect "+c.Name), session.Above0("--ttl", c.TTL)); err != nil {
		return err
	}
	db, err := open(s, c.Target, "elect")
	if err != nil {
		return err
	}
	defer db.Close()
	ctx, stop := child.Supervise(s)
	defer stop()
	election := db.Election(c.Name)
	election.TTL = c.TTL
	for {
		grant, err := election.Campaign(ctx, []byte(c.value()))
		switch {
		case err != nil && ctx.Err() == nil && isAway(err):
			s.Report(err)
			continue // it will come back, some day
		case err != nil:
			return child.Explain(err)
		}
		err = child.RunHeld(s, grant)
		resigned := election.Resign(ctx)
		if !errors.Is(err, weensydb.ErrLost) || ctx.Err() != nil {
			return errors.Join(err, child.Explain(resigned))
		}
		s.Report(err)
	}
}

// isAway reports whether the server has not answered in time.
func isAway(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, weensydb.ErrUnknownOutcome)
}

func (c *ElectCommand) value() string {
	if c.Value != "" {
		return c.Value
	}
	host, err := os.Hostname()
	if err != nil {
		host = "somewhere"
	}
	return fmt.Sprintf("%s:%d", host, os.Getpid())
}
