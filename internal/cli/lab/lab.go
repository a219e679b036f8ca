// Package lab implements the lab command, a front end to the protocol laboratory.
package lab

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/alecthomas/kong"

	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/files"
	"weensydb/internal/cli/listing"
	"weensydb/internal/cli/session"
	"weensydb/internal/lab"
	"weensydb/internal/lab/faultmodel"
	"weensydb/internal/lab/readable"
	"weensydb/internal/lab/traffic"
	"weensydb/sim"
	"weensydb/trace"
)

// Command groups the subcommands of lab.
type Command struct {
	List    labListCommand    `cmd:"" default:"1" group:"The course and its scenarios:" help:"List the scenarios."`
	Explain labExplainCommand `cmd:"" group:"The course and its scenarios:" help:"Define a term such as 2PC, or describe a topic or a scenario."`
	Run     labRunCommand     `cmd:"" group:"The course and its scenarios:" help:"Run a scenario once and show its trace."`
	Check   labCheckCommand   `cmd:"" group:"The course and its scenarios:" help:"Run a scenario many times with random fault injection."`
	Explore labExploreCommand `cmd:"" group:"The course and its scenarios:" help:"Explore every interleaving of a scenario (model checking)."`
	Serve   labServeCommand   `cmd:"" group:"The course and its scenarios:" help:"Serve the course, and a page in which you inject faults by clicking."`
	Export  labExportCommand  `cmd:"" group:"The course and its scenarios:" help:"Write the course as a static site, with recorded runs."`

	Exercise labExerciseCommand `cmd:"" group:"Exercises:" help:"Write the skeleton of a protocol for you to complete."`
	Grade    labGradeCommand    `cmd:"" group:"Exercises:" help:"Check your solution of an exercise with fault injection."`

	Session   labSessionCommand   `cmd:"" group:"A server in eight steps:" help:"Show the bytes of a client's get, set and delete, and of the replies."`
	Server    labServerCommand    `cmd:"" group:"A server in eight steps:" help:"Run one step of a small server whose bugs are fixed one at a time."`
	Misbehave labMisbehaveCommand `cmd:"" group:"A server in eight steps:" help:"Run a bad client beside a healthy one, and report what the healthy one saw."`
	Steps     labStepsCommand     `cmd:"" group:"A server in eight steps:" help:"Run every bad client against every step of the server, and print the results."`

	IPC     labIPCCommand     `cmd:"" name:"ipc" group:"Sockets and processes:" help:"Measure a round trip by each kind of interprocess communication."`
	Fork    labForkCommand    `cmd:"" group:"Sockets and processes:" help:"Fork a process, and show which memory the child shares with its parent."`
	Sockets labSocketsCommand `cmd:"" group:"Sockets and processes:" help:"Make the socket system calls one at a time, and show what each does."`
	Subnet  labSubnetCommand  `cmd:"" group:"Sockets and processes:" help:"Show the subnet, class and range of an IPv4 address."`
}

// Help returns the detailed help text.
func (*Command) Help() string {
	return `Each scenario runs a protocol in a deterministic simulation and declares its expected result: green (all invariants hold), blocked (a liveness violation) or red (a safety violation).

  weensydb lab
  weensydb lab serve
  weensydb lab explain two-phase-commit/coordinator-dead
  weensydb lab run two-phase-commit/coordinator-dead --format html

The commands server, misbehave and steps run a small real server and the clients that break it.

See docs/laboratory.md for a tutorial.`
}

type labListCommand struct{ listing.Format }

// listedScenario is an entry of lab list --json.
type listedScenario struct {
	Name     string `json:"name"`
	Protocol string `json:"protocol"`
	Outcome  string `json:"outcome"`
	Summary  string `json:"summary"`
}

func (l listedScenario) String() string { return l.Name }

