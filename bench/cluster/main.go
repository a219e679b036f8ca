//go:build linux

// Command cluster measures three WeensyDB nodes beside a three-member etcd, then WeensyDB's
// catch-up and failover with a large data set, and prints the results as Markdown:
//
//	go run ./cluster -dir /tmp -etcd /path/to/etcd
//
// With -rpc it compares the RPC API of a single node with a single etcd instead, and with
// -shards it compares three shards with one. With -baseline, another build replaces etcd.
// All nodes and the callers run on this machine and share its CPUs and one disk.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"weensydb/bench/rival"
	"weensydb/load"
)

// A benchmark is one run of the program.
type benchmark struct {
	programs rival.Programs
	etcd     string
	baseline string
	dir      string
	profiles string
	jsonFile string
	plan     load.Plan

	callers, connections int
	data                 dataSet

	megabytes int     // of values, for catch-up and failover
	full      float64 // the share of the memory for items that they take
	kills     int

	rows               []row
	catchUp, failover  bool
	scaling, moves     bool
	withOurs, withEtcd bool
	rpc, shards        bool

	out, progress, logs io.Writer

	compared []rival.ComparedRow // for -json
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "cluster:", err)
		os.Exit(1)
	}
}

// parse reads the command line. It exits if a flag is unknown or malformed.
func parse(args []string, out, progress io.Writer) (*benchmark, error) {
	b := &benchmark{out: out, progress: progress, logs: io.Discard}
	flags := flag.NewFlagSet("cluster", flag.ExitOnError)
	b.programs.WeensyFlags(flags)
	flags.Lookup("memory").Usage += " in the comparison"
	flags.StringVar(&b.etcd, "etcd", "etcd", "the etcd `program`, version 3.4 or later")
	flags.StringVar(&b.baseline, "baseline", "", "compare with this WeensyDB `program` instead of etcd")
	flags.StringVar(&b.dir, "dir", ".", "create the data directories in this `directory`, which must be on a disk")
	only := flags.String("only", "", "run only this comma-separated `list` of: "+strings.Join(b.partNames(), ", "))
	flags.BoolVar(&b.rpc, "rpc", false, "compare the RPC API of a single node with a single etcd")
	flags.BoolVar(&b.shards, "shards", false, "compare three shards with one and with etcd (-only scaling), and measure moves (-only moves)")
	servers := flags.String("servers", "weensydb,etcd", "comma-separated `list` of the servers to measure")
	flags.IntVar(&b.plan.Rounds, "rounds", 5, "number of rounds per row")
	flags.DurationVar(&b.plan.Length, "time", 1500*time.Millisecond, "measurement time per round")
	flags.DurationVar(&b.plan.Warm, "warm", 300*time.Millisecond, "warm-up time per round")
	flags.IntVar(&b.callers, "callers", 64, "number of concurrent callers")
	flags.IntVar(&b.connections, "connections", 8, "number of connections that the callers share, except in the unpipelined rows")
	flags.IntVar(&b.data.keys, "keys", 10_000, "number of keys in the comparison")
	flags.IntVar(&b.data.size, "size", 100, "value size in the comparison, in bytes")
	flags.IntVar(&b.megabytes, "data", 1000, "`megabytes` of values stored for catch-up, failover and moves")
	flags.Float64Var(&b.full, "full", 0.95, "`share` of the memory for items that is used in catch-up and failover")
	flags.IntVar(&b.kills, "kills", 5, "number of times that the leader is killed")
	flags.StringVar(&b.profiles, "profile", "", "write CPU profiles of the WeensyDB nodes and the callers, for each row and round, to this `directory`")
	flags.StringVar(&b.jsonFile, "json", "", "also write the tables and each round of the comparison to this `file`, as JSON")
	verbose := flags.Bool("verbose", false, "copy the logs of the nodes to standard error")
	quick := flags.Bool("quick", false, "run one short round with little data, to check that the benchmark works")
	flags.Parse(args)
	if *verbose {
		b.logs = progress
	}
	if *quick {
		b.plan = load.Plan{Length: 10 * time.Millisecond, Rounds: 1}
		b.callers, b.connections, b.data.keys, b.megabytes, b.kills = 4, 2, 100, 1, 1
	}
	switch {
	case flags.NArg() > 0:
		return nil, fmt.Errorf("unexpected argument %q", flags.Arg(0))
	case min(b.plan.Rounds, b.callers, b.connections, b.megabytes, b.kills) < 1 || b.plan.Length <= 0:
		return nil, errors.New("-rounds, -time, -callers, -connections, -data and -kills must be positive")
	case b.connections > b.callers || b.data.keys < 2*b.callers:
		return nil, errors.New("each connection needs a caller, and each caller two keys")
	case b.data.size < tagSize:
		return nil, fmt.Errorf("-size must be at least %d", tagSize)
	case !(b.full > 0 && b.full <= 1):
		return nil, errors.New("-full must be above 0 and at most 1")
	case b.profiles != "" && b.plan.Length < time.Second:
		return nil, errors.New("-profile needs a -time of at least 1s")
	}
	return b, b.choose(*only, *servers)
}

