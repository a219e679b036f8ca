//go:build linux

package main

import (
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"flag"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"weensydb/bench/rival"
	"weensydb/bench/slow"
	"weensydb/internal/clients/load"
	"weensydb/internal/testutil"
)

func TestMain(m *testing.M) {
	slow.Main()
	m.Run()
}

// result has a rate, a latency of 1 ms and a processor time.
func result(rate, cpu float64) load.Result {
	return load.Result{Rate: rate, Latency: load.Latency{P99: 1000}, ServerCPU: cpu}
}

func sound() report {
	cluster := &replication{rows: []replicatedRow{
		{name: "replicated sets", rate: 9.96, p99: 0.5, cpu: 0.5},
		{name: "replicated locks", rate: 2, p99: 2, cpu: 1.5},
	}}
	reads := contest{name: "reads"}
	slow, fast := []load.Result{result(50, 30)}, []load.Result{result(100, 20)}
	return report{
		Command: "go run ./matrix", Machine: "a machine", Load: "0.5",
		rows: []row{
			{reads, memcached, []load.Result{result(100, 10), result(110, 11)}, []load.Result{result(100, 20), result(100, 20)}},
			{reads, plainLRU, []load.Result{result(100, 12)}, fast},
			{contest{name: "sets & more"}, redis, slow, fast},
		},
		Recoveries: []recovery{{restart{items: 1_000_000, size: 984}, true, ours, load.Sample{3}}},
		Footprints: []footprint{{ours, load.Sample{39.4}, 45}, {pogocache, load.Sample{30}, 20}, {baseline, load.Sample{40}, 50}},
		Backlogs:   []backlog{{ours, 120, 110, 130}, {valkey, 100, 100, 104}},
		Expiries:   []expiry{{ours, 1, 3, 100}, {memcached, 1, 2, 90}, {baseline, 1, 30, 100}},
		Cluster:    cluster,
	}
}

func TestReplace(t *testing.T) {
	document := filepath.Join(t.TempDir(), "results.md")
	if err := sound().replace(document); err != nil {
		t.Fatal(err)
	}
	content, err := os.ReadFile(document)
	if err != nil {
		t.Fatal(err)
	}
	text := string(content)
	for _, want := range []string{
		"| reads | memcached | 0.53 (0.50 to 0.55) | 1.05 (1.00 to 1.10) | 1.00 (1.00 to 1.00) | 10.50 : 20.00 | 105 : 100 | 0 : 0 |\n",
		"after a reboot | WeensyDB | 3.00 | 3.00 |\n",
		"| Pogocache | 30.0 | 20.0 |\n",
		"| Valkey | 120 : 100 (1.20) | 110 : 100 (1.10) | 130 : 104 (1.25) |\n",
		"| memcached | 1.0 | 2.0 | 90 |\n",
		`loses

- sets & more, to Redis: CPU time 1.50, throughput 0.50
- replicated locks, to etcd: CPU time 1.50, p99 2.00
- memory per item, to Pogocache: 39 : 30 bytes
- total memory at 100,000 items, to Pogocache: 45 : 20 MB
- memory of a backlog, to Valkey: 120 : 100 MiB
- slowest set during mass expiry, to memcached: 3.0 : 2.0 ms

`,
	} {
		if strings.Count(text, want) != 1 {
			t.Errorf("%q is not there once:\n%s", want, text)
		}
	}
	drawing, err := os.Open(filepath.Join(filepath.Dir(document), picture))
	if err != nil {
		t.Fatal(err)
	}
	defer drawing.Close()
	texts := ""
	for decoder := xml.NewDecoder(drawing); ; {
		token, err := decoder.Token()
		if err == io.EOF {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		if data, ok := token.(xml.CharData); ok {
			texts += string(data)
		}
	}
	// The chart shows only the fastest peer of each load.
	if !strings.Contains(texts, "sets & more vs. Redis") || !strings.Contains(texts, "reads vs. memcached-plain") || strings.Count(texts, "reads vs.") != 1 {
		t.Error(texts)
	}
}

func TestReadReplication(t *testing.T) {
	ours, theirs := []load.Result{result(300, 10)}, []load.Result{result(100, 20)}
	sets := rival.ComparedRow{Name: "sets", Results: [][]load.Result{ours, theirs}}
	encoded, err := json.Marshal(rival.Comparison{Tables: "tables", Rows: []rival.ComparedRow{sets}})
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "cluster.json")
	if err := os.WriteFile(path, encoded, 0o600); err != nil {
		t.Fatal(err)
	}
	got, err := readReplication("gRPC", path)
	want := &replication{"tables", []replicatedRow{{name: "gRPC sets", rate: 3, p99: 1, cpu: 0.5}}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v (error: %v)", got, want, err)
	}
}

