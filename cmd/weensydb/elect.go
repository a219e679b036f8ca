package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"weensydb"
)

// electCommand runs another command whenever it is the leader.
type electCommand struct {
	target
	Name  string        `arg:"" name:"NAME" help:"The election: a lock, and the key that holds the leader's value."`
	TTL   time.Duration `placeholder:"D" default:"15s" help:"How long it stays the leader if this program dies."`
	Value string        `placeholder:"TEXT" help:"What the key says of this candidate. Without it, host and process."`
}

func (*electCommand) Help() string {
	return `Of all that run this with the same NAME, one runs what follows '--'; when it dies, another does.

  weensydb elect scheduler --value "$(hostname):8080" -- ./scheduler

If the leader is one no more, because the server was away for longer than the TTL, its command is terminated, killed after 5s, and runs again when it is elected again. When the command ends by itself, so does this, with its exit status. WEENSYDB_FENCE in its environment is the epoch: see 'weensydb lock --help'. 'weensydb get NAME' tells who was elected last.`
}

func (c *electCommand) Run(s *session) error {
	if err := cmp.Or(s.needChild("elect "+c.Name), above0("--ttl", c.TTL)); err != nil {
		return err
	}
	db, err := s.open(c.target, "elect")
	if err != nil {
		return err
	}
	defer db.Close()
	ctx, stop := s.supervise()
	defer stop()
	election := db.Election(c.Name)
	election.TTL = c.TTL
	for {
		grant, err := election.Campaign(ctx, []byte(c.value()))
		switch {
		case err != nil && ctx.Err() == nil && isAway(err):
			s.report(err)
			continue // it will come back, some day
		case err != nil:
			return explain(err)
		}
		err = s.runHeld(grant)
		resigned := election.Resign(ctx)
		if !errors.Is(err, weensydb.ErrLost) || ctx.Err() != nil {
			return errors.Join(err, explain(resigned))
		}
		s.report(err)
	}
}

// isAway reports whether the server has not answered in time.
func isAway(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, weensydb.ErrUnknownOutcome)
}

func (c *electCommand) value() string {
	if c.Value != "" {
		return c.Value
	}
	host, err := os.Hostname()
	if err != nil {
		host = "somewhere"
	}
	return fmt.Sprintf("%s:%d", host, os.Getpid())
}
