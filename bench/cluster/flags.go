//go:build linux

package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"weensydb/internal/clients/load"
)

// parse reads the command line. It exits if a flag is unknown or malformed.
func parse(args []string, out, progress io.Writer) (*benchmark, error) {
	b := &benchmark{out: out, progress: progress, logs: io.Discard, args: args}
	flags := flag.NewFlagSet("cluster", flag.ExitOnError)
	b.programs.WeensyFlags(flags)
	flags.Lookup("memory").Usage += " in the comparison"
	flags.StringVar(&b.etcd, "etcd", "etcd", "the etcd `program`, version 3.4 or later")
	flags.StringVar(&b.etcdFlags, "etcd-flags", "", "more `flags` for each etcd member, separated by spaces")
	flags.StringVar(&b.baseline, "baseline", "", "compare with this WeensyDB `program` instead of etcd; -limping, -overload and -healthy take a comma-separated list, and keep etcd")
	flags.StringVar(&b.dir, "dir", ".", "create the data directories in this `directory`, which must be on a disk")
	only := flags.String("only", "", "run only this comma-separated `list` of: "+strings.Join(b.partNames(), ", "))
	flags.BoolVar(&b.rpc, "rpc", false, "compare the RPC API of a single node with a single etcd")
	flags.BoolVar(&b.pinned, "pin", false, "with -rpc: keep the servers on the first CPU, and call them from the second with a minimal client")
	flags.BoolVar(&b.shards, "shards", false, "compare three shards with one and with etcd (-only scaling), and measure moves (-only moves)")
	flags.BoolVar(&b.single, "single", false, "compare with a single durable WeensyDB node instead of etcd")
	flags.BoolVar(&b.hitRatio, "hitratio", false, "compare the hit ratio of a cluster with --evict any with that of --cache, and kill the leader; -memory defaults to 32M")
	flags.BoolVar(&b.latency, "latency", false, "measure independent clients; -only takes capacity, light and heavy, each also with -follower, and shared-follower")
	flags.BoolVar(&b.durable, "durable", false, "like -latency, for writes to a single node beside Valkey; the heavy load is half of the capacity")
	limping := flags.Bool("limping", false, "measure the recovery from a slow leader; needs root; -only takes "+strings.Join(limpingSuite.rows, ", "))
	overload := flags.Bool("overload", false, "measure a burst of retrying clients; needs root; -only takes "+strings.Join(overloadSuite.rows, ", "))
	healthy := flags.Bool("healthy", false, "compare pipelined writes with -baseline; needs root; -only takes "+strings.Join(healthySuite.rows, ", "))
	flags.BoolVar(&b.bulk, "bulk", false, "measure the bulk paths beside Valkey, by default with -keys 1000000 -size 200 -rounds 3 -rtt 20ms "+
		"-light 1000 -writes 0.3 -callers 128 and a -memory to match; -servers takes weensydb, baseline, valkey and valkey-durable; "+
		"-only takes "+strings.Join(namesOf(allBulkRows(), bulkRow.name), ", "))
	flags.Float64Var(&b.logged, "logged", 0.1, "with -bulk: `share` of the items that are overwritten before a follower is replaced")
	flags.StringVar(&b.valkeyFlags, "valkey-flags", "", "with -bulk: more `flags` for each Valkey server, separated by spaces")
	topologies := flags.String("topologies", "", "with -limping: measure only this comma-separated `list` of: "+strings.Join(limpingSuite.topologies, ", "))
	flags.IntVar(&b.parallel, "parallel", 1, "with -limping, -overload and -healthy: `number` of trials at a time, of those that mostly wait")
	flags.DurationVar(&b.limit, "limit", 20*time.Second, "with -limping and -overload: how long to wait for a recovery")
	flags.BoolVar(&b.egress, "egress", false, "with -limping and -overload: throttle only what a node sends, instead of both directions")
	flags.StringVar(&b.programs.Valkey, "valkey", "valkey-server", "the Valkey `program` of -durable, -bulk and -overload")
	flags.StringVar(&b.programs.Memcached, "memcached", "memcached", "the memcached `program` of -overload")
	flags.Float64Var(&b.writes, "writes", 0.1, "with -latency: `share` of the operations that are writes; unless given, 0.3 at the light load")
	flags.Float64Var(&b.lightRate, "light", 500, "with -latency: arrivals per second at the light and shared loads")
	flags.Float64Var(&b.heavyRate, "heavy", 0, "with -latency: arrivals per second at the heavy load; 0 means 70% of the capacity of the last server")
	flags.DurationVar(&b.rtt, "rtt", 0, "round-trip time to add between the nodes")
	flags.DurationVar(&b.fsync, "fsync", 0, "minimum duration of an fsync; needs FUSE")
	flags.BoolVar(&b.leaseReads, "lease-reads", false, "start the WeensyDB nodes with --lease-reads; -latency has the server \"leases\" instead")
	servers := flags.String("servers", "", "measure only this comma-separated `list` of: weensydb, etcd, with -latency also leases, with -durable valkey, "+
		"with -limping or -overload baseline, and with -overload memcached and valkey")
	flags.IntVar(&b.plan.Rounds, "rounds", 5, "number of rounds per row")
	flags.DurationVar(&b.plan.Length, "time", 1500*time.Millisecond, "measurement time per round; with -latency, 800ms; with -healthy, 3s")
	flags.DurationVar(&b.plan.Warm, "warm", 300*time.Millisecond, "warm-up time per round; with -latency, 100ms")
	flags.IntVar(&b.callers, "callers", 64, "number of concurrent callers; with -latency, 128 plus 96 per millisecond of -rtt and -fsync; with -healthy, 1024")
	flags.IntVar(&b.connections, "connections", 8, "number of connections that the callers share, except in the unpipelined rows")
	flags.IntVar(&b.data.keys, "keys", 10_000, "number of keys in the comparison")
	flags.IntVar(&b.data.size, "size", 100, "value size in the comparison, in bytes")
	flags.IntVar(&b.megabytes, "data", 1000, "`megabytes` of values stored for catch-up, failover and moves")
	flags.Float64Var(&b.full, "full", 0.95, "`share` of the memory for items that is used in catch-up and failover")
	flags.IntVar(&b.kills, "kills", 5, "number of times that the leader is killed")
	flags.StringVar(&b.profiles, "profile", "", "write CPU profiles of the WeensyDB nodes and the callers, for each row and round, to this `directory`")
	flags.StringVar(&b.jsonFile, "json", "", "also write the tables and each round of the comparison to this `file`, as JSON")
	verbose := flags.Bool("verbose", false, "copy the logs of the nodes to standard error")
	flags.BoolVar(&b.quick, "quick", false, "run one short round with little data, to check that the benchmark works")
	flags.Parse(args)
	given := map[string]bool{}
	flags.Visit(func(f *flag.Flag) { given[f.Name] = true })
	if *verbose {
		b.logs = progress
	}
	b.latency = b.latency || b.durable
	if b.latency {
		b.setLatencyDefaults(given)
	}
	if b.baseline != "" {
		b.baselines = strings.Split(b.baseline, ",")
	}
	switch {
	case *limping:
		b.suite = &limpingSuite
	case *overload:
		b.suite = &overloadSuite
	case *healthy:
		b.suite = &healthySuite
		b.setHealthyDefaults(given)
	}
	if b.bulk {
		b.setBulkDefaults(given)
	}
	if b.hitRatio && !given["memory"] {
		b.programs.Memory = "32M"
	}
	if b.quick {
		b.plan = load.Plan{Length: 10 * time.Millisecond, Rounds: 1}
		b.limit = time.Second
		b.callers, b.connections, b.data.keys, b.megabytes, b.kills = 4, 2, 100, 1, 1
		if b.bulk {
			b.data.keys = 2000 // enough for half of the slots to hold about half of them
		}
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
	case b.rtt < 0 || b.fsync < 0:
		return nil, errors.New("-rtt and -fsync must not be negative")
	case !(b.writes >= 0 && b.writes <= 1):
		return nil, errors.New("-writes must be from 0 to 1")
	case !(b.logged >= 0 && b.logged <= 1):
		return nil, errors.New("-logged must be from 0 to 1")
	case !isRate(b.lightRate) || !isRate(cmp.Or(b.heavyRate, 1)):
		return nil, fmt.Errorf("-light and -heavy must be from 1 to %d", maxRate)
	case count(b.rpc, b.shards, b.single, b.hitRatio, b.latency, b.bulk, *limping, *overload, *healthy) > 1:
		return nil, errors.New("-rpc, -shards, -single, -hitratio, -bulk, -limping, -overload, -healthy and -latency or -durable exclude each other")
	case b.parallel < 1 || b.limit <= 0:
		return nil, errors.New("-parallel and -limit must be positive")
	case b.suite != nil && (b.rtt > 0 || b.fsync > 0 || b.profiles != ""):
		return nil, errors.New("-rtt, -fsync and -profile do not apply to -limping, -overload or -healthy")
	case b.suite == nil && len(b.baselines) > 1:
		return nil, errors.New("only -limping, -overload and -healthy take several programs in -baseline")
	case b.rtt > 0 && (b.rpc || b.durable):
		return nil, errors.New("-rtt does not apply to the single servers of -rpc and -durable")
	case b.pinned && (!b.rpc || b.data.size > maxBareValue):
		return nil, fmt.Errorf("-pin needs -rpc, and a -size of at most %d", maxBareValue)
	case b.single && b.baseline != "":
		return nil, errors.New("-single and -baseline exclude each other")
	case b.leaseReads && (b.rpc || b.latency):
		return nil, errors.New("-lease-reads does not apply to -rpc or -latency")
	case b.profiles != "" && !b.bulk && b.plan.Length < time.Second:
		return nil, errors.New("-profile needs a -time of at least 1s")
	}
	if b.bulk {
		return b, b.chooseBulkCases(*only, *servers)
	}
	if b.suite != nil {
		return b, b.chooseTrials(*only, *topologies, *servers)
	}
	return b, b.choose(*only, *servers)
}

