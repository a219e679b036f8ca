//go:build linux

package main

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/bench/rival"
	"weensydb/bench/slow"
	"weensydb/internal/clients/load"
	"weensydb/internal/testutil"
)

const positive = `[\d,.]*[1-9][\d,.]*`

func TestMain(m *testing.M) {
	slow.Main()
	trialMain()
	os.Exit(m.Run())
}

// quick runs the benchmark against real clusters, and checks that its output matches each pattern.
func quick(t *testing.T, program string, flags []string, patterns ...string) {
	if !slices.Contains(flags, "-pin") { // which affects the whole process
		t.Parallel()
	}
	var out strings.Builder
	args := append([]string{"-quick", "-weensydb", program, "-memory", "64M", "-dir", t.TempDir()}, flags...)
	if err := run(t.Context(), args, &out, io.Discard); errors.Is(err, rival.ErrInMemory) {
		testutil.Lacks(t, "a temporary directory on a disk: "+err.Error())
	} else if err != nil {
		t.Fatal(err)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(out.String()) {
			t.Errorf("no match for %s in\n%s", pattern, &out)
		}
	}
}

func needNamespaces(t *testing.T) {
	testutil.NeedTools(t, "ip", "tc", "nsenter")
	if os.Getuid() != 0 {
		testutil.Lacks(t, "root, to create network namespaces")
	}
}

func TestQuick(t *testing.T) {
	programs := rival.Programs{Source: "../.."}
	if err := programs.Build(t.TempDir()); err != nil {
		t.Fatal(err)
	}
	t.Run("comparison", func(t *testing.T) {
		testutil.NeedTools(t, "etcd")
		var names []string
		patterns := []string{`; etcd 3\.\d+`, `follower : leader \| WeensyDB \| etcd \|\n.*\n\| sets \| [\d,.]+ \| [\d,.]+ \|`}
		for _, r := range allRows() {
			names = append(names, r.name())
			patterns = append(patterns, `\| `+r.name()+` \| `+positive+` : `+positive+` \| [\d,.]+ \| `+positive+` : `+positive)
		}
		quick(t, programs.WeensyDB, []string{"-only", strings.Join(names, ",")}, patterns...)
	})
	t.Run("rpc", func(t *testing.T) {
		testutil.NeedTools(t, "etcd")
		var patterns []string
		for _, r := range rpcRows() {
			patterns = append(patterns, `\| `+r.name()+` \| `+positive+` : `+positive)
		}
		quick(t, programs.WeensyDB, []string{"-rpc"}, patterns...)
	})
	t.Run("pinned", func(t *testing.T) {
		testutil.NeedTools(t, "etcd")
		if runtime.NumCPU() < 2 {
			testutil.Lacks(t, "two CPUs")
		}
		quick(t, programs.WeensyDB, []string{"-rpc", "-pin", "-only", "sets,gets"}, `\| gets \| `+positive+` : `+positive)
	})
	t.Run("shards", func(t *testing.T) {
		testutil.NeedTools(t, "etcd")
		quick(t, programs.WeensyDB, []string{"-shards"}, `\| sets \| 3 shards \| 12 \| `+positive, `\| transactions \| etcd \| 4 \| `+positive, `\| copying \| `+positive)
	})
	t.Run("baseline", func(t *testing.T) {
		quick(t, programs.WeensyDB, []string{"-baseline", programs.WeensyDB, "-only", "gets-follower"},
			`WeensyDB : baseline \|.*\n.*\n\| gets-follower \|  \| `+positive)
	})
	t.Run("latency", func(t *testing.T) {
		testutil.NeedTools(t, "etcd")
		const atLeast20 = `([2-9]\d|[\d,]{3,})\.` // milliseconds: a write at a follower takes two round trips
		quick(t, programs.WeensyDB, []string{"-latency", "-rtt", "10ms", "-writes", "1", "-only", "light-follower,shared-follower", "-servers", "weensydb,etcd"},
			`callers of one client \| WeensyDB \| `+atLeast20,
			`writes \| follower \| WeensyDB \| `+atLeast20, `writes \| follower \| etcd \| `+atLeast20)
	})
	t.Run("durable", func(t *testing.T) {
		testutil.NeedTools(t, "redis-server")
		quick(t, programs.WeensyDB, []string{"-durable", "-valkey", "redis-server", "-only", "capacity,light"},
			`\| single node \| WeensyDB \| `+positive, `writes \| single node \| Valkey \| `+positive)
	})
	t.Run("hitratio", func(t *testing.T) {
		quick(t, programs.WeensyDB, []string{"-hitratio", "-memory", "16M"}, `\| at the end \| `+positive+` \| `+positive+` \| \+0\.00`, `After 0 requests,`)
	})
	t.Run("limping", func(t *testing.T) {
		needNamespaces(t)
		quick(t, programs.WeensyDB, []string{"-limping", "-only", "fsync-2s,large-packets", "-topologies", "3-voters", "-servers", "weensydb"},
			`\| fsync-2s \| 3-voters \| WeensyDB \| (\d|not within)`, `\| large-packets \| .* of 2 \|`)
	})
	t.Run("overload", func(t *testing.T) {
		needNamespaces(t)
		testutil.NeedTools(t, "etcd")
		quick(t, programs.WeensyDB, []string{"-overload", "-only", "single-disk,rpc-links,follower-gets,tls-cpu", "-servers", "weensydb,etcd"},
			`\| single-disk \| etcd \| `+positive, `\| rpc-links \| WeensyDB \| `+positive,
			`\| follower-gets \| WeensyDB \| `+positive, `\| tls-cpu \| WeensyDB \| `+positive)
	})
	t.Run("healthy", func(t *testing.T) {
		needNamespaces(t)
		quick(t, programs.WeensyDB, []string{"-healthy", "-only", "loopback", "-baseline", programs.WeensyDB},
			`\| loopback \| WeensyDB \| `+positive+` \| [\d,.]+ \| \d+ \| \d+ \|`)
	})
	t.Run("bulk", func(t *testing.T) {
		const rows = "restore-rtt,shard-clients,follower,archive"
		profiles := t.TempDir()
		var patterns []string
		for name := range strings.SplitSeq(rows, ",") {
			patterns = append(patterns, `\| `+name+` \| weensydb \| `+positive+` \| [a-z-]+ \d`)
		}
		quick(t, programs.WeensyDB, []string{"-bulk", "-servers", "weensydb", "-only", rows, "-profile", profiles}, patterns...)
		profile, err := os.ReadFile(filepath.Join(profiles, "follower-weensydb-1-new-node-node3.prof"))
		if len(profile) == 0 {
			t.Errorf("the new node has no profile (error: %v)", err)
		}
	})
	t.Run("bulk-valkey", func(t *testing.T) {
		testutil.NeedTools(t, "redis-server") // it lacks Valkey's slot migration
		flags := []string{"-bulk", "-valkey", "redis-server", "-servers", "valkey,valkey-durable", "-only", "restore,follower-rtt"}
		quick(t, programs.WeensyDB, flags, `\| restore \| valkey \| 2,000`, `\| follower-rtt \| valkey-durable \| 2,000`)
	})
	t.Run("outage", func(t *testing.T) {
		testutil.NeedTools(t, "etcd")
		quick(t, programs.WeensyDB, []string{"-only", "outage"},
			`\| killed \| WeensyDB \| `+positive, `\| silent \| etcd \| `+positive)
	})
	t.Run("recovery", func(t *testing.T) {
		quick(t, programs.WeensyDB, []string{"-only", "catch-up,failover"},
			`catches up \| `+positive+` \| `+positive, `\| new node \| `+positive, `acknowledged write \| `+positive)
	})
}

