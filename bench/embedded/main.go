//go:build linux

// Command embedded compares WeensyDB as a library with Pebble, Badger, bbolt and BuntDB, which all fsync every
// write, and as a cache with Otter.
//
//	go run ./embedded -dir /tmp -items 200000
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
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"weensydb/bench/rival"
	"weensydb/internal/clients/alternate"
)

// opens is how often each durable store is opened after it has been filled.
const opens = 3

// indexTime is enough for WeensyDB to add an item to its ordered index, beside the listings of the warm-up.
const indexTime = 2 * time.Microsecond

type settings struct {
	dir, only, against, baseline, profiles string
	items, rounds                          int
	length                                 time.Duration
}

// A contender is a candidate with its process and its results.
type contender struct {
	candidate
	program string
	job     job
	child   *child
	starts  []start
	rounds  map[workload][]round
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	var err error
	if encodedJob := os.Getenv(childVariable); encodedJob != "" {
		err = serve(encodedJob)
	} else {
		err = run(ctx, os.Args[1:], os.Stdout)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "embedded:", err)
		os.Exit(1)
	}
}

func parse(args []string) (s settings, err error) {
	f := flag.NewFlagSet("embedded", flag.ExitOnError)
	f.StringVar(&s.dir, "dir", os.TempDir(), "a `directory` on the disk to measure")
	f.IntVar(&s.items, "items", 200_000, "number of items")
	f.IntVar(&s.rounds, "rounds", 9, "number of rounds")
	f.DurationVar(&s.length, "duration", time.Second, "length of a round")
	f.StringVar(&s.only, "only", "", "run only the workloads whose name contains this `text`")
	f.StringVar(&s.against, "against", "", "run only the peers in this `list`, such as pebble,otter")
	f.StringVar(&s.baseline, "baseline", "", "another build of this `program`, whose WeensyDB is also measured")
	f.StringVar(&s.profiles, "profiles", "", "write CPU profiles of WeensyDB's further rounds to this `directory`")
	f.Parse(args)
	switch {
	case f.NArg() > 0:
		return s, fmt.Errorf("unexpected argument %q", f.Arg(0))
	case s.items < 1 || s.rounds < 1 || s.length <= 0:
		return s, errors.New("-items, -rounds and -duration must be positive")
	case !slices.ContainsFunc(workloads, s.selects):
		return s, fmt.Errorf("no workload's name contains %q", s.only)
	}
	for name := range strings.SplitSeq(s.against, ",") {
		if !slices.ContainsFunc(candidates, func(c candidate) bool { return c.isIn(name) }) {
			return s, fmt.Errorf("no store's name begins with %q", name)
		}
	}
	if s.profiles != "" {
		err = os.MkdirAll(s.profiles, 0o777)
	}
	return s, err
}

func (s settings) selects(w workload) bool { return strings.Contains(w.name, s.only) }

// isIn reports whether the name of c begins with an element of a list that is separated by commas.
func (c candidate) isIn(list string) bool {
	begins := func(prefix string) bool { return strings.HasPrefix(strings.ToLower(c.name), prefix) }
	return slices.ContainsFunc(strings.Split(strings.ToLower(list), ","), begins)
}

func run(ctx context.Context, args []string, out io.Writer) (err error) {
	s, err := parse(args)
	if err != nil {
		return err
	}
	machine, err := describeMachine(s.dir)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp(s.dir, "embedded")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	all, err := s.contenders(dir)
	if err != nil {
		return err
	}
	for _, c := range all {
		if err := c.prepare(ctx); err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
		defer func() { err = errors.Join(err, c.child.stop()) }()
	}
	syscall.Sync() // or the first writer would wait for the preparation of the others
	for _, w := range workloads {
		if s.selects(w) {
			if err := s.compare(w, inMode(all, w.cache)); err != nil {
				return err
			}
		}
	}
	fmt.Fprintf(out, "%s Load average at the end: %s.\n", machine, rival.LoadAverage())
	s.report(out, all)
	return nil
}

// contenders returns those that the selected workloads need.
func (s settings) contenders(dir string) (all []*contender, err error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	for i, c := range candidates {
		add := func(program string) {
			j := job{Candidate: i, Dir: filepath.Join(dir, strconv.Itoa(len(all))), Items: s.items}
			all = append(all, &contender{candidate: c, program: program, job: j, rounds: map[workload][]round{}})
		}
		needed := slices.ContainsFunc(workloads, func(w workload) bool { return s.selects(w) && w.cache == c.cache })
		if needed && (c.isIn(s.against) || !c.isPeer()) {
			add(self)
		}
		if needed && !c.isPeer() && s.baseline != "" {
			c.name = "baseline"
			add(s.baseline)
		}
	}
	return all, nil
}

func (c candidate) isPeer() bool { return c.module != "" }

// inMode returns the caches or the durable stores. WeensyDB is the first.
func inMode(all []*contender, cache bool) []*contender {
	return slices.DeleteFunc(slices.Clone(all), func(c *contender) bool { return c.cache != cache })
}

// prepare fills the store and leaves its process suspended. A durable store is closed and opened again.
func (c *contender) prepare(ctx context.Context) (err error) {
	if err := os.Mkdir(c.job.Dir, 0o700); err != nil {
		return err
	}
	filling := c.job
	filling.Fill = true
	if c.child, err = startChild(ctx, c.program, filling); err != nil {
		return err
	}
	if c.cache {
		c.starts = append(c.starts, c.child.start)
		return nil
	}
	for range opens {
		if err := c.child.stop(); err != nil {
			return err
		}
		if c.child, err = startChild(ctx, c.program, c.job); err != nil {
			return err
		}
		c.starts = append(c.starts, c.child.start)
	}
	return nil
}

// compare measures a workload in alternating rounds. The first round is discarded, as a warm-up.
func (s settings) compare(w workload, group []*contender) error {
	for turn, i := range alternate.Rounds(1+s.rounds, len(group)) {
		c := group[i]
		o := order{Workload: w.name, Length: s.length}
		if turn == 0 && w.listed != 0 && !c.isPeer() {
			o.Length += time.Duration(s.items) * indexTime
		}
		r, err := c.child.measure(o)
		if err != nil {
			return fmt.Errorf("%s, %s: %w", w.name, c.name, err)
		}
		if turn > 0 {
			c.rounds[w] = append(c.rounds[w], r)
		}
	}
	if s.profiles == "" {
		return nil
	}
	name := strings.NewReplacer(",", "", "%", "", " ", "-").Replace(w.name) + ".pprof"
	_, err := group[0].child.measure(order{w.name, time.Duration(s.rounds) * s.length, filepath.Join(s.profiles, name)})
	return err
}