func (c *labListCommand) listJSON(out io.Writer) error {
	list := c.Array(out)
	for _, p := range lab.Protocols() {
		for i := range p.Scenarios {
			one := &p.Scenarios[i]
			if err := list.Add(listedScenario{one.Name, p.Title, fmt.Sprint(one.Outcome()), one.Line}); err != nil {
				return err
			}
		}
	}
	return list.End(nil)
}

func (c *labListCommand) Run(s *session.Session) error {
	if c.JSON {
		return c.listJSON(s.Stdout)
	}
	width := 0
	for _, name := range lab.Names() {
		width = max(width, len(name))
	}
	var list strings.Builder
	for _, p := range lab.Protocols() {
		fmt.Fprintf(&list, "%s\n", p.Title)
		for i := range p.Scenarios {
			one := &p.Scenarios[i]
			fmt.Fprintf(&list, "  %-*s  %-7s  %s\n", width, one.Name, one.Outcome(), one.Line)
		}
	}
	_, err := io.WriteString(s.Stdout, list.String())
	return err
}

// scenarioName is the argument that all other commands of the laboratory take.
type scenarioName struct {
	Name string `arg:"" name:"NAME" words:"SCENARIOS" help:"Scenario name, such as ricart-agrawala/dead-peer."`
}

func (n scenarioName) find() (*lab.Scenario, error) {
	one, err := lab.Find(n.Name)
	if err != nil {
		err = exit.Misused("%w", err)
	}
	return one, err
}

type labRunCommand struct {
	scenarioName
	Seed  uint64  `env:"-" default:"1" placeholder:"N" help:"Random seed; the same seed reproduces the same run."`
	Fault *string `env:"-" placeholder:"SCRIPT" help:"Faults to inject instead of the scenario's own: 'crash 2 at 5ms; lose 1->3 REPLY 1', or @FILE. An empty script injects none."`
	All   bool    `env:"-" help:"Also show heartbeats and idle retries, which text and html hide. Other formats never hide them."`
	traceFile
	goroutineFlags
}

func (*labRunCommand) Help() string {
	return `The scenario, the seed and the faults determine the run. A fault script can contain:

  lose 1->2 REQUEST 1            drop the first REQUEST from 1 to 2
  delay 1->2 REQUEST 1 by 5ms    deliver it 5ms late
  repeat 1->2 REQUEST 1 by 5ms   deliver a duplicate 5ms later
  crash 2 at 12ms for 20ms       crash node 2; without 'for' it never restarts
  crash 2 after send REPLY 1     or after its send 3, step 3, persist 3, notify 3
  crash 2 after row 14           after row 14 of the trace; also pause, cut
  pause 2 at 12ms for 20ms       pause node 2 without its knowledge
  cut 1,2<->3 at 12ms for 20ms   partition the network between these nodes
  clog 1->* at 12ms for 20ms     hold messages from 1 until the interval ends
  drift 2 by -10%                slow the clock of node 2
  lie 2 at 0s for 20ms           make fsync on node 2 a no-op; its messages stay honest

Messages are counted by kind, for each sender and receiver. A node takes one step for each start, message, timer and command; 'event' is an older name for 'step'. A fault that had no effect, or is outside the topic's failure model, is reported on standard error.

With --goroutines, a scenario about threads runs on real goroutines, which yield at random. It is repeated until an invariant is violated, and prints what it measured. It exits with code 1 if the result is not the declared one.`
}

func (c *labRunCommand) Run(s *session.Session, parsed *kong.Context) error {
	one, err := c.find()
	if err != nil {
		return err
	}
	if err := c.checkFlags(parsed); err != nil {
		return err
	}
	if c.Goroutines {
		return c.runGoroutines(s, one)
	}
	faults, err := c.faults(one)
	if err != nil {
		return exit.Misused("--fault: %w", err)
	}
	run, err := one.Play(context.Background(), c.Seed, faults, math.MaxInt)
	if err != nil {
		return err
	}
	err = c.show(s, one, run.Trace, run.Verdict, c.All)
	if c.Fault != nil { // after the trace, which would scroll the warnings away
		warn(s.Stderr, one, run)
	}
	return err
}

