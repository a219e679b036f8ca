package archive

import (
	"fmt"
	"time"

	"weensydb/internal/archive"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
)

// ForgetCommand deletes one database from an archive.
type ForgetCommand struct {
	Location
	ID    string `arg:"" name:"ID" help:"The identity of the database, as 'archive log' shows it."`
	Force bool   `env:"-" help:"Delete it even if it is the most recent database, or may still be archived."`
}

// Help returns the detailed help text.
func (*ForgetCommand) Help() string {
	return `A restored database has a new identity, and retention deletes only from the current one. This command deletes an earlier one, of which nothing can be restored afterwards. It refuses while the archive has an object named HOLD.`
}

// activeWithin is the age of the newest segment below which an archiver may still be running.
const activeWithin = 10 * time.Minute

// Run executes the command.
func (c *ForgetCommand) Run(s *session.Session) error {
	ctx, stop := interruptible()
	defer stop()
	if c.ID == "" {
		return exit.Misused("give the identity of a database, as 'archive log' shows it")
	}
	selected, err := c.databases(ctx, c.ID, nil)
	if err != nil {
		return err
	}
	all, err := c.databases(ctx, "", nil)
	if err != nil {
		return err
	}
	var own, newestOther int64
	var bases int64
	for _, d := range all {
		survey, err := d.Survey(ctx, nil)
		if err != nil {
			return err
		}
		for _, period := range survey.Periods {
			complete := period.Last.Complete.Time
			if d.Identity == c.ID {
				own = max(own, complete)
				bases += int64(len(period.Bases))
			} else if len(period.Bases) > 0 {
				newestOther = max(newestOther, complete)
			}
		}
	}
	content := fmt.Sprintf("database %s, with %s and the log until %s", c.ID, textio.Plural(bases, "base", "bases"), archive.TimeText(own))
	switch {
	case c.Force:
	case own >= newestOther:
		return exit.Refused("%s, is the most recent in the archive; --force deletes it", content)
	case time.Since(time.UnixMilli(own)) < activeWithin:
		return exit.Refused("%s, may still be archived; --force deletes it", content)
	}
	if err := selected[0].CheckHold(ctx); err != nil {
		return err
	}
	fmt.Fprintf(s.Stderr, "Deleting %s.\n", content)
	if err := selected[0].Forget(ctx); err != nil {
		return err
	}
	return s.Say("deleted database "+c.ID, nil)
}
