package lab

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/ports"
	"weensydb/internal/cli/session"
	"weensydb/internal/lab/misbehave"
	"weensydb/internal/lab/stepserver"
)

// stepServerAddr differs from the production server's address, so that neither gets the
// other's clients by accident.
const stepServerAddr = "127.0.0.1:6160"

func checkStep(step int) error {
	if step < 1 || step > stepserver.Steps {
		return exit.Misused("--step %d: the steps are 1 to %d", step, stepserver.Steps)
	}
	return nil
}

type labSessionCommand struct {
	Step int `env:"-" default:"1" placeholder:"N" help:"Step of the server, from 1 to 8."`
}

func (*labSessionCommand) Help() string {
	return `The command starts its own server on a free loopback port. In the output, \r\n ends a line of the protocol, and #1 is the ID of an item.

See docs/lab-server.md.`
}

func (c *labSessionCommand) Run(s *session.Session) error {
	if err := checkStep(c.Step); err != nil {
		return err
	}
	if err := stepserver.Session(c.Step, s.Stdout); err != nil {
		return exit.Refused("%w", err)
	}
	return nil
}

type labServerCommand struct {
	Step   int    `env:"-" required:"" placeholder:"N" help:"Step to run, from 1 to 8."`
	Listen string `env:"-" default:"127.0.0.1:6160" placeholder:"ADDR" help:"Loopback address to listen on."`
}

func (*labServerCommand) Help() string {
	var help strings.Builder
	help.WriteString("The server keeps its items in memory, and speaks the dialect's get, set, cas, delete and, from step 6, exch. Steps 1 to 7 each have a bug that the next step fixes. Blocked connections are reported on standard error.\n\n")
	for step := 1; step <= stepserver.Steps; step++ {
		fmt.Fprintf(&help, "  %d  %s\n", step, stepserver.Summary(step))
	}
	return help.String() + "\nSee docs/lab-server.md."
}

func (c *labServerCommand) Run(s *session.Session) error {
	if err := checkStep(c.Step); err != nil {
		return err
	}
	if _, err := stepserver.ParseLoopback(c.Listen); err != nil {
		return exit.Misused("--listen: %w", err)
	}
	ctx, stop := exit.NotifyStop()
	defer stop()
	server, err := stepserver.Start(c.Step, c.Listen)
	if ports.IsInUse(err) {
		return exit.Refused("%s is in use: stop the server there, or choose another address with --listen", c.Listen)
	} else if err != nil {
		return exit.Refused("%w", err)
	}
	defer server.Close()
	fmt.Fprintf(s.Stderr, "step %d (%s) is listening on %s; press Ctrl-C to stop\n", c.Step, stepserver.Summary(c.Step), server.Addr())
	reportWaits(ctx, s.Stderr, server)
	return nil
}

// reportWaits prints each wait once, when it appears in a second consecutive sample.
func reportWaits(ctx context.Context, out io.Writer, server *stepserver.Server) {
	var samples map[stepserver.Wait]int
	for chans.Sleep(ctx, 250*time.Millisecond) {
		previous := samples
		samples = map[stepserver.Wait]int{}
		for _, wait := range server.Waits() {
			if samples[wait] = previous[wait] + 1; samples[wait] == 2 {
				fmt.Fprintln(out, wait.Chain)
			}
		}
	}
}

type labMisbehaveCommand struct {
	Kind        string        `arg:"" name:"KIND" enum:"silent,racing-sets,half-set-other,half-set,never-reads,exch-same,exch-cross,flood" help:"The bad client."`
	Step        *int          `env:"-" xor:"target" placeholder:"N" help:"Start a server of this step for the run, instead of connecting to --addr."`
	Addr        *string       `env:"-" xor:"target" placeholder:"ADDR" help:"Loopback address of a running server's dialect listener. Default: 127.0.0.1:6160, as for 'lab server'."`
	Timeout     time.Duration `env:"-" default:"2s" placeholder:"DURATION" help:"How long a running server may take to reply before it counts as blocked."`
	Connections int           `env:"-" default:"100" placeholder:"N" help:"Number of connections that flood opens."`
}

func (*labMisbehaveCommand) Help() string {
	var help strings.Builder
	help.WriteString("The clients use their own keys and delete them at the end. The exit code is 0 whatever the healthy client saw. KIND is one of:\n\n")
	for _, client := range misbehave.Clients {
		fmt.Fprintf(&help, "  %-15s %s\n", client.Name, client.Summary)
	}
	return help.String() + "\nSee docs/lab-server.md."
}

func (c *labMisbehaveCommand) Run(s *session.Session) error {
	client := misbehave.Clients[slices.IndexFunc(misbehave.Clients, func(k misbehave.Client) bool { return k.Name == c.Kind })]
	config := misbehave.Config{Addr: stepServerAddr, Timeout: c.Timeout, Flood: c.Connections}
	if c.Addr != nil {
		config.Addr = *c.Addr
	}
	if err := config.Validate(); err != nil {
		return exit.Misused("%w", err)
	}
	ctx, stop := exit.NotifyStop()
	defer stop()
	var result misbehave.Result
	var err error
	if c.Step != nil {
		if err := checkStep(*c.Step); err != nil {
			return err
		}
		config.Addr = misbehave.StepName(*c.Step)
		result, err = misbehave.RunOwn(ctx, client, *c.Step, c.Connections)
	} else {
		result, err = misbehave.Run(ctx, client, config)
	}
	switch {
	case err != nil && ctx.Err() != nil:
		return exit.Refused("interrupted")
	case errors.Is(err, misbehave.ErrNoServer):
		return exit.Unreachable("no server at %s: start one with 'weensydb lab server --step N', or pass --step", config.Addr)
	case err != nil:
		return exit.Refused("%s: %w", config.Addr, err)
	}
	report := fmt.Sprintf("bad client: %s\nhealthy client: %s", client.Summary, strings.Join(result.Details, "\n  "))
	if !result.Cleaned && c.Step == nil {
		report += "\nkeys that contain -misbehave- could not be deleted"
	}
	return s.Say(fmt.Sprintf("%s\nresult: %s", report, result.Outcome), nil)
}

type labStepsCommand struct{}

func (*labStepsCommand) Help() string {
	return `Each cell is one run of 'lab misbehave' against a new server on a free loopback port. The last row is the production server, in memory and with the connection limit of step 8.

See docs/lab-server.md.`
}

const stepsLegend = `
blocked   the healthy client got no reply until the bad client disconnected
deadlock  it got no reply even after that
lost      it did not find keys whose sets were acknowledged
no limit  the server accepted every connection of the flood
no exch   the command is added in step 6`

func (*labStepsCommand) Run(s *session.Session) error {
	var steps []int
	for step := 1; step <= misbehave.Production; step++ {
		steps = append(steps, step)
	}
	results, err := misbehave.Measure(context.Background(), steps)
	if err != nil {
		return exit.Refused("%w", err)
	}
	var text strings.Builder
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "server")
	for _, client := range misbehave.Clients {
		fmt.Fprintf(table, "\t%s", client.Name)
	}
	for row, step := range steps {
		fmt.Fprintf(table, "\n%s", misbehave.StepName(step))
		for _, result := range results[row] {
			fmt.Fprintf(table, "\t%s", result.Outcome)
		}
	}
	fmt.Fprintln(table)
	table.Flush()
	return s.Say(text.String()+stepsLegend, nil)
}