// partNames returns the names that -only accepts.
func (b *benchmark) partNames() (names []string) {
	if b.shards {
		return []string{"scaling", "moves"}
	}
	for _, r := range b.knownRows() {
		names = append(names, r.name())
	}
	if b.rpc {
		return names
	}
	return append(names, "catch-up", "failover")
}

func (b *benchmark) knownRows() []row {
	if b.rpc {
		return rpcRows()
	}
	return allRows()
}

// choose applies -only and -servers.
func (b *benchmark) choose(only, servers string) error {
	parts, partsErr := subset("-only", only, b.partNames())
	systems, systemsErr := subset("-servers", servers, []string{"weensydb", "etcd"})
	if err := errors.Join(partsErr, systemsErr); err != nil {
		return err
	}
	b.rows = slices.DeleteFunc(b.knownRows(), func(r row) bool { return !slices.Contains(parts, r.name()) })
	b.withOurs = slices.Contains(systems, "weensydb")
	b.scaling, b.moves = b.withOurs && slices.Contains(parts, "scaling"), b.withOurs && slices.Contains(parts, "moves")
	compares := len(b.rows) > 0 || b.scaling
	b.withEtcd = slices.Contains(systems, "etcd") && compares && b.baseline == ""
	b.catchUp = b.withOurs && slices.Contains(parts, "catch-up")
	b.failover = b.withOurs && slices.Contains(parts, "failover")
	hasOurRows := b.withOurs && len(b.rows) > 0
	if b.baseline != "" && !hasOurRows {
		return errors.New("-baseline needs weensydb and a row of the comparison, and does not apply to -shards")
	}
	if !b.withOurs && !b.withEtcd {
		return errors.New("catch-up, failover and shards are measured only for weensydb")
	}
	return nil
}

// subset splits a comma-separated list of known names. The empty list stands for all.
func subset(flag, list string, known []string) ([]string, error) {
	if list == "" {
		return known, nil
	}
	names := strings.Split(list, ",")
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("%s: %q is not one of %s", flag, name, strings.Join(known, ", "))
		}
	}
	return names, nil
}

func run(ctx context.Context, args []string, out, progress io.Writer) error {
	b, err := parse(args, out, progress)
	if err != nil {
		return err
	}
	if err := b.printHeading(args); err != nil {
		return err
	}
	if b.dir, err = os.MkdirTemp(b.dir, "cluster-"); err != nil {
		return err
	}
	defer os.RemoveAll(b.dir)
	if b.dir, err = filepath.Abs(b.dir); err != nil {
		return err
	}
	if b.withOurs {
		if err := b.programs.Build(b.dir); err != nil {
			return err
		}
	}
	var tables strings.Builder
	b.out = io.MultiWriter(out, &tables)
	err = b.measureParts(ctx)
	if err != nil || b.jsonFile == "" {
		return err
	}
	encoded, err := json.Marshal(rival.Comparison{Tables: strings.TrimSpace(tables.String()), Rows: b.compared})
	if err != nil {
		return err
	}
	return os.WriteFile(b.jsonFile, encoded, 0o644)
}

// measureParts measures the selected parts and prints their tables.
func (b *benchmark) measureParts(ctx context.Context) error {
	if len(b.rows) > 0 {
		if err := b.compare(ctx); err != nil {
			return err
		}
	}
	if b.scaling {
		if err := b.compareShards(ctx); err != nil {
			return err
		}
	}
	if b.moves {
		return b.measureMoves(ctx)
	}
	if b.catchUp || b.failover {
		return b.measureRecovery(ctx)
	}
	return nil
}

// printHeading prints the machine, the versions and the command.
func (b *benchmark) printHeading(args []string) error {
	versions := b.programs.Revision()
	if b.baseline != "" {
		versions += "; baseline " + filepath.Base(b.baseline)
	}
	if b.withEtcd {
		version, err := etcdVersion(b.etcd)
		if err != nil {
			return fmt.Errorf("%w; give its path with -etcd, or use -servers weensydb", err)
		}
		versions += "; " + version
	}
	disk, err := rival.FileSystem(b.dir)
	if err != nil {
		return err
	}
	sync, err := rival.TimeSync(b.dir)
	if err != nil {
		return err
	}
	fmt.Fprintf(b.out, "%s, %s; write and fdatasync of 4 KiB: %.2f ms.\n%s. Load average before the run: %s.\n\n```\n$ cd bench && %s\n```\n",
		rival.Machine(), disk, sync.Seconds()*1000, versions, rival.LoadAverage(), rival.Command(append([]string{"go", "run", "./cluster"}, args...)...))
	return nil
}
