// Package archive implements the commands of continuous backup.
package archive

import (
	"context"
	"os/signal"

	"weensydb/internal/cli/exit"
)

// Command is the group of the archive's commands.
type Command struct {
	Run     RunCommand     `cmd:"" set:"timeout=30s" help:"Follow a server, and store its log and regular backups."`
	Log     LogCommand     `cmd:"" help:"Show what can be restored, and when data was flushed or deleted."`
	Restore RestoreCommand `cmd:"" help:"Write the state at an earlier time or position as a backup."`
	Verify  VerifyCommand  `cmd:"" help:"Test that an archive can be restored."`
	Forget  ForgetCommand  `cmd:"" help:"Delete all that an archive holds of one database."`
}

// interruptible returns a context that ends at one of exit.Signals. A second signal ends the process.
func interruptible() (context.Context, func()) {
	ctx, stop := signal.NotifyContext(context.Background(), exit.Signals()...)
	context.AfterFunc(ctx, stop)
	return ctx, stop
}