func TestChoose(t *testing.T) {
	for only, want := range map[string]string{
		"pipeline":       "pipeline",
		"durable,100kb":  "100kb durable",
		"durable sets, ": "durable-pipeline durable-500 durable-single durable-slow-disk durable-large durable-pipeline-large",
		"pipeline,typo":  "",
	} {
		chosen, err := choose(parts(), only)
		var ids []string
		for _, p := range chosen {
			ids = append(ids, p.id)
		}
		if got := strings.Join(ids, " "); got != want || (err != nil) != (want == "") {
			t.Errorf("-only %q selects %q, want %q (error: %v)", only, got, want, err)
		}
	}
}

// TestRun measures every row briefly, with Debian's peers, one that is missing and one that exits.
func TestRun(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.NeedTools(t, "memcached", "redis-server", "etcd")
	if runtime.NumCPU() < 2 {
		testutil.Lacks(t, "two CPUs")
	}
	saved := programs
	t.Cleanup(func() { programs, moreCaches, moreDurable = saved, nil, nil; rival.Unpin() })
	programs.Source = "../.."
	if err := programs.Build(t.TempDir()); err != nil {
		t.Fatal(err)
	}
	for name, value := range map[string]string{
		"dir": t.TempDir(), "baseline": programs.WeensyDB, "memory": "512M", "pogocache": "no-such-program", "valkey": "",
		"rounds": "1", "time": "5ms", "warm": "1ms", "connections": "4", "cluster": "sets",
		"keys": "100", "items": "200", "memory-items": "1000", "recover": "100", "idle": "10", "expiring": "100",
		"snapshot-keys": "1000", "snapshot-rounds": "1", "snapshot-rate": "100", "backlog": "700",
	} {
		old := flag.Lookup(name).Value.String()
		t.Cleanup(func() { flag.Set(name, old) })
		if err := flag.Set(name, value); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(
		flag.Set("peer", "other,redis,redis-server --bind 127.0.0.1 --port {port} --dir {dir}"),
		flag.Set("durable-peer", "broken,redis,false {port}"),
	); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	err := run(t.Context(), &out, io.Discard)
	if errors.Is(err, rival.ErrInMemory) {
		testutil.Lacks(t, "a temporary directory on a disk: "+err.Error())
	}
	if err == nil || !strings.HasPrefix(err.Error(), "durable sets: broken exited") {
		t.Errorf("error %v, want one for the durable rows", err)
	}
	for _, want := range []string{
		`Not measured: Pogocache \(no-such-program not found\); Valkey \(no program given\); durable sets \(broken exited`,
		`\| 90% reads \| memcached-plain \| \d`, `\| 2-key transactions \| Redis \| \d`,
		`(?s)with 200 keys.*\| 100-key reads \| other \| \d`, `\| sets \| [\d,]+ : [\d,]+ \| \d`,
		`from a snapshot, 100 items of 100 bytes, after a restart \| baseline \| \d`, `\| baseline \| -?\d`, `idle connections : none \|\n.*\n\| WeensyDB \| -?\d`,
		`\| sessions of 20 KB \| Redis \| \d`, `\| counters \| Redis \| \d`, `\| jobs \| Redis \| \d`,
		`\| jobs with one retry \| Redis \| \d`, `under traffic \|\n.*\n\| Redis \| \d`,
		`with snapshots \| Redis \| \d`, `\| sets that evict, pipeline 16 \| no quotas \| \d`,
		`Reclaimed by the end, % \|\n.*\n\| WeensyDB \| \d.*\n\| memcached \| \d`,
	} {
		if !regexp.MustCompile(want).MatchString(out.String()) {
			t.Errorf("no match for %s in\n%s", want, &out)
		}
	}
}

func TestMissesFailARow(t *testing.T) {
	s := new(rival.Server)
	turn := rival.Turn{On: s, Measure: func(context.Context, int) ([]load.Result, error) {
		return []load.Result{{Operations: 10, Misses: 1}}, nil
	}}
	if _, err := takeTurns(t.Context(), []rival.Turn{turn}); err == nil || !strings.Contains(err.Error(), "misses") {
		t.Errorf("error %v, want one that counts the misses", err)
	}
}
