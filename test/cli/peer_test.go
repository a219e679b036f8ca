package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// TestPeer: three peers run their commands one at a time, and exit with their status, when all
// are done.
func TestPeer(t *testing.T) {
	for _, algorithm := range []string{"ricart-agrawala", "coordinator", "token-ring"} {
		t.Run(algorithm, func(t *testing.T) { testPeer(t, algorithm) })
	}
}

func testPeer(t *testing.T, algorithm string) {
	clitest.NeedShell(t)
	dir := testutil.SocketDir(t)
	t.Setenv("WEENSYDB_PEERS", fmt.Sprintf("1=unix:%[1]s/1,2=unix:%[1]s/2,3=unix:%[1]s/3", dir))
	within := filepath.Join(dir, "within")
	script := fmt.Sprintf(`mkdir %[1]s || exit 99; sleep 0.05; rmdir %[1]s; echo fence $WEENSYDB_FENCE`, within)
	done := make(chan clitest.Outcome)
	for i := 1; i <= 3; i++ {
		go func() {
			done <- clitest.Invoke(t, "", "peer", "--id", fmt.Sprint(i), "--dir", fmt.Sprint(dir, "/dir", i), "mutex", "--algorithm", algorithm, "--", "sh", "-c", fmt.Sprint(script, "; exit ", i))
		}()
	}
	sum := 0
	for range 3 {
		o := <-done
		sum += 1 << o.Code
		if !regexp.MustCompile(`^fence \d+\n$`).MatchString(o.Stdout) {
			t.Errorf("%+v", o)
		}
	}
	if sum != 1<<1+1<<2+1<<3 {
		t.Error("the exit codes are not those of the commands")
	}
}

// startPeer starts a peer, and returns when it has said something. The other function ends it with
// SIGTERM, and returns its exit code and what else it has said.
func startPeer(t *testing.T, says string, args ...string) (end func() (int, string)) {
	t.Helper()
	program := clitest.Start(t, append([]string{"peer", "mutex"}, args...)...)
	program.Expect(says)
	return func() (int, string) {
		program.Signal(syscall.SIGTERM)
		code, stderr := program.Exit()
		_, rest, _ := strings.Cut(stderr, says)
		return code, rest
	}
}

// TestPeerWaits: a peer says for whom it waits, and a signal ends it.
func TestPeerWaits(t *testing.T) {
	testutil.SoakOnly(t)
	clitest.NeedShell(t)
	t.Setenv("WEENSYDB_PEERS", fmt.Sprintf("1=unix:%[1]s/1,2=unix:%[1]s/2", testutil.SocketDir(t)))
	end := startPeer(t, "peer 2 is not responding", "--id=1", "--no-views", "--", "echo", "never")
	if code, rest := end(); code != exit.CodeRefused || !strings.Contains(rest, "interrupted") {
		t.Errorf("exit code %d, %s", code, rest)
	}
	// What went wrong is told before it waits for the others, and once.
	end = startPeer(t, "not acquired within 10ms", "--id=1", "--no-views", "--wait=10ms", "--", "echo", "never")
	if code, rest := end(); code != exit.CodeRefused || strings.Contains(rest, "weensydb: ") {
		t.Errorf("exit code %d, %s", code, rest)
	}
}

// TestPeerWitness: peers without a command only answer. They hold up nobody who is done, have no
// double, and give way to a signal.
func TestPeerWitness(t *testing.T) {
	clitest.NeedShell(t)
	dir := testutil.SocketDir(t)
	t.Setenv("WEENSYDB_PEERS", fmt.Sprintf("1=unix:%[1]s/1,2=unix:%[1]s/2,3=unix:%[1]s/3", dir))
	peer := func(id string) []string { return []string{"--id", id, "--dir", filepath.Join(dir, "dir"+id)} }
	command := func(id string, more ...string) clitest.Outcome {
		return clitest.Invoke(t, "", slices.Concat([]string{"peer", "mutex"}, peer(id), more)...)
	}
	var ends []func() (int, string)
	for _, id := range []string{"2", "3"} {
		ends = append(ends, startPeer(t, "is replying to the other peers", peer(id)...))
	}
	if o := command("1", "--", "echo", "alone"); o.Code != 0 || o.Stdout != "alone\n" {
		t.Errorf("%+v", o)
	}
	if o := command("2", "--", "echo", "never"); o.Code != exit.CodeRefused || !strings.Contains(o.Stderr, "is peer 2 already running?") {
		t.Errorf("%+v", o)
	}
	// Peer 1 has promised something to nobody knows whom: for a TTL it must not lock.
	if o := command("1", "--wait", "10ms", "--", "echo", "never"); o.Code != exit.CodeRefused || !strings.Contains(o.Stderr, "not acquired within 10ms") {
		t.Errorf("%+v", o)
	}
	for _, end := range ends {
		if code, rest := end(); code != exit.CodeOK {
			t.Errorf("exit code %d, %s", code, rest)
		}
	}
}

func TestPeerMistakes(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("empty", []byte("\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for want, args := range map[string]string{
		"--peers":                         "peer mutex --id 1",
		`"3" is not in the list of nodes`: "peer mutex --id 3 --peers 1=:7,2=localhost:8",
		"must be host:port":               "peer mutex --id 1 --peers 1=seven",
		"pass --insecure":                 "peer mutex --id 1 --peers 1=:7,2=localhost:8",
		`"1" is listed twice`:             "peer mutex --id 1 --peers 1=unix:a,1=unix:b",
		`"2" is listed twice`:             "peer elect --id 1 --peers 1=unix:a,2=unix:b --peers 2=unix:c",
		`"3" is listed twice`:             "peer keygen --peers 3=unix:a,3=unix:b",
		"expected ID=ADDR":                "peer mutex --id 1 --peers unix:a",
		"--wait 0s":                       "peer mutex --id 1 --peers 1=localhost:7 --wait 0s",
		"a TTL of 1ms":                    "peer mutex --id 1 --peers 1=localhost:7 --ttl 1ms",
		"--secret-file":                   "peer mutex --id 1 --peers 1=:7 --secret-file /no/such/file",
		"empty is empty":                  "peer mutex --id 1 --peers 1=localhost:7 --secret-file empty",
		"does not apply to elect":         "peer elect --id 1 --peers 1=localhost:7 --algorithm coordinator",
		"does not apply to mutex":         "peer mutex --id 1 --peers 1=localhost:7 --algorithm bully",
		"no classic variant":              "peer mutex --id 1 --peers 1=localhost:7 --algorithm token-ring --no-views",
		`must be one of "mut`:             "peer queue --id 1 --peers 1=localhost:7",
	} {
		if o := clitest.Invoke(t, "", strings.Fields(args)...); o.Code != exit.CodeUsage || !strings.Contains(o.Stderr, want) {
			t.Errorf("%s: %+v, want %q", args, o, want)
		}
	}
}
