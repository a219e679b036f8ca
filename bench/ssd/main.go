//go:build linux

// Command ssd compares "weensydb memcached" with memcached's extstore on data that is ten times
// the memory. With -restart, it times the stop and the warm start of a full cache instead. With
// -bandwidth, it counts the values that each server keeps and returns on a slow volume.
//
//	go run ./ssd -memcached PROGRAM
//	go run ./ssd -memcached '' -only large/zipf/get    # WeensyDB alone, one workload
//	go run ./ssd -memcached PROGRAM -restart
//	go run ./ssd -memcached PROGRAM -bandwidth 125
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"time"

	"weensydb/bench/rival"
	"weensydb/bench/slow"
)

// tunedMemcached is for two CPUs. Small pages raise the hit ratio of a full file, and frequent
// recaching saves reads under a skewed load.
const tunedMemcached = "-t 2 -o ext_threads=16,ext_recache_rate=10,ext_page_size=8"

type options struct {
	rival.Programs
	weensyArgs, memcachedArgs string

	dir         string
	only        *regexp.Regexp
	memory      int // MiB
	rounds      int
	length      time.Duration
	connections int
	rate        int
	restart     bool
	bandwidth   int // MiB/s
	stats       bool
	pin         bool
}

func main() {
	slow.Main()
	// The page cache evictor must not queue behind the load in Go's scheduler.
	runtime.GOMAXPROCS(runtime.NumCPU() + 2)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:], os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "ssd:", err)
		os.Exit(1)
	}
}

func parse(args []string) (o options, err error) {
	flags := flag.NewFlagSet("ssd", flag.ExitOnError)
	flags.StringVar(&o.WeensyDB, "weensydb", "", "the WeensyDB `program`; built from source if empty")
	flags.StringVar(&o.Source, "source", "..", "WeensyDB's source `directory`")
	flags.StringVar(&o.Memcached, "memcached", "memcached", "the memcached `program`; empty to measure only WeensyDB")
	flags.StringVar(&o.weensyArgs, "weensydb-args", "", "more `arguments` for WeensyDB")
	flags.StringVar(&o.memcachedArgs, "memcached-args", "", "more `arguments` for memcached, which override the tuned ones")
	flags.StringVar(&o.dir, "dir", os.TempDir(), "`directory` for the servers' files")
	only := flags.String("only", "", "run only the workloads that match this `pattern`: {large,small}/{zipf,uniform}/{get,multi},\nrestart/{100,20000}, or volume/{20000,1000000}/{paced,burst}")
	flags.IntVar(&o.memory, "m", 0, "memory of each server in `MiB`; data and files scale with it (default 64, or 1024 with -restart)")
	flags.IntVar(&o.rounds, "rounds", 3, "rounds per workload")
	flags.DurationVar(&o.length, "length", 2*time.Second, "length of each half of a round: saturated, then paced")
	flags.IntVar(&o.connections, "connections", 16, "connections of the load")
	flags.IntVar(&o.rate, "rate", 5000, "keys per second of the paced load")
	flags.BoolVar(&o.restart, "restart", false, "time the stop and the warm start of a full cache")
	flags.IntVar(&o.bandwidth, "bandwidth", 0, "count the values that are kept and returned on a simulated volume of this many `MiB/s`")
	flags.BoolVar(&o.stats, "stats", false, "print each server's extstore statistics after a workload")
	flags.BoolVar(&o.pin, "pin", false, "run the servers with one thread on CPU 0, and the load on CPU 1")
	flags.Parse(args)
	if o.memory == 0 {
		o.memory = 64
		if o.restart {
			o.memory = 1024
		}
	}
	if flags.NArg() > 0 {
		return o, fmt.Errorf("unexpected argument %q", flags.Arg(0))
	}
	if min(o.memory, o.rounds, o.connections, o.rate) < 1 || o.length <= 0 {
		return o, errors.New("-m, -rounds, -length, -connections and -rate must be positive")
	}
	if o.bandwidth < 0 || o.bandwidth > 0 && o.restart {
		return o, errors.New("-bandwidth must be positive, and excludes -restart")
	}
	o.only, err = regexp.Compile(*only)
	return o, err
}

func run(ctx context.Context, args []string, out io.Writer) error {
	o, err := parse(args)
	if err != nil {
		return err
	}
	fileSystem, err := rival.FileSystem(o.dir)
	if o.restart && errors.Is(err, rival.ErrInMemory) { // where memcached's manual puts the file
		fileSystem = "a RAM disk"
	} else if err != nil {
		return err
	}
	selected := o.workloads()
	if len(selected) == 0 {
		return fmt.Errorf("no workload matches %q", o.only)
	}
	if o.dir, err = os.MkdirTemp(o.dir, "ssd"); err != nil {
		return err
	}
	defer os.RemoveAll(o.dir)
	programDir, err := os.MkdirTemp("", "ssd") // a RAM disk may be mounted with noexec
	if err != nil {
		return err
	}
	defer os.RemoveAll(programDir)
	if err := o.Build(programDir); err != nil {
		return err
	}
	fmt.Fprintf(out, "%s; %s; load average %s\n%s\n", rival.Machine(), fileSystem, rival.LoadAverage(), o.Revision())
	if o.Memcached != "" {
		fmt.Fprintln(out, "memcached", rival.Version(o.Memcached))
	}
	compare := o.compareLoad
	if o.restart {
		compare = o.compareRestart
	} else if o.bandwidth > 0 {
		compare = o.compareVolume
	} else if o.pin {
		runtime.GOMAXPROCS(1)
		if err := rival.Stay(1); err != nil {
			return err
		}
	}
	for _, w := range selected {
		if err := compare(ctx, w, out); err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}
	}
	return nil
}

// rivals returns the servers for w. Each keeps its data in {dir}/file.
func (o *options) rivals(w workload) (rivals []rival.Rival, err error) {
	common := fmt.Sprintf("-l 127.0.0.1 -p {port} -U 0 -m %d", o.memory)
	ours, theirs := "-e {dir}/file", "-e {dir}/file"
	if !o.restart {
		path := fmt.Sprintf("-o ext_path={dir}/file:%dM", w.file)
		ours, theirs = path, tunedMemcached+" "+path
		if o.bandwidth == 0 { // memcached has no timeout, and a server is suspended while the other has its turn
			ours += ",ext_timeout=60s"
		}
		if o.pin {
			theirs += " -t 1"
		}
	}
	if os.Getuid() == 0 {
		theirs += " -u root"
	}
	commands := [][]string{{"WeensyDB,memcache,", o.WeensyDB, "memcached", common, ours, o.weensyArgs}}
	if o.Memcached != "" {
		commands = append(commands, []string{"memcached,memcache,", o.Memcached, common, theirs, o.memcachedArgs})
	}
	for _, command := range commands {
		r, err := rival.Parse(strings.Join(command, " "))
		if err != nil {
			return nil, err
		}
		rivals = append(rivals, r)
	}
	return rivals, nil
}
