//go:build linux

// Command matrix compares WeensyDB with memcached, Pogocache, Valkey, Redis, etcd and an earlier
// build, and writes the results as Markdown, with a chart:
//
//	go run ./matrix -dir /tmp -pogocache /path/to/pogocache
//	go run ./matrix -dir /tmp -only pipeline -against baseline -baseline /path/to/weensydb
//
// WeensyDB and one peer take turns in short rounds, so that what disturbs the machine disturbs
// both. bench/README.md describes the flags.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"weensydb/bench/rival"
	"weensydb/bench/slow"
	"weensydb/internal/clients/load"
)

var (
	programs                rival.Programs
	moreCaches, moreDurable []rival.Rival

	etcdProgram     = flag.String("etcd", "etcd", "the etcd `program`")
	baselineProgram = flag.String("baseline", "", "another WeensyDB `program`, for recovery, memory and -against baseline")
	against         = flag.String("against", "", "compare only with this comma-separated `list` of peers")
	only            = flag.String("only", "", "run only this comma-separated `list` of rows, or the rows whose name contains this; see -list")
	list            = flag.Bool("list", false, "print the rows and exit")
	within          = flag.String("dir", ".", "create the data directory in this `directory`, which must be on a disk")
	document        = flag.String("write", "", "write the results to this `file`, and the chart in the same directory")
	rounds          = flag.Int("rounds", 7, "number of rounds per server")
	length          = flag.Duration("time", 400*time.Millisecond, "measurement time per round")
	warm            = flag.Duration("warm", 100*time.Millisecond, "warm-up time per round")
	connections     = flag.Int("connections", 50, "number of concurrent clients")
	keys            = flag.Int("keys", 100_000, "number of keys in workloads with small values")
	items           = flag.Int("items", 10_000_000, "number of keys in the large stores; 0 skips those rows")
	memoryItems     = flag.Int("memory-items", 1_000_000, "number of items whose memory is measured; 0 skips that row")
	backlogMessages = flag.Int("backlog", 1_000_000, "number of waiting messages whose memory is measured; 0 skips that row")
	recoverItems    = flag.Int("recover", 1_000_000, "number of items to recover; 0 skips those rows")
	idle            = flag.Int("idle", 10_000, "number of idle connections; 0 skips that row")
	expiring        = flag.Int("expiring", 1_300_000, "number of items that expire at once; 0 skips that row")
	pace            = flag.Float64("rate", 20_000, "operations per second in the rows with a fixed rate")
	clusterRows     = flag.String("cluster", "sets,gets,transactions,locks,sets-unpipelined", "comma-separated `list` of bench/cluster's rows")
	seed            = flag.Uint64("seed", 1, "random seed for choosing keys")
)

func init() {
	programs.AllFlags(flag.CommandLine)
	memory := flag.Lookup("memory")
	programs.Memory, memory.DefValue = "4G", "4G" // for the large stores
	add := func(to *[]rival.Rival) func(string) error {
		return func(description string) error {
			r, err := rival.Parse(description)
			*to = append(*to, r)
			return err
		}
	}
	flag.Func("peer", "add a cache as `NAME,PROTOCOL,COMMAND`, with {port} and {dir} in the command; may be repeated", add(&moreCaches))
	flag.Func("durable-peer", "like -peer, for the durable rows (`NAME,PROTOCOL,COMMAND`)", add(&moreDurable))
}

func main() {
	slow.Main()
	flag.Parse()
	runtime.GOMAXPROCS(runtime.NumCPU()) // otherwise it would follow the pinning, with a delay
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Stdout, os.Stderr)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "matrix:", err)
		os.Exit(1)
	}
}

// A benchmark is one run of the program.
type benchmark struct {
	dir      string
	progress io.Writer
	report   report

	running []server // see filled
	holding dataSet
	disk    *slow.Disk // of the running servers; nil unless their setup is slowDisk
}

// A part is what -only selects. It adds its results to the report.
type part struct {
	id, name string
	measure  func(context.Context, *benchmark) error
}

// errNoPeer is returned by a part that has nothing to compare WeensyDB with.
var errNoPeer = errors.New("no peer to compare with")

