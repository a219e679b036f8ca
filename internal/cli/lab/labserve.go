package lab

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
	"weensydb/internal/lab/live"
)

// defaultPagePort is fixed, so that a saved or shared link keeps working.
const defaultPagePort = 11280

type labServeCommand struct {
	Port *uint16 `env:"-" placeholder:"PORT" help:"TCP port on 127.0.0.1; 0 chooses a free one. Default: 11280, or a free one if that is taken."`
}

func (*labServeCommand) Help() string {
	return `Prints the address of the course: five chapters of lessons, and a glossary. The browser keeps your progress.

Under "All scenarios" you choose a scenario, step through its run, and click a node, a message or a link to inject a fault. The address of the page reproduces the run.

Listens on loopback only, writes no files, and runs until it is interrupted.`
}

func (c *labServeCommand) Run(s *session.Session) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	l, err := live.Listen(c.Port, defaultPagePort)
	if err != nil {
		return exit.Refused("%w; choose another port with --port", err)
	}
	defer l.Close()
	if err := s.Say(fmt.Sprintf("Open http://%s/ in a browser. Press Ctrl-C to stop.", l.Addr()), nil); err != nil {
		return err
	}
	return live.Serve(ctx, l)
}
