//go:build linux

// Command prefix measures how long delete_prefix takes, and the latency of other clients meanwhile:
//
//	go run ./prefix
//
// The server has one CPU, and the load generator has another.
package main

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"math"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"weensydb/bench/rival"
	"weensydb/client"
	"weensydb/load"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "prefix:", err)
		os.Exit(1)
	}
}

type benchmark struct {
	config load.Config // of the other clients
	digits int
	rounds int
	quiet  time.Duration
}

func run(ctx context.Context, args []string, out io.Writer) error {
	var programs rival.Programs
	b, flags := benchmark{config: load.DefaultConfig()}, flag.NewFlagSet("prefix", flag.ExitOnError)
	programs.WeensyFlags(flags)
	flags.IntVar(&b.digits, "digits", 7, "the database has 10 to this power keys, from 3 to 9")
	flags.IntVar(&b.rounds, "rounds", 3, "number of deletions per row")
	flags.DurationVar(&b.quiet, "quiet", time.Second, "measurement time before each deletion")
	flags.Float64Var(&b.config.Rate, "rate", 20_000, "operations per second of the other clients")
	durable := flags.Bool("durable", false, "measure a database in $TMPDIR instead of a cache")
	if flags.Parse(args); b.digits < 3 || b.digits > 9 || b.rounds < 1 {
		return fmt.Errorf("-digits %d or -rounds %d is out of range", b.digits, b.rounds)
	}
	dir, err := os.MkdirTemp("", "prefix-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := programs.Build(dir); err != nil {
		return err
	}
	r := programs.Weensy("cache", "--cache")
	if *durable {
		r = programs.Weensy("durable")
	}
	var s *rival.Server
	if err := rival.On(0, func() (err error) { s, err = r.Start(dir, rival.StartTimeout); return err }); err != nil {
		return err
	}
	defer s.End(os.Kill)
	if err := rival.Stay(1); err != nil {
		return err
	}
	fmt.Fprintf(out, "%s. Load average before the run: %s.\n\n", rival.Machine(), rival.LoadAverage())
	return b.table(ctx, s, out)
}

// table deletes the lowest 1% and 10% of the keys, which are "k" and a number of 15 digits.
func (b *benchmark) table(ctx context.Context, s *rival.Server, out io.Writer) error {
	b.config.Keys = int(math.Pow10(b.digits))
	if err := s.Fill(ctx, b.config); err != nil {
		return err
	}
	fmt.Fprint(out, "| Keys | Deleted | Seconds | Quiet p99, µs | p99 meanwhile, µs | Ratio |\n|---|---|---|---|---|---|\n")
	for _, digits := range []int{b.digits - 2, b.digits - 1} {
		var seconds, quiet, busy load.Sample
		matching := b.config
		matching.Keys = int(math.Pow10(digits))
		for range b.rounds {
			before, during, err := b.measure(ctx, s.Target(), "k"+strings.Repeat("0", 15-digits), matching.Keys)
			if err == nil {
				err = load.Fill(ctx, s.Target(), matching)
			}
			if err != nil {
				return err
			}
			seconds, quiet, busy = append(seconds, during.Seconds), append(quiet, before.Latency.P99), append(busy, during.Latency.P99)
		}
		fmt.Fprintf(out, "| %d | %d | %s | %s | %s | %s |\n", b.config.Keys, matching.Keys, seconds.Show(2), quiet.Show(0), busy.Show(0), busy.Ratios(quiet).Show(1))
	}
	return nil
}

// measure returns the results of the other clients before and during one deletion.
func (b *benchmark) measure(ctx context.Context, t load.Target, prefix string, want int) (before, during load.Result, err error) {
	cl, err := client.Open(client.Config{Addr: t.Address, Timeout: time.Minute})
	if err != nil {
		return before, during, err
	}
	defer cl.Close()
	others, err := load.Start(ctx, t, b.config)
	if err != nil {
		return before, during, err
	}
	time.Sleep(b.quiet / 4)
	others.Take() // the warm-up
	time.Sleep(b.quiet)
	before = others.Take()
	deleted, err := cl.DeletePrefix(ctx, prefix)
	during, stopErr := others.Stop()
	if err = cmp.Or(err, stopErr); err == nil && (deleted != want || during.Failed > 0) {
		err = fmt.Errorf("deleted %d of %d keys, and %d other operations failed", deleted, want, during.Failed)
	}
	return before, during, err
}
