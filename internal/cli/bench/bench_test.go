package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
	"weensydb/internal/testutil/clitest"
	"weensydb/load"
)

func TestBench(t *testing.T) {
	weensy, memcache := clitest.Open(t)
	small := []string{"bench", "--server", weensy, "--keys", "100", "--warm", "0s", "--time", "50ms"}
	got := clitest.Invoke(t, "", small...)
	if got.Code != exit.CodeOK || !strings.Contains(got.Stdout, weensy+" (weensy)") || strings.Contains(got.Stdout, "\nratio") {
		t.Errorf("%+v", got)
	}
	got = clitest.Invoke(t, "", append(small, "--vs", memcache, "--meta", "--rounds", "3", "--transaction", "2")...)
	if got.Code != exit.CodeOK || !strings.Contains(got.Stdout, memcache+" (meta)") || !strings.Contains(got.Stdout, "\nratio") {
		t.Errorf("%+v", got)
	}
	got = clitest.Invoke(t, "", append(small, "--json")...)
	var report benchReport
	if err := json.Unmarshal([]byte(got.Stdout), &report); err != nil || len(report.Results) != 1 || report.Results[0][0].Operations == 0 {
		t.Errorf("%+v (error: %v)", got, err)
	}
}

func TestBenchSaysWhatIsWrong(t *testing.T) {
	weensy, _ := clitest.Open(t)
	for _, c := range clitest.Sample([]struct {
		args []string
		code int
		want []string
	}{
		{[]string{"--reads", "2", "--value-size", "x", "--time", "0s", "--threads", "60"}, exit.CodeUsage, []string{"reads 2", "value size x", "--time 0s", "threads 60"}},
		{[]string{"--server", "unix:/nowhere"}, exit.CodeUnreachable, []string{"unix:/nowhere"}},
		{[]string{"--server", clitest.Script(t, "HTTP/1.1 400 Bad Request\r\n")}, exit.CodeUnreachable, []string{"an unknown protocol"}},
		{[]string{"--server", weensy, "--time", "50ms", "--no-fill", "--value-size", "2000000", "--reads", "0"}, exit.CodeRefused, []string{"SERVER_ERROR object too large"}},
		{[]string{"--server", weensy, "--time", "50ms", "--value-size", "2000000", "--keys", "10"}, exit.CodeRefused, []string{"10 of 10 keys were not set: SERVER_ERROR object too large"}},
	}) {
		got := clitest.Invoke(t, "", append([]string{"bench"}, c.args...)...)
		for _, want := range c.want {
			if got.Code != c.code || !strings.Contains(got.Stderr, want) {
				t.Errorf("%q: %+v, want %q", c.args, got, want)
			}
		}
	}
}

// TestBenchInterrupted: what was measured so far is printed.
func TestBenchInterrupted(t *testing.T) {
	_, memcache := clitest.Open(t)
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		defer cancel()
		for range 1000 {
			_, after, _ := strings.Cut(clitest.Invoke(t, "", "stats", "--server", memcache).Stdout, "cmd_get ")
			if n, _ := strconv.Atoi(strings.Fields(after + " 0")[0]); n > 100 {
				return
			}
			time.Sleep(10 * time.Millisecond)
		}
	}()
	var stdout bytes.Buffer
	s := session.New(nil, &stdout, os.Stderr)
	c := Command{
		Target: session.Target{Server: memcache, Timeout: time.Minute}, Connections: 2, Pipeline: 1, Threads: 1,
		Keys: 10, KeySize: "16", ValueSize: "10", Reads: 1, Page: 1, Fill: true, JSON: true, Time: time.Hour,
	}
	err := c.run(ctx, s)
	var report benchReport
	if err := json.Unmarshal(stdout.Bytes(), &report); err != nil {
		t.Fatalf("%v: %s", err, stdout.String())
	}
	if err != nil || len(report.Results[0]) != 1 || report.Results[0][0].Operations == 0 {
		t.Errorf("%+v (error: %v)", report, err)
	}
}

// TestBenchReport: programs read the JSON, people the table. Names that are in use
// stay.
func TestBenchReport(t *testing.T) {
	result := func(rate float64) load.Result {
		return load.Result{Seconds: 1, Operations: int64(rate), Rate: rate, Latency: load.Latency{Mean: 1, P50: 2, P90: 3, P99: 4, P999: 5, Most: 6}, ServerCPU: 7, OwnCPU: 8}
	}
	failed := result(1000)
	failed.Failed, failed.Misses, failed.Failures = 2, 3, map[string]int64{"ERROR": 2}
	report := benchReport{
		Load: load.DefaultConfig(), Warm: 0.5,
		Targets: []load.Target{{Name: "a", Address: "x:1", Protocol: load.Weensy, PID: 9}, {Name: "b", Address: "x:2", Protocol: load.Redis}},
		Results: [][]load.Result{{result(3000), result(5000)}, {result(1000), failed}},
	}
	for _, c := range []struct {
		file string
		json bool
	}{{"testdata/bench.json", true}, {"testdata/bench.txt", false}} {
		var out bytes.Buffer
		if err := report.print(&out, c.json); err != nil {
			t.Fatal(err)
		}
		want, err := os.ReadFile(c.file)
		if err != nil || out.String() != string(want) {
			t.Errorf("%s (error: %v) has another text than\n%s", c.file, err, out.String())
		}
	}
	if err := report.failures(); exit.Code(err) != exit.CodeRefused || err.Error() != "b: 2 operations failed: ERROR (2 times)" {
		t.Error(err)
	}
}
