//go:build linux

// Command cluster measures three WeensyDB nodes beside a three-member etcd, then WeensyDB's
// catch-up and failover with a large data set, and prints the results as Markdown:
//
//	go run ./cluster -dir /tmp -etcd /path/to/etcd
//
// With -rpc it compares the RPC API of a single node with a single etcd instead, and with
// -shards it compares three shards with one. With -baseline, another build replaces etcd.
// With -latency it measures independent clients at fixed rates, and -durable does so for a single
// node beside Valkey. -rtt and -fsync add a delay between the nodes and a slow disk to any of these.
// With -hitratio it compares the hit ratio of a cluster that evicts with that of a cache.
// -limping measures the recovery from a slow leader, -overload that from a burst of retrying clients,
// and -healthy the throughput of pipelines without a fault.
// -bulk measures restores, the addition of a shard and the replacement of a follower, beside Valkey.
// All nodes and the callers run on this machine and share its CPUs and one disk.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"weensydb/bench/rival"
	"weensydb/bench/slow"
	"weensydb/internal/clients/load"
)

// A benchmark is one run of the program.
type benchmark struct {
	programs  rival.Programs
	etcd      string
	etcdFlags string
	baseline  string
	dir       string
	profiles  string
	jsonFile  string
	plan      load.Plan

	callers, connections int
	data                 dataSet

	megabytes int     // of values, for catch-up and failover
	full      float64 // the share of the memory for items that they take
	kills     int

	rows                []row
	catchUp, failover   bool
	outage              bool
	scaling, moves      bool
	withOurs, withEtcd  bool
	withMemcached       bool
	withLeases          bool // as a further system
	rpc, pinned, shards bool
	latency, single     bool
	durable, withValkey bool
	leaseReads          bool
	hitRatio, quick     bool

	writes, lightWrites  float64 // share of the operations of -latency
	lightRate, heavyRate float64 // arrivals per second
	heavyShare           float64 // of the capacity, without a heavyRate

	suite     *suite // of -limping, -overload or -healthy, or nil
	trials    []trial
	baselines []string // the programs of -baseline; only a suite takes several
	parallel  int
	limit     time.Duration // for a recovery
	egress    bool

	bulk        bool
	bulkCases   []*bulkCase
	valkeyFlags string
	logged      float64 // the share of the items that are overwritten before a follower is replaced

	hosts       *slow.Hosts                          // for the groups of a trial
	mount       func(dir string) (*slow.Disk, error) // likewise
	certificate string                               // likewise

	rtt, fsync  time.Duration
	network     *slow.Network // nil without -rtt
	measuredRTT time.Duration

	out, progress, logs io.Writer

	args     []string            // the command line
	compared []rival.ComparedRow // for -json
}

func main() {
	slow.Main()
	trialMain()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "cluster:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string, out, progress io.Writer) error {
	b, err := parse(args, out, progress)
	if err != nil {
		return err
	}
	if err := b.printHeading(); err != nil {
		return err
	}
	if b.dir, err = os.MkdirTemp(b.dir, "cluster-"); err != nil {
		return err
	}
	defer os.RemoveAll(b.dir)
	if b.dir, err = filepath.Abs(b.dir); err != nil {
		return err
	}
	if b.withOurs || b.withLeases {
		if err := b.programs.Build(b.dir); err != nil {
			return err
		}
	}
	if b.withLeases && !hasLeaseReads(b.programs.WeensyDB) {
		fmt.Fprintln(progress, "this build has no --lease-reads, and is measured only without it")
		b.withOurs, b.withLeases = true, false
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
	if b.suite != nil {
		return b.runSuite(ctx)
	}
	stopNetwork, err := b.slowNetwork()
	if err != nil {
		return err
	}
	defer stopNetwork()
	unmount, err := b.slowDisk()
	if err != nil {
		return err
	}
	defer unmount()
	if b.bulk {
		return b.measureBulk(ctx)
	}
	if b.latency {
		return b.measureLatency(ctx)
	}
	if b.hitRatio {
		return b.measureHitRatio(ctx)
	}
	if len(b.rows) > 0 {
		if err := b.compare(ctx); err != nil {
			return err
		}
	}
	if b.outage {
		if err := b.measureOutages(ctx); err != nil {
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
func (b *benchmark) printHeading() error {
	versions := b.programs.Revision()
	for _, program := range b.baselines {
		versions += "; baseline " + filepath.Base(program)
	}
	if b.withEtcd {
		version, err := etcdVersion(b.etcd)
		if err != nil {
			return fmt.Errorf("%w; give its path with -etcd, or use -servers weensydb", err)
		}
		versions += "; " + version
	}
	if b.withValkey {
		if err := rival.Find(b.programs.Valkey); err != nil {
			return fmt.Errorf("%w; give its path with -valkey, or use -servers weensydb", err)
		}
		versions += "; Valkey " + rival.Version(b.programs.Valkey)
		if b.durable || b.suite != nil {
			versions += " with appendfsync always"
		}
	}
	if b.withMemcached {
		if err := rival.Find(b.programs.Memcached); err != nil {
			return fmt.Errorf("%w; give its path with -memcached, or use -servers weensydb", err)
		}
		versions += "; memcached " + rival.Version(b.programs.Memcached)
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
		rival.Machine(), disk, sync.Seconds()*1000, versions, rival.LoadAverage(), rival.Command(append([]string{"go", "run", "./cluster"}, b.args...)...))
	return nil
}