const maxRate = 1_000_000 // arrivals per second

func isRate(r float64) bool { return r >= 1 && r <= maxRate }

func count(conditions ...bool) (n int) {
	for _, holds := range conditions {
		if holds {
			n++
		}
	}
	return n
}

// setLatencyDefaults changes the defaults that differ with -latency.
func (b *benchmark) setLatencyDefaults(given map[string]bool) {
	if !given["time"] {
		b.plan.Length = 800 * time.Millisecond
	}
	if !given["warm"] {
		b.plan.Warm = 100 * time.Millisecond
	}
	b.heavyShare = 0.7
	if b.durable {
		b.heavyShare = 0.5
	}
	switch {
	case given["writes"]:
		b.lightWrites = b.writes
	case b.durable:
		b.writes, b.lightWrites = 1, 1
	default:
		b.lightWrites = 0.3 // for enough writes to have a 99th percentile
	}
	if !given["callers"] {
		b.callers = 128 + int(96*milliseconds(b.rtt+b.fsync))
	}
	b.connections = b.callers
}

// partNames returns the names that -only accepts.
func (b *benchmark) partNames() (names []string) {
	if b.shards {
		return []string{"scaling", "moves"}
	}
	if b.hitRatio {
		return nil
	}
	for _, r := range b.knownRows() {
		names = append(names, r.name())
	}
	if b.rpc || b.single || b.latency {
		return names
	}
	return append(names, "outage", "catch-up", "failover")
}

