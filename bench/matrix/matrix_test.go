//go:build linux

package main

import (
	"encoding/xml"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"weensydb/bench/rival"
	"weensydb/load"
)

func TestMain(m *testing.M) {
	if address := os.Getenv(echoAddress); address != "" { // a test started it
		if err := echo(address); err != nil {
			panic(err)
		}
	}
	os.Exit(m.Run())
}

// result has a rate, a latency of 1 ms and a processor time.
func result(rate, cpu float64) load.Result {
	return load.Result{Rate: rate, Latency: load.Latency{P99: 1000}, ServerCPU: cpu}
}

func sound() report {
	return report{
		Command: "go run ./matrix", Machine: "a machine", Versions: "versions", Load: "0.5",
		Rows: []row{
			{Name: "reads", Ours: "weensydb", Other: "memcached", aim: 1.05,
				ours:   []load.Result{result(100, 10), result(110, 11)},
				others: []load.Result{result(100, 20), result(100, 20)}},
			{Name: "sets & more", Ours: "weensydb", Other: "Redis",
				ours: []load.Result{result(50, 30)}, others: []load.Result{result(100, 20)}},
			{Name: "reads", Ours: "weensydb", Other: "echo",
				ours: []load.Result{result(50, 30)}, others: []load.Result{result(100, 20)}},
		},
	}
}

func TestReplace(t *testing.T) {
	document := filepath.Join(t.TempDir(), "benchmarks.md")
	write := func(text string) {
		if err := os.WriteFile(document, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("before\n")
	if err := sound().replace(document); err == nil {
		t.Error("there is no place for the tables, and yet no error")
	}
	write("before\n" + beginMark + "old\n" + endMark + "after\n")
	for range 2 { // the second time finds what the first has written
		if err := sound().replace(document); err != nil {
			t.Fatal(err)
		}
	}
	content, err := os.ReadFile(document)
	text := string(content)
	if err != nil || !strings.HasPrefix(text, "before\n"+beginMark) || !strings.HasSuffix(text, endMark+"after\n") || strings.Contains(text, "old") {
		t.Errorf("%s (error: %v)", text, err)
	}
	for _, want := range []string{
		"| reads | memcached | 1.05 (1.00 to 1.10) | 1.00 (1.00 to 1.00) | 0.53 (0.50 to 0.55) | 1.05 | 105 : 100 | 10.50 : 20.00 |\n",
		"**Where WeensyDB loses**: sets & more (throughput, CPU time).\n",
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
	if !strings.Contains(texts, "sets & more vs. Redis") || !strings.Contains(texts, "0.53 (0.50 to 0.55)") {
		t.Error(texts)
	}
}

func TestEcho(t *testing.T) {
	s, err := echoServer().Start(t.TempDir(), rival.StartTimeout)
	if err != nil {
		t.Fatal(err)
	}
	defer s.End(syscall.SIGKILL)
	c := load.DefaultConfig()
	c.Connections, c.Reads = 3, 1
	results, err := load.Measure(t.Context(), []load.Target{s.Target()}, c, load.Plan{Length: 50 * time.Millisecond, Rounds: 1})
	if err != nil || results[0][0].Operations == 0 || results[0][0].Failed > 0 {
		t.Errorf("%+v (error: %v)", results, err)
	}
}
