package lab

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"time"

	"weensydb/internal/base/quantity"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/listing"
	"weensydb/internal/cli/session"
	"weensydb/internal/clients/load"
	"weensydb/internal/lab/fork"
	"weensydb/internal/lab/ipc"
)

// echoVariable is the environment variable that makes lab ipc the echo process of another one.
const echoVariable = "WEENSYDB_IPC_ECHO"

const defaultIPCDuration, ipcTimeout = 300 * time.Millisecond, 20 * time.Second

type labIPCCommand struct {
	Methods  []string       `arg:"" optional:"" name:"METHOD" words:"call,shm,pipe,file,unix,udp,tcp,rpc" help:"Methods to measure. Default: all."`
	Size     string         `env:"-" default:"64" placeholder:"SIZE" help:"Size of a request and of its reply in bytes, up to 1Mi."`
	Duration *time.Duration `env:"-" xor:"length" placeholder:"DURATION" help:"How long to measure each method, up to 1m. Default: 300ms."`
	Count    *int           `env:"-" xor:"length" placeholder:"N" help:"Number of round trips for each method, instead of a duration."`
	listing.Format
}

func (*labIPCCommand) Help() string {
	var help strings.Builder
	help.WriteString("For each method but the first, the command starts an echo process, sends it one message at a time, and verifies each reply. The ratio compares a median with the fastest one. METHOD is one of:\n\n")
	for _, m := range ipc.Methods {
		fmt.Fprintf(&help, "  %-5s %s\n", m.Name, m.Summary)
	}
	return help.String() + `
Polling keeps two CPUs busy. The methods that sleep also measure how a process is woken, so their order varies with the machine and its load. Round trips that are too short for the clock are timed in batches, and the last batch is completed even if that exceeds --count.

A method that cannot be set up is reported as unavailable. Exits with code 1 if none is available, or if a measurement fails.`
}

func (c *labIPCCommand) Run(s *session.Session) error {
	if os.Getenv(echoVariable) != "" {
		signal.Ignore(os.Interrupt) // the parent ends this process
		return ipc.Echo(s.Stdin, s.Stdout)
	}
	methods, err := c.methods()
	if err != nil {
		return err
	}
	config, err := c.config()
	if err != nil {
		return err
	}
	ctx, stop := exit.NotifyStop()
	defer stop()
	var results []ipc.Result
	for _, m := range methods {
		result, err := ipc.Measure(ctx, m, config)
		if ctx.Err() != nil {
			return exit.Refused("interrupted")
		} else if err != nil {
			return exit.Refused("%s: %w", m.Name, err)
		}
		results = append(results, result)
	}
	ipc.SetRatios(results)
	if err := c.print(s, results); err != nil {
		return err
	}
	if !slices.ContainsFunc(results, func(r ipc.Result) bool { return r.Unavailable == "" }) {
		return exit.Refused("no method is available")
	}
	return nil
}

func (c *labIPCCommand) methods() ([]ipc.Method, error) {
	for _, name := range c.Methods {
		if _, err := named("method", name, ipc.Methods, func(m ipc.Method) string { return m.Name }); err != nil {
			return nil, err
		}
	}
	return slices.DeleteFunc(slices.Clone(ipc.Methods), func(m ipc.Method) bool {
		return len(c.Methods) > 0 && !slices.Contains(c.Methods, m.Name)
	}), nil
}

func (c *labIPCCommand) config() (ipc.Config, error) {
	size, err := quantity.Size(c.Size)
	if err != nil {
		return ipc.Config{}, exit.Misused("--size: %w", err)
	}
	if size < 1 || size > ipc.MaxSize {
		return ipc.Config{}, exit.Misused("--size: must be from 1 byte to 1 MiB")
	}
	config := ipc.Config{Size: int(size), Duration: defaultIPCDuration, Timeout: ipcTimeout}
	if c.Duration != nil {
		if config.Duration = *c.Duration; config.Duration <= 0 || config.Duration > ipc.MaxDuration {
			return config, exit.Misused("--duration %v: must be greater than 0 and at most 1m", config.Duration)
		}
	}
	if c.Count != nil {
		if config.Count = *c.Count; config.Count < 1 || config.Count > ipc.MaxCount {
			return config, exit.Misused("--count %d: must be from 1 to %s", config.Count, number(ipc.MaxCount))
		}
	}
	program, err := os.Executable()
	config.Command = func() *exec.Cmd {
		cmd := exec.Command(program, "lab", "ipc")
		cmd.Env = append(os.Environ(), echoVariable+"=1")
		return cmd
	}
	return config, err
}

const ipcColumns = "%-6s  %11s  %10s  %10s  %9s"

// ipcRow is a line of the table, or an entry of lab ipc --json.
type ipcRow struct{ ipc.Result }

func (r ipcRow) String() string {
	if r.Unavailable != "" {
		return fmt.Sprintf("%-6s  unavailable: %s", r.Method, textio.Line(r.Unavailable))
	}
	return fmt.Sprintf(ipcColumns, r.Method, number(r.RoundTrips), nanoseconds(r.Median), nanoseconds(r.P99), load.Number(r.Ratio, 1))
}

func nanoseconds(ns float64) string {
	switch {
	case ns < 1e3:
		return load.Number(ns, 1) + " ns"
	case ns < 1e6:
		return load.Number(ns/1e3, 1) + " µs"
	}
	return load.Number(ns/1e6, 1) + " ms"
}

func (c *labIPCCommand) print(s *session.Session, results []ipc.Result) error {
	if !c.JSON {
		if _, err := fmt.Fprintf(s.Stdout, ipcColumns+"\n", "method", "round trips", "median", "p99", "ratio"); err != nil {
			return err
		}
	}
	list := c.Array(s.Stdout)
	for _, r := range results {
		if err := list.Add(ipcRow{r}); err != nil {
			return err
		}
	}
	return list.End(nil)
}

type labForkCommand struct{}

func (*labForkCommand) Help() string {
	return `One integer is in a shared mapping, and another is an ordinary variable. After the fork, the parent changes both, and then the child reads them. The command needs Linux.`
}

func (*labForkCommand) Run(s *session.Session) error {
	if err := fork.Run(s.Stdout); err != nil {
		return exit.Refused("%w", err)
	}
	return nil
}
