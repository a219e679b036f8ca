//go:build integration

package cli

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/lab/ipc"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// ownTempDir lets the test binary act as an echo process, and gives it a temporary directory that
// must be empty at the end.
func ownTempDir(t *testing.T) {
	dir := testutil.SocketDir(t)
	t.TempDir() // creates the parent of the test's other directories outside dir
	t.Setenv(clitest.AsProgram, "yes")
	t.Setenv("TMPDIR", dir)
	t.Cleanup(func() {
		if left, _ := filepath.Glob(filepath.Join(dir, "weensydb-ipc*")); len(left) > 0 {
			t.Errorf("left behind: %v", left)
		}
	})
}

func measureIPC(t *testing.T, args ...string) (results []ipc.Result) {
	t.Helper()
	o := clitest.Invoke(t, "", append([]string{"lab", "ipc", "--json"}, args...)...)
	if err := json.Unmarshal([]byte(o.Stdout), &results); err != nil || o.Code != exit.CodeOK {
		t.Fatalf("%v: %v, %+v", args, err, o)
	}
	return results
}

func TestLabIPCMethods(t *testing.T) {
	ownTempDir(t)
	cases := []struct{ size, count int }{{64, 300}, {1, 3}, {65_507, 3}, {ipc.MaxSize, 3}} // 300 wraps the sequence numbers
	for _, c := range cases[:testutil.Size(1, len(cases), len(cases))] {
		results, fastest := measureIPC(t, "--size", strconv.Itoa(c.size), "--count", strconv.Itoa(c.count)), 0
		if len(results) != 8 {
			t.Fatalf("%+v", results)
		}
		for i, r := range results {
			if r.Method == "udp" && c.size == ipc.MaxSize && r.Unavailable != "" {
				continue
			}
			if r.Method != ipc.Methods[i].Name || r.Size != c.size || r.RoundTrips != c.count || r.Median <= 0 || r.P99 < r.Median || r.Ratio < 1 {
				t.Errorf("%+v: %+v", c, r)
			}
			if r.Ratio == 1 {
				fastest++
			}
		}
		if fastest == 0 {
			t.Errorf("no ratio is 1: %+v", results)
		}
	}
}

func TestLabIPCCommandLines(t *testing.T) {
	ownTempDir(t)
	for _, c := range []struct {
		args string
		code int
		want string
	}{
		{"pipe call call --duration 1ms", exit.CodeOK, `^method +round trips +median +p99 +ratio\ncall +[\d,]+ +[\d.]+ .s +[\d.]+ .s +[\d,.]+\npipe .*\n$`},
		{"udp call --size 64Ki --count 1", exit.CodeOK, `udp +unavailable: a datagram holds at most 65507 bytes`},
		{"udp --size 64Ki", exit.CodeRefused, `no method is available`},
		{"pigeon", exit.CodeUsage, `unknown method "pigeon"; the methods are call, shm,`},
		{"--size 0", exit.CodeUsage, `--size`},
		{"--size 1048577", exit.CodeUsage, `--size: must be from 1 byte to 1 MiB`},
		{"--size large", exit.CodeUsage, `--size`},
		{"--count 0", exit.CodeUsage, `--count 0: must be from 1`},
		{"--count 100000001", exit.CodeUsage, `to 100,000,000`},
		{"--duration 0s", exit.CodeUsage, `--duration`},
		{"--duration 61s", exit.CodeUsage, `at most 1m`},
		{"--duration 1s --count 1", exit.CodeUsage, `--duration and --count`},
	} {
		o := clitest.Invoke(t, "", strings.Fields("lab ipc "+c.args)...)
		if o.Code != c.code || !regexp.MustCompile(c.want).MatchString(o.Stdout+o.Stderr) {
			t.Errorf("%s: %+v", c.args, o)
		}
	}
}

// TestLabIPCUnavailable: a method that cannot be set up, in either process, does not stop the others.
func TestLabIPCUnavailable(t *testing.T) {
	clitest.NeedShell(t) // Windows has no TMPDIR
	dir := filepath.Join(t.TempDir(), strings.Repeat("d", 120))
	t.Setenv("TMPDIR", dir)
	if r := measureIPC(t, "call", "file", "--count", "1"); r[0].RoundTrips != 1 || !strings.Contains(r[1].Unavailable, "no such file") {
		t.Errorf("without a temporary directory: %+v", r)
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if r := measureIPC(t, "call", "unix", "--count", "1"); !strings.Contains(r[1].Unavailable, "listen unix") {
		t.Errorf("with a long socket path: %+v", r)
	}
	if err := os.Remove(dir); err != nil {
		t.Error(err)
	}
}

// TestLabIPCCatches replaces the echo process of the pipe by broken ones.
func TestLabIPCCatches(t *testing.T) {
	clitest.NeedShell(t)
	const greet = "read setup; echo '{}'; "
	for script, want := range map[string]string{
		greet + "exec cat":                 "",
		greet + "exec cat /dev/zero":       "a reply differs from its request",
		greet + "exec cat 3>&1 >/dev/null": "no reply within",
		"exit 3":                           "echo process",
	} {
		config := ipc.Config{Size: 8, Count: 5, Timeout: testutil.Timeout, Command: func() *exec.Cmd { return exec.Command("sh", "-c", script) }}
		if want == "no reply within" {
			config.Timeout = 20 * time.Millisecond
		}
		if _, err := ipc.Measure(t.Context(), ipc.Methods[2], config); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", script, err, want)
		}
	}
}

func TestLabIPCEchoRejectsBadSetup(t *testing.T) {
	for _, input := range []string{"", "nonsense\n", `{"Method":"call","Size":1}` + "\n", `{"Method":"pipe","Size":99999999}` + "\n"} {
		if err := ipc.Echo(strings.NewReader(input), new(strings.Builder)); err == nil {
			t.Errorf("%q is accepted", input)
		}
	}
}

func TestLabIPCOnOneCPU(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("taskset is for Linux")
	}
	testutil.NeedTools(t, "taskset")
	clitest.NeedShell(t)
	const script = `cpu=$(taskset -cp $$ | sed 's/.*[ ,-]//'); exec taskset -c "$cpu" "$weensydb" lab ipc shm file --count 20`
	if out, err := exec.Command("sh", "-c", script).CombinedOutput(); err != nil || strings.Count(string(out), " 20 ") != 2 {
		t.Errorf("%v: %s", err, out)
	}
}