func parts() (all []part) {
	for _, c := range contests() {
		all = append(all, part{c.id, c.title(), c.play})
	}
	alone := func(id, name string, measure func(context.Context, *benchmark) error) {
		all = append(all, part{id, name, func(ctx context.Context, b *benchmark) error {
			b.stopServers()
			return measure(ctx, b)
		}})
	}
	if *snapshotKeys > 0 {
		alone("snapshots", snapshotsName(), measureSnapshots)
	}
	if *memoryItems > 0 {
		alone("memory", "memory per item", measureFootprints)
	}
	if *backlogMessages > 0 {
		alone("backlog", "memory of a backlog", measureBacklogs)
	}
	if *idle > 0 {
		alone("strain", "idle connections", measureStrains)
	}
	if *expiring > 0 {
		alone("expiry", "mass expiry", measureExpiries)
	}
	alone("quotas", "quotas and users", measureQuotas)
	for _, r := range restarts() {
		alone(r.id, r.name(), r.measure)
	}
	alone("cluster", "replicated operations", measureCluster)
	return all
}

// choose returns the parts whose IDs are listed in only, or else those whose name contains it.
func choose(all []part, only string) ([]part, error) {
	ids := strings.Split(only, ",")
	chosen := slices.DeleteFunc(slices.Clone(all), func(p part) bool { return !slices.Contains(ids, p.id) })
	if len(chosen) < len(ids) {
		chosen = slices.DeleteFunc(all, func(p part) bool { return !strings.Contains(p.name, only) })
	}
	if len(chosen) == 0 {
		return nil, fmt.Errorf("-only %q is neither a list of rows nor part of a name; see -list", only)
	}
	return chosen, nil
}

func run(ctx context.Context, out, progress io.Writer) error {
	chosen, err := choose(parts(), *only)
	if err := errors.Join(err, checkPeers()); err != nil {
		return err
	}
	if *rounds < 1 || *snapshotRounds < 1 || *length <= 0 {
		return errors.New("-rounds, -snapshot-rounds and -time must be positive")
	}
	if *list {
		for _, p := range chosen {
			fmt.Fprintf(out, "%-24s%s\n", p.id, p.name)
		}
		return nil
	}
	if *document != "" {
		if _, err := os.Stat(filepath.Dir(*document)); err != nil { // now, not after the run
			return err
		}
	}
	dir, err := filepath.Abs(*within)
	if err != nil {
		return err
	}
	b := &benchmark{progress: progress}
	if b.dir, err = os.MkdirTemp(dir, "matrix-data-"); err != nil {
		return err
	}
	defer os.RemoveAll(b.dir)
	if err := programs.Build(b.dir); err != nil {
		return err
	}
	if b.report, err = newReport(b.dir); err != nil {
		return err
	}
	failure := b.measure(ctx, chosen)
	if *document == "" || ctx.Err() != nil { // an interrupted run does not replace a complete one
		return errors.Join(b.report.write(out), failure)
	}
	return errors.Join(b.report.replace(*document), failure)
}

// measure runs the parts. One that fails is noted in the report, and does not stop the others.
func (b *benchmark) measure(ctx context.Context, parts []part) error {
	defer b.stopServers()
	began, stolen := time.Now(), rival.Stolen()
	var failures []error
	for i, p := range parts {
		fmt.Fprintf(b.progress, "[%d/%d, %v] %s\n", i+1, len(parts), time.Since(began).Round(time.Second), p.name)
		err := p.measure(ctx, b)
		if err == nil {
			continue
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		for _, s := range b.running {
			if crash := s.Crash(); crash != nil {
				err = errors.Join(crash, err)
			}
		}
		fmt.Fprintln(b.progress, " ", err)
		summary, _, _ := strings.Cut(err.Error(), "\n")
		b.report.Absent = append(b.report.Absent, fmt.Sprintf("%s (%s)", p.name, summary))
		if err != errNoPeer {
			failures = append(failures, fmt.Errorf("%s: %w", p.name, err))
			b.stopServers()
		}
	}
	b.report.Steal = 100 * float64(rival.Stolen()-stolen) / float64(time.Since(began))
	b.report.Took = time.Since(began).Round(time.Second)
	return errors.Join(failures...)
}

// common is the load of all rows, which change some of it.
func common() load.Config {
	c := load.DefaultConfig()
	c.Connections, c.Keys, c.Seed = *connections, *keys, *seed
	return c
}
