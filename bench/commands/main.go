//go:build linux

// Command commands compares the commands of weensydb with valkey-cli:
//
//	go run ./commands
//	go run ./commands -baseline /tmp/old/weensydb -only get
//
// Each program talks to its own durable server, and the time is that of the whole command. An import gets a new
// server for each measurement. No process is bound to a processor. The ratios compare speeds, and are medians of
// alternating rounds, with their 95% confidence intervals if there are at least six rounds.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	"weensydb/bench/rival"
	"weensydb/internal/clients/alternate"
	"weensydb/internal/clients/load"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "commands:", err)
		os.Exit(1)
	}
}

type benchmark struct {
	tools  []tool // WeensyDB is first
	rounds int
	dir    string
}

func run(ctx context.Context, args []string, out io.Writer) error {
	var programs rival.Programs
	b, flags := &benchmark{}, flag.NewFlagSet("commands", flag.ExitOnError)
	programs.WeensyFlags(flags)
	flags.StringVar(&programs.Valkey, "valkey", "valkey-server", "the Valkey `program`")
	valkeyCLI := flags.String("valkey-cli", "valkey-cli", "Valkey's command-line `program`")
	baseline := flags.String("baseline", "", "another WeensyDB `program` to compare with")
	items := flags.Int("items", 1_000_000, "items of the largest import")
	only := flags.String("only", "", "measure only the rows whose name matches this regular `expression`")
	flags.IntVar(&b.rounds, "rounds", 7, "measurements of each program and row; short commands get more")
	flags.Parse(args)
	selected, err := regexp.Compile(*only)
	if err != nil {
		return fmt.Errorf("-only: %w", err)
	}
	if b.rounds <= 0 || *items < 1000 {
		return errors.New("-rounds must be positive, and -items at least 1000")
	}
	b.dir, err = os.MkdirTemp("", "commands-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(b.dir)
	if err := cmp.Or(rival.Find(programs.Valkey), rival.Find(*valkeyCLI), programs.Build(b.dir)); err != nil {
		return err
	}
	if err := b.addWeensyDB("WeensyDB", programs); err != nil {
		return err
	}
	b.tools = append(b.tools, valkeyTool(programs, *valkeyCLI))
	if *baseline != "" {
		old := programs
		old.WeensyDB = *baseline
		if err := b.addWeensyDB("baseline", old); err != nil {
			return err
		}
	}
	fmt.Fprintf(out, "%s. %s. Valkey %s. Load average before the run: %s.\n\n",
		rival.Machine(), programs.Revision(), rival.Version(programs.Valkey), rival.LoadAverage())
	b.printHeader(out)
	for _, r := range rows(*items) {
		if !selected.MatchString(r.name()) {
			continue
		}
		samples, err := b.measure(ctx, r)
		if err != nil {
			return fmt.Errorf("%s: %w", r.name(), err)
		}
		printRow(out, r.name(), samples)
	}
	return nil
}

// addWeensyDB adds a copy of the program. The linker's own output starts faster than an installed copy, because the
// page cache maps it with fewer faults.
func (b *benchmark) addWeensyDB(name string, programs rival.Programs) error {
	path, err := exec.LookPath(programs.WeensyDB)
	if err != nil {
		return err
	}
	program, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	programs.WeensyDB = filepath.Join(b.dir, "copy-of-"+name)
	b.tools = append(b.tools, weensyTool(name, programs))
	return os.WriteFile(programs.WeensyDB, program, 0o700)
}

func (b *benchmark) printHeader(out io.Writer) {
	fmt.Fprintf(out, "| Command | %s, ms |", b.tools[0].server.Name)
	for _, t := range b.tools[1:] {
		fmt.Fprintf(out, " %s, ms | Speed, to %[1]s |", t.server.Name)
	}
	fmt.Fprintf(out, "\n|%s\n", strings.Repeat("---|", 2*len(b.tools)))
}

func printRow(out io.Writer, name string, samples []load.Sample) {
	own := samples[0]
	fmt.Fprintf(out, "| %s | %s |", name, load.Number(own.Median(), 2))
	for _, other := range samples[1:] {
		ratios := other.Ratios(own)
		if interval := rival.MedianInterval(ratios); interval != nil {
			ratios = interval
		}
		fmt.Fprintf(out, " %s | %s |", load.Number(other.Median(), 2), ratios.Show(2))
	}
	fmt.Fprintln(out)
}

// measure returns the milliseconds that a row takes, by tool and round.
func (b *benchmark) measure(ctx context.Context, r row) ([]load.Sample, error) {
	sites := make([]*site, len(b.tools))
	for i, t := range b.tools {
		sites[i] = &site{tool: t, data: r.data}
		defer sites[i].close()
		if err := sites[i].open(b.dir); err != nil {
			return nil, err
		}
		if r.prepare == nil {
			continue
		}
		if err := r.prepare(sites[i], ctx); err != nil {
			return nil, err
		}
	}
	samples := make([]load.Sample, len(sites))
	for _, turn := range alternate.Rounds(b.rounds*r.repeats, len(sites)) {
		took, err := r.measure(sites[turn], ctx)
		if err != nil {
			return nil, err
		}
		samples[turn] = append(samples[turn], took.Seconds()*1000)
	}
	return samples, nil
}
