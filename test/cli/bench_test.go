package cli

import (
	"encoding/json"
	"strings"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/clients/load"
	"weensydb/internal/testutil/clitest"
)

func TestBench(t *testing.T) {
	t.Parallel()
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
	var report struct{ Results [][]load.Result }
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
