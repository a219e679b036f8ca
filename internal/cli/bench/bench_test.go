package bench

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"testing"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cli/session"
	"weensydb/internal/clients/load"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// TestBenchInterrupted: what was measured so far is printed.
func TestBenchInterrupted(t *testing.T) {
	_, memcache := clitest.Open(t)
	conn := testutil.Dial(t, memcache)
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		defer cancel()
		replies := bufio.NewScanner(conn)
		testutil.Poll(func() bool {
			gets := 0
			for io.WriteString(conn, "stats\r\n"); replies.Scan() && replies.Text() != "END"; {
				fmt.Sscanf(replies.Text(), "STAT cmd_get %d", &gets)
			}
			return gets > 100
		})
	}()
	var stdout bytes.Buffer
	s := session.New(nil, &stdout, os.Stderr)
	c := Command{
		Target: session.Target{Server: memcache, Timeout: testutil.Timeout}, Connections: 2, Pipeline: 1, Threads: 1,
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
