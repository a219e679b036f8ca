package lab

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"weensydb/internal/base/textio"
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
	return `Prints the address of the course: six chapters of lessons, and a glossary. Step through a lesson with the arrow keys or a presentation clicker. Click a node to crash or restart it, or a message to lose it. The browser keeps your progress.

Under "All scenarios" you choose a scenario, step through its run, and click a node, a message or a link to inject a fault. The address of the page reproduces the run.

Listens on loopback only, writes no files, and runs until it is interrupted.`
}

func (c *labServeCommand) Run(s *session.Session) error {
	ctx, stop := exit.NotifyStop()
	defer stop()
	l, err := live.Listen(c.Port, defaultPagePort)
	if err != nil {
		return exit.Refused("%w; choose another port with --port", err)
	}
	defer l.Close()
	if err := s.Say(fmt.Sprintf("Open http://%s/ in a browser. Press Ctrl-C to stop.", l.Addr()), nil); err != nil {
		return err
	}
	return live.Serve(ctx, l, runSelf)
}

// runSelf runs the command of a lesson in a process of its own.
func runSelf(ctx context.Context, args []string) ([]byte, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.WaitDelay = time.Second // its children may keep the pipe open
	return cmd.Output()
}

type labExportCommand struct {
	Dir string `arg:"" name:"DIR" help:"Directory for the site: new, empty, or that of an earlier export."`
}

func (*labExportCommand) Help() string {
	return `Runs every lesson, and writes the course with these runs. Open DIR/index.html in a browser, or copy DIR to any web server.

The pictures, traces, source code, scheduler and glossary all work there. "Inject your own faults" and "All scenarios" need 'weensydb lab serve'.`
}

func (c *labExportCommand) Run(s *session.Session) error {
	if c.Dir == "" {
		return exit.Misused("DIR is empty")
	}
	if err := live.Export(context.Background(), c.Dir, runSelf); err != nil {
		return exit.Refused("%w", err)
	}
	return s.Say(fmt.Sprintf("Open %s in a browser, or copy the directory to a web server.\n"+
		"Injecting your own faults needs 'weensydb lab serve'.", textio.Line(filepath.Join(c.Dir, "index.html"))), nil)
}
