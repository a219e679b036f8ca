//go:build linux

// Command profile tells where a server's processor time goes under the main loads, as
// a table:
//
//	go run ./profile
//
// The server is in this process, on one processor; another process, on the other one,
// puts the load on it.
package main

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"runtime/pprof"
	"strings"
	"time"

	"github.com/google/pprof/profile"

	"weensydb"
	"weensydb/bench/rival"
	"weensydb/load"
)

var (
	length = flag.Duration("time", 5*time.Second, "profiling time per workload")
	only   = flag.String("only", "", "profile only the workloads whose name contains this")
	keep   = flag.String("keep", "", "write the last profile to this `file`, for go tool pprof")
)

// loads are the rows, by name. The process that makes the load finds its own there.
var loads = []struct {
	name   string
	change func(*load.Config)
}{
	{"90% reads", func(*load.Config) {}},
	{"90% reads, pipeline 16", func(c *load.Config) { c.Pipeline = 16 }},
	{"100-key reads", func(c *load.Config) { c.Page, c.Reads = 100, 1 }},
	{"10 KB values", func(c *load.Config) { c.ValueSize, c.Keys = "10000", 10_000 }},
	{"100 KB values", func(c *load.Config) { c.ValueSize, c.Keys = "100000", 1000 }},
	{"2-key transactions", func(c *load.Config) { c.Transaction, c.Reads = 2, 0 }},
	{"transactions, pipeline 16", func(c *load.Config) { c.Transaction, c.Reads, c.Pipeline = 2, 0, 16 }},
}

// The process that makes the load is this program, told so by its environment.
const (
	targetVariable = "WEENSYDB_PROFILE_TARGET"
	loadVariable   = "WEENSYDB_PROFILE_LOAD"
)

func main() {
	flag.Parse()
	run := profileAll
	if os.Getenv(targetVariable) != "" {
		run = generate
	}
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "profile:", err)
		os.Exit(1)
	}
}

func profileAll() error {
	runtime.GOMAXPROCS(1)
	if err := rival.Stay(0); err != nil {
		return err
	}
	fmt.Printf("%s. Load average before: %s.\n\n", rival.Machine(), rival.LoadAverage())
	fmt.Printf("| Share of server CPU time, %% | %s |\n|---%s|\n", strings.Join(parts, " | "), strings.Repeat("|---", len(parts)))
	for _, l := range loads {
		if !strings.Contains(l.name, *only) {
			continue
		}
		shares, err := underLoad(l.name)
		if err != nil {
			return fmt.Errorf("%s: %w", l.name, err)
		}
		fmt.Printf("| %s |", l.name)
		for _, part := range parts {
			fmt.Printf(" %.0f |", 100*shares[part])
		}
		fmt.Println()
	}
	return nil
}

// underLoad profiles a new cache under a load.
func underLoad(name string) (map[string]float64, error) {
	db, err := weensydb.Open(weensydb.Config{Cache: true, Memory: 1 << 30, Memcache: []string{"127.0.0.1:0"}})
	if err != nil {
		return nil, err
	}
	defer db.Close()
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	generator := exec.Command(program)
	generator.Env = append(os.Environ(), targetVariable+"="+db.MemcacheAddr(), loadVariable+"="+name)
	generator.Stderr = os.Stderr
	stop, err := generator.StdinPipe()
	if err != nil {
		return nil, err
	}
	ready, err := generator.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := generator.Start(); err != nil {
		return nil, err
	}
	if _, err := ready.Read(make([]byte, 1)); err != nil {
		return nil, fmt.Errorf("the load generator did not start: %w", err)
	}
	var b bytes.Buffer
	if err := pprof.StartCPUProfile(&b); err != nil {
		return nil, err
	}
	time.Sleep(*length)
	pprof.StopCPUProfile()
	stop.Close()
	if err := generator.Wait(); err != nil {
		return nil, err
	}
	if *keep != "" {
		if err := os.WriteFile(*keep, b.Bytes(), 0o644); err != nil {
			return nil, err
		}
	}
	p, err := profile.Parse(&b)
	if err != nil {
		return nil, err
	}
	return divide(p), nil
}

// generate puts a load on a server until standard input ends.
func generate() error {
	if err := rival.Stay(1); err != nil {
		return err
	}
	c := load.DefaultConfig()
	for _, l := range loads {
		if l.name == os.Getenv(loadVariable) {
			l.change(&c)
		}
	}
	t := load.Target{Name: "server", Address: os.Getenv(targetVariable), Protocol: load.Meta}
	ctx := context.Background()
	if err := load.Fill(ctx, t, c); err != nil {
		return err
	}
	r, err := load.Start(ctx, t, c)
	if err != nil {
		return err
	}
	fmt.Println("ready")
	os.Stdin.Read(make([]byte, 1))
	_, err = r.Stop()
	return err
}
