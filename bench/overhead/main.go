//go:build linux

// Command overhead measures what the binary protocol, TLS, logins, authorization,
// quotas, monitoring and watchers cost in server CPU time per operation, and prints a table:
//
//	go run ./overhead -only TLS
//
// As in the matrix, the servers share one CPU and take turns, and the load generator has
// the other.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"weensydb/bench/rival"
	"weensydb/load"
)

const (
	serverProcessor    = 0
	generatorProcessor = 1
)

// A benchmark is one run of the program.
type benchmark struct {
	programs rival.Programs
	only     string
	watchers int
	plan     load.Plan
	config   load.Config

	dir     string
	secrets *secrets
	servers map[setup]*server
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "overhead:", err)
		os.Exit(1)
	}
}

// parse reads the command line, and exits if it is invalid.
func parse(args []string) *benchmark {
	b := &benchmark{config: load.DefaultConfig(), servers: map[setup]*server{}}
	flags := flag.NewFlagSet("overhead", flag.ExitOnError)
	b.programs.Flags(flags)
	flags.StringVar(&b.only, "only", "", "run only the rows whose name contains this, such as binary, TLS, login, quotas, metrics or watchers")
	flags.IntVar(&b.watchers, "watchers", 1000, "number of watchers in the rows that have them")
	flags.IntVar(&b.plan.Rounds, "rounds", 9, "number of rounds per row")
	flags.DurationVar(&b.plan.Length, "time", time.Second, "measurement time per round")
	flags.DurationVar(&b.plan.Warm, "warm", 150*time.Millisecond, "warm-up time per round")
	flags.IntVar(&b.config.Connections, "connections", b.config.Connections, "number of concurrent clients")
	flags.IntVar(&b.config.Keys, "keys", b.config.Keys, "number of keys")
	quick := flags.Bool("quick", false, "run one short round, to check that the benchmark works")
	flags.Parse(args)
	if *quick {
		b.plan = load.Plan{Length: 10 * time.Millisecond, Rounds: 1}
		b.config.Connections, b.config.Keys, b.watchers = 2, 100, 3
	}
	return b
}

func run(ctx context.Context, args []string, out, progress io.Writer) (err error) {
	b := parse(args)
	var rows []row
	for _, r := range allRows() {
		if strings.Contains(r.name, b.only) {
			rows = append(rows, r)
		}
	}
	if len(rows) == 0 {
		return fmt.Errorf("no row matches -only %q", b.only)
	}
	if b.dir, err = os.MkdirTemp("", "overhead-"); err != nil {
		return err
	}
	defer os.RemoveAll(b.dir)
	if err := b.programs.Build(b.dir); err != nil {
		return err
	}
	if b.secrets, err = newSecrets(b.dir); err != nil {
		return err
	}
	if err := rival.Stay(generatorProcessor); err != nil {
		return err
	}
	defer b.stopServers()
	fmt.Fprintf(out, "%s; the server and the load generator each have one CPU.\n%s. Load average before the run: %s.\n\n```\n$ cd bench && %s\n```\n\n%s",
		rival.Machine(), b.programs.Versions(), rival.LoadAverage(), rival.Command(append([]string{"go", "run", "./overhead"}, args...)...), tableHead)
	results, err := b.measure(ctx, rows, progress)
	if err != nil {
		return err
	}
	for _, r := range rows {
		fmt.Fprintln(out, r.format(results[r.measured], results[r.against]))
	}
	if b.secrets.suite != "" {
		fmt.Fprintf(out, "\nAll TLS connections used %s.\n", b.secrets.suite)
	}
	return nil
}

// measure runs each workload of the rows once per round. The two of a row are adjacent, unless
// an earlier row has one of them.
func (b *benchmark) measure(ctx context.Context, rows []row, progress io.Writer) (map[workload][]load.Result, error) {
	var turns []rival.Turn
	index := map[workload]int{}
	for _, r := range rows {
		for _, w := range []workload{r.measured, r.against} {
			if _, ok := index[w]; ok {
				continue
			}
			turn, err := b.turn(ctx, w)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", r.name, err)
			}
			index[w], turns = len(turns), append(turns, turn)
		}
	}
	total := time.Duration(len(turns)*b.plan.Rounds) * (b.plan.Warm + b.plan.Length)
	fmt.Fprintf(progress, "measuring %d workloads, for about %v\n", len(turns), total.Round(time.Second))
	all, err := rival.TakeTurns(ctx, turns, b.plan.Rounds)
	if err != nil {
		return nil, err
	}
	results := map[workload][]load.Result{}
	for w, i := range index {
		if sum := load.Sum(all[i]); sum.Failed+sum.Misses > 0 {
			return nil, fmt.Errorf("%s: %d misses and %d failures: %s", turns[i].On.Name, sum.Misses, sum.Failed, sum.Explain())
		}
		results[w] = all[i]
	}
	return results, nil
}
