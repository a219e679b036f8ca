//go:build linux

// Command durable measures the cost of durability. It compares WeensyDB with Redis, both fsyncing
// before they reply, and with itself without fsync. It starts the servers and generates the load.
//
//	go run ./durable -rounds 7 -only 'Sets'
//
// The servers of one table run side by side and are measured in turns, so that noise affects all of
// them. The generator and the servers share the CPUs; nothing is pinned.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"weensydb/bench/rival"
	"weensydb/bench/slow"
	"weensydb/load"
)

var (
	within      = flag.String("dir", ".", "create the data directory in this `directory`, which must be on a disk")
	rounds      = flag.Int("rounds", 7, "number of rounds per server")
	length      = flag.Duration("time", 3*time.Second, "measurement time per round")
	warm        = flag.Duration("warm", time.Second, "warm-up time per round")
	only        = flag.String("only", "", "run only the benchmarks whose name contains this: Sets, Sets with slow syncs, Gets, Snapshots")
	connections = flag.Int("connections", 50, "number of concurrent clients")
	pipelines   = flag.String("pipelines", "1,16", "comma-separated `list` of pipeline depths")
	keys        = flag.Int("keys", 100_000, "number of keys")
	size        = flag.Int("size", 100, "value size in bytes")
	threads     = flag.Int("threads", 1, "number of load generator threads")
	seed        = flag.Uint64("seed", 1, "random seed for choosing keys")
	syncTime    = flag.Duration("sync", 5*time.Millisecond, "duration of a slow fsync; 0 skips that benchmark")
	snapshotN   = flag.Int("snapshot", 1_000_000, "number of 1,000-byte items in a snapshot; 0 skips that benchmark")
	saverName   = flag.String("saver", "", "take snapshots only with the servers whose name contains this")
	rate        = flag.Int("rate", 20_000, "operations per second during snapshots")
	programs    rival.Programs
)

func main() {
	slow.Main()
	programs.Flags(flag.CommandLine)
	flag.Parse()
	if err := interruptible(); err != nil {
		fmt.Fprintln(os.Stderr, "durable:", err)
		os.Exit(1)
	}
}

// interruptible lets an interrupt end the servers and the slow disk too, and
// remove what they wrote.
func interruptible() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	return run(ctx)
}

func run(ctx context.Context) error {
	depths, err := parsePipelines(*pipelines)
	if err != nil {
		return err
	}
	asked := common(*keys, *size)
	if err := asked.Validate(); err != nil || *rounds < 1 {
		return errors.Join(err, fmt.Errorf("%d rounds", *rounds))
	}
	dir, err := filepath.Abs(*within)
	if err != nil {
		return err
	}
	if dir, err = os.MkdirTemp(dir, "durable-data-"); err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := programs.Build(dir); err != nil {
		return err
	}
	text, err := heading(dir)
	if err != nil {
		return err
	}
	fmt.Print(text)
	for _, c := range contests() {
		if !strings.Contains(c.name, *only) || c.slow && *syncTime == 0 {
			continue
		}
		if c.slow {
			if text, err = slowHeading(dir); err != nil {
				return err
			}
			fmt.Print("\n", text)
		}
		for _, pipeline := range depths {
			if err := c.play(ctx, dir, pipeline); err != nil {
				return err
			}
		}
	}
	if strings.Contains("Snapshots", *only) && *snapshotN > 0 {
		return snapshotAll(ctx, dir)
	}
	return nil
}

// common is what all loads share, on n keys.
func common(n, size int) load.Config {
	c := load.DefaultConfig()
	c.Connections, c.Threads, c.Seed = *connections, *threads, *seed
	c.Keys, c.ValueSize = n, strconv.Itoa(size)
	c.Patience = 30 * time.Second
	return c
}

func parsePipelines(list string) (depths []int, err error) {
	for field := range strings.SplitSeq(list, ",") {
		n, err := strconv.Atoi(strings.TrimSpace(field))
		if err != nil || n < 1 || n > 1000 {
			return nil, fmt.Errorf("-pipelines %s: %q is not a number from 1 to 1000", list, field)
		}
		depths = append(depths, n)
	}
	return depths, nil
}
