//go:build linux

// Command matrix compares WeensyDB with memcached and Redis, and writes the result
// into a document, with a picture:
//
//	go run ./matrix -rounds 7 -write ../docs/benchmarks.md
//
// All servers of a row run side by side on one processor, and take turns at the
// load, which has the other processor: what disturbs the machine disturbs all of
// them. An echo server, which only reads and writes, is the least that any of them
// can need.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"weensydb/bench/rival"
	"weensydb/load"
)

var (
	programs    rival.Programs
	within      = flag.String("dir", ".", "create the data directory in this `directory`, which must be on a disk")
	document    = flag.String("write", "", "replace the tables in this `file`, and the chart in the same directory")
	rounds      = flag.Int("rounds", 7, "number of rounds per server")
	length      = flag.Duration("time", 2*time.Second, "measurement time per round")
	warm        = flag.Duration("warm", 500*time.Millisecond, "warm-up time per round")
	only        = flag.String("only", "", "run only the workloads whose name contains this; strain selects idle connections and large stores")
	connections = flag.Int("connections", 50, "number of concurrent clients")
	keys        = flag.Int("keys", 100_000, "number of keys in workloads with small values")
	idle        = flag.Int("idle", 10_000, "number of idle connections; 0 skips that test")
	items       = flag.Int("items", 10_000_000, "number of items in the large store; 0 skips that test")
	pace        = flag.Float64("rate", 20_000, "operations per second in those two tests")
	seed        = flag.Uint64("seed", 1, "random seed for choosing keys")
)

// Whoever the processors are for.
const (
	serverProcessor    = 0
	generatorProcessor = 1
)

func main() {
	var err error
	if address := os.Getenv(echoAddress); address != "" {
		err = echo(address)
	} else {
		programs.Flags(flag.CommandLine)
		flag.Parse()
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		err = run(ctx)
		stop()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "matrix:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context) error {
	dir, err := filepath.Abs(*within)
	if err != nil {
		return err
	}
	if dir, err = os.MkdirTemp(dir, "matrix-data-"); err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := programs.Build(dir); err != nil {
		return err
	}
	if err := rival.Stay(generatorProcessor); err != nil {
		return err
	}
	r := report{
		Command: rival.Command(append([]string{"go", "run", "./matrix"}, os.Args[1:]...)...),
		Machine: rival.Machine(), Versions: programs.Versions(), Load: rival.LoadAverage(),
	}
	for _, c := range contests() {
		if !strings.Contains(c.name, *only) {
			continue
		}
		rows, err := c.play(ctx, dir)
		if err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
		for _, row := range rows {
			fmt.Fprintln(os.Stderr, row)
		}
		r.Rows = append(r.Rows, rows...)
	}
	for _, c := range caches() {
		if *idle+*items == 0 || !strings.Contains("strain", *only) {
			break
		}
		s, err := strained(ctx, dir, c)
		if err != nil {
			return fmt.Errorf("strain, %s: %w", c.Name, err)
		}
		r.Strains = append(r.Strains, s)
	}
	if *document == "" {
		return r.write(os.Stdout)
	}
	return r.replace(*document)
}

// common is the load of all rows, which change some of it.
func common() load.Config {
	c := load.DefaultConfig()
	c.Connections, c.Keys, c.Seed = *connections, *keys, *seed
	return c
}