func (b *benchmark) knownRows() []row {
	isFollower := func(r row) bool { return r.follower }
	switch {
	case b.durable:
		return slices.DeleteFunc(latencyRows(), isFollower)
	case b.rpc:
		return rpcRows()
	case b.latency:
		return latencyRows()
	case b.single:
		return slices.DeleteFunc(allRows(), isFollower)
	}
	return allRows()
}

// choose applies -only and -servers.
func (b *benchmark) choose(only, servers string) error {
	parts, partsErr := subset("-only", only, b.partNames())
	known := []string{"weensydb", "etcd"}
	if b.durable {
		known = []string{"weensydb", "valkey"}
	} else if b.latency {
		known = append(known, "leases")
	}
	systems, systemsErr := subset("-servers", servers, known)
	if err := errors.Join(partsErr, systemsErr); err != nil {
		return err
	}
	b.rows = slices.DeleteFunc(b.knownRows(), func(r row) bool { return !slices.Contains(parts, r.name()) })
	b.withOurs = slices.Contains(systems, "weensydb")
	b.withLeases = slices.Contains(systems, "leases")
	b.withValkey = slices.Contains(systems, "valkey")
	b.scaling, b.moves = b.withOurs && slices.Contains(parts, "scaling"), b.withOurs && slices.Contains(parts, "moves")
	b.outage = slices.Contains(parts, "outage")
	compares := len(b.rows) > 0 || b.scaling || b.outage
	b.withEtcd = slices.Contains(systems, "etcd") && compares && b.baseline == "" && !b.single
	b.catchUp = b.withOurs && slices.Contains(parts, "catch-up")
	b.failover = b.withOurs && slices.Contains(parts, "failover")
	hasOurRows := b.withOurs && (len(b.rows) > 0 || b.outage)
	if b.baseline != "" && !hasOurRows {
		return errors.New("-baseline needs weensydb and a row of the comparison, and does not apply to -shards")
	}
	if !b.withOurs && !b.withLeases && !b.withEtcd && !b.withValkey {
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