func TestFailedOperationsAreCounted(t *testing.T) {
	refused := errors.New("refused")
	calls := 0
	failed := make(chan struct{})
	p := &pool{callers: []*caller{{}}}
	traffic := p.start(t.Context(), func(*caller, context.Context) error {
		if calls++; calls <= 3 {
			return refused
		} else if calls == 4 {
			close(failed)
		}
		return nil
	})
	<-failed
	traffic.take() // failures during the warm-up count too
	if err := traffic.stop(); !errors.Is(err, refused) || !strings.Contains(err.Error(), ": 3,") {
		t.Errorf("got %v, want 3 failures", err)
	}
}

func TestPercentiles(t *testing.T) {
	traffic := &traffic{tallies: make([]tally, 2)}
	for i := 200; i > 0; i-- {
		traffic.tallies[i%2].add(time.Duration(i)*time.Microsecond, nil)
	}
	if r := traffic.take(); r.Operations != 200 || r.Latency.P50 != 100 || r.Latency.P99 != 198 || r.Latency.Most != 200 {
		t.Errorf("%+v", r)
	}
	if r := traffic.take(); r.Operations != 0 {
		t.Errorf("%d operations were counted twice", r.Operations)
	}
}

// The ranks are those in tables of the sign test.
func TestMedianInterval(t *testing.T) {
	for n, want := range map[int]string{5: "", 6: "3.5 (1.0 to 6.0)", 9: "5.0 (2.0 to 8.0)", 35: "18.0 (12.0 to 24.0)"} {
		var ranks load.Sample
		for rank := n; rank > 0; rank-- {
			ranks = append(ranks, float64(rank))
		}
		if got := rival.MedianInterval(ranks).Show(1); got != want {
			t.Errorf("%d values: got %q, want %q", n, got, want)
		}
	}
}

func TestInvalidFlags(t *testing.T) {
	for args, want := range map[string]string{
		"-only set":                    `"set" is not one of sets,`,
		"-servers redis":               `"redis" is not one of`,
		"-servers etcd -only failover": "only for weensydb",
		"-baseline old -shards":        "-baseline needs",
		"-rounds 0":                    "must be positive",
		"-keys 100":                    "two keys",
		"-size 3":                      "at least 4",
		"-full 0":                      "-full",
		"-profile p -time 500ms":       "at least 1s",
		"-rtt -1ms":                    "must not be negative",
		"-latency -writes 2":           "from 0 to 1",
		"-latency -light 0":            "-light and -heavy",
		"-latency -shards":             "exclude each other",
		"-durable -rtt 1ms":            "does not apply",
		"-durable -valkey /nowhere":    "give its path with -valkey",
		"-limping -overload":           "exclude each other",
		"-limping -topologies 4":       `"4" is not one of 3-voters,`,
		"-limping -parallel 0":         "must be positive",
		"-overload -rtt 1ms":           "do not apply",
		"-healthy -servers etcd":       "none of the selected rows",
		"-bulk -shards":                "exclude each other",
		"-bulk -rtt 0":                 "need a positive -rtt",
		"-bulk -logged 2":              "from 0 to 1",
		"-bulk -servers baseline":      `"baseline" is not one of`,
		"-baseline a,b":                "several programs",
		"-etcd /nowhere/etcd":          "give its path with -etcd",
	} {
		if err := run(t.Context(), strings.Fields(args), io.Discard, io.Discard); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", args, err, want)
		}
	}
}