// warn reports the faults that had no effect, and those that are outside the failure model.
func warn(stderr io.Writer, one *lab.Scenario, run *lab.Run) {
	for _, idle := range run.IdleFaults() {
		fmt.Fprintf(stderr, "weensydb: '%s' had no effect: %s\n", textio.Line(idle.Fault.String()), textio.Line(idle.Reason))
	}
	model := faultmodel.Of(one)
	for _, f := range run.World.Script() {
		if err := model.Check(f); err != nil {
			fmt.Fprintf(stderr, "weensydb: '%s' is %v\n", textio.Line(f.String()), err)
		}
	}
}

// traceFile is where and how a trace is written.
type traceFile struct {
	Format string `env:"-" placeholder:"FORMAT" enum:",text,html,shiviz,perfetto,mermaid,ndjson,pcap" default:"" help:"One of text, html, shiviz, perfetto, mermaid, ndjson, or pcap for network scenarios. Default: chosen by the extension of --out, otherwise text."`
	Out    string `env:"-" placeholder:"FILE" help:"Output file; '-' is standard output. Default: standard output, or a file in the current directory for html, and for pcap on a terminal."`
}

// show writes a trace, and what the run has come to, unless a program reads it. all includes
// the idle events.
func (f traceFile) show(s *session.Session, one *lab.Scenario, run trace.Trace, verdict lab.Verdict, all bool) error {
	format, name := lab.FormatOf(f.Format, f.Out), f.Out
	binaryOnTerminal := format.Name == "pcap" && session.IsTerminal(s.Stdout)
	if name == "" && (format.Name == "html" || binaryOnTerminal) {
		name = strings.ReplaceAll(one.Name, "/", "-") + format.Extension
	}
	if name == files.Standard && binaryOnTerminal {
		return exit.Misused("standard output is a terminal: give --out a file name")
	}
	shown := run
	switch format.Name {
	case "html":
		shown = one.Page(run, verdict)
	case "text":
		shown = readable.Trace(one.Protocol.Name, run)
	case "mermaid":
		shown = readable.Relabel(one.Protocol.Name, run)
	}
	if all {
		for i := range shown.Events {
			shown.Events[i].Idle = false
		}
	}
	write := func(w io.Writer) error {
		err := format.Write(w, shown)
		if errors.Is(err, lab.ErrNoFrames) {
			return exit.Misused("%s: %w; pcap is for runs that carry packets, such as network/set-and-get", one.Name, err)
		}
		return err
	}
	if name == "" || name == files.Standard {
		if err := write(s.Stdout); err != nil || format.Name != "text" {
			return err
		}
		return s.Say("\n"+threadSummary(one, run)+traffic.Summary(run)+verdict.String(), nil)
	}
	file, err := files.CreateFile(name, true)
	if err != nil {
		return err
	}
	if err := file.Finish(write(file)); err != nil {
		return err
	}
	return s.Say(fmt.Sprintf("%v\nwrote %s for %s", verdict, name, format.For), nil)
}

// maxScript is how long a script can be, in bytes.
const maxScript = 1 << 20

// faults are those of the command line, or of the scenario.
func (c *labRunCommand) faults(one *lab.Scenario) (sim.Script, error) {
	text := one.Faults
	if c.Fault != nil {
		text = *c.Fault
	}
	if name, isFile := strings.CutPrefix(text, "@"); isFile {
		var err error
		if text, err = textio.ReadFile(name, maxScript); err != nil {
			return nil, err
		}
	}
	script, err := one.World.Parse(text)
	return readable.WireScript(one.Protocol.Name, script), err
}

// showCommand returns the command line that shows a run again.
func showCommand(one *lab.Scenario, f *sim.Failure) string {
	script := strings.ReplaceAll(strings.TrimSpace(f.Script.String()), "\n", "; ")
	return fmt.Sprintf("weensydb lab run %s --seed %d --fault '%s'", one.Name, f.Seed, script)
}
