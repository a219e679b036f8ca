package cli

import (
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weensydb/internal/cli/exit"
	"weensydb/internal/lab"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// TestLab plays command lines of the laboratory.
func TestLab(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("faults", []byte("# from a file\nlose c->1 COMMIT 1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	allSay(t, "", []commandLine{
		{"lab", exit.CodeOK, "  blocked  the coordinator fails and the workers keep their locks"},
		{"lab list", exit.CodeOK, "Ricart and Agrawala"},
		{"lab list --json", exit.CodeOK, "\n" + `{"name":"ricart-agrawala/one-entry","protocol":"Ricart and Agrawala: mutual exclusion without a coordinator","outcome":"green","summary":"one node`},
		{"lab explain two-phase-commit/fault-free", exit.CodeOK, "4N. Forced writes: 2 at each"},
		{"lab explain dead-peer", exit.CodeUsage, "did you mean ricart-agrawala/dead-peer or membership-views/dead-peer?"},
		{"lab run two-phase-commit/coordinator-dead", exit.CodeOK, "blocked for 40ms so far, and holds [account 1]"},
		{"lab run ricart-agrawala/one-entry --seed 7", exit.CodeOK, "seed 7"},
		{"lab run ricart-agrawala/dead-peer --fault=", exit.CodeOK, "green: all invariants hold"},
		{"lab run two-phase-commit/fault-free --fault @faults", exit.CodeOK, "COMMIT from c to 1 is lost"},
		{"lab run two-phase-commit/fault-free --fault @nowhere", exit.CodeUsage, "nowhere"},
		{"lab run two-phase-commit/fault-free --fault nonsense", exit.CodeUsage, "nonsense"},
		{"lab run two-phase-commit/fault-free --format pdf", exit.CodeUsage, "--format"},
		{"lab run two-phase-commit/fault-free --out no/such/directory.html", exit.CodeUsage, "no/such"},
		{"lab run two-phase-commit/fault-free --format mermaid", exit.CodeOK, "sequenceDiagram"},
		{"lab run two-phase-commit/fault-free --format html", exit.CodeOK, "wrote two-phase-commit-fault-free.html for a browser"},
		{"lab run two-phase-commit/fault-free --out run.json", exit.CodeOK, "wrote run.json for https://ui.perfetto.dev"},
		{"lab check two-phase-commit/fault-free --seeds 50 --seed 3", exit.CodeOK, "green: 50 runs"},
		{"lab check ricart-agrawala/lost-message --seeds 50", exit.CodeOK, "weensydb lab run ricart-agrawala/lost-message --seed 2 --fault 'lose"},
		{"lab check ricart-agrawala/lost-message --seeds 1", exit.CodeRefused, "no run found the violation: try more --seeds"},
		{"lab check all --seeds 0", exit.CodeUsage, "--seeds 0"},
		{"lab explore two-phase-commit/fault-free", exit.CodeOK, "22 states, search complete"},
		{"lab explore two-phase-commit/fault-free --timeouts 1 --losses 1", exit.CodeOK, "green: all invariants hold"},
		{"lab explore two-phase-commit/impatient-worker --timeouts 1", exit.CodeOK, "timer silence of 1\nred: C1 all or nothing"},
		{"lab explore ricart-agrawala/one-entry --losses 1 --format mermaid", exit.CodeRefused, "sequenceDiagram"},
		{"lab explore two-phase-commit/fault-free --states 5", exit.CodeOK, "no violation so far"},
		{"lab explore two-phase-commit/coordinator-dead", exit.CodeOK, "no violation with these faults"},
		{"lab explore raft/election", exit.CodeUsage, "cannot be explored"},
		{"lab explore network/packet-switching", exit.CodeUsage, "an exploration ignores time"},
		{"lab explore byzantine/every-lie", exit.CodeUsage, "the seed chooses its traitors"},
		{"lab explore pbft/fault-free --states 5", exit.CodeOK, "docs/laboratory.md"},
		{"lab explore pbft/two-silent", exit.CodeOK, "liveness was not checked"},
		{"lab explain pbft", exit.CodeOK, "real processes.\n\nScenarios:\n  pbft/fault-free (green): four"},
		{"lab explain network", exit.CodeOK, "network/set-and-get (green)"},
		{"lab explore two-phase-commit/fault-free --states 0", exit.CodeUsage, "states"},
		{"lab run philosophers/naive", exit.CodeOK, "waits for fork 1\n  +------+\nblocked: progress: deadlock on the cycle fork 1 -> fork 2 -> fork 3 -> fork 1\n"},
		{"lab run pass-the-ball/try-lock", exit.CodeOK, "retries: 3\ngreen"},
		{"lab explore pass-the-ball/deadlock", exit.CodeOK, "LOCK player 2 (blocks)\n\nlock-order graph: a cycle, which is a deadlock"},
		{"lab explore sync/atomic-increment --losses 1", exit.CodeRefused, "ADD, which is lost"},
		{"lab run philosophers/naive --goroutines --rounds 1000000 --time-limit 1h", exit.CodeOK, "thread 5 holds fork 5 and waits for fork 1"},
		{"lab run sync/atomic-increment --goroutines --rounds 2 --time-limit 1h", exit.CodeOK, "round 2 of 2\ncounter: 4000, expected 4000\ngreen"},
		{"lab run sync/bakery --goroutines --seed 1", exit.CodeUsage, "--seed cannot be used with --goroutines"},
		{"lab run sync/bakery --goroutines --out run.html", exit.CodeUsage, "--out cannot be used with --goroutines"},
		{"lab run sync/bakery --goroutines --rounds 0", exit.CodeUsage, "must be positive"},
		{"lab run sync/bakery --rounds 5", exit.CodeUsage, "--rounds requires --goroutines"},
		{"lab run raft/election", exit.CodeOK, "events are hidden: heartbeats and idle retries. Use --all"},
		{"lab run raft/election --all", exit.CodeOK, "\n7    5.001ms    1     timer: tick\n"},
		{"lab run raft/election --format ndjson", exit.CodeOK, `{"seq":7,"time":5001000,"node":"1","kind":"timer","text":"tick","lamport":3,"vector":[3]}`},
		{"lab run sync/bakery --goroutines --all", exit.CodeUsage, "--all cannot be used with --goroutines"},
		{"lab run raft/election --goroutines", exit.CodeUsage, "cannot run on goroutines"},
	})
	for _, name := range []string{"two-phase-commit-fault-free.html", "run.json"} {
		if info, err := os.Stat(name); err != nil || info.Size() < 1000 {
			t.Errorf("%s: %v, %v", name, info, err)
		}
	}
}

// TestLabFaults: scripts whose faults meet each other, or nothing.
func TestLabFaults(t *testing.T) {
	for _, c := range []struct{ scenario, script, format, want string }{
		{"ricart-agrawala/contention", "lose 1->2 request 1", "text", "no such message was sent"},
		{"ricart-agrawala/contention", "lose 1->2 REQUEST 1; delay 1->2 REQUEST 1 by 1ms", "text", "M3"},
		{"two-phase-commit/coordinator-dead", "crash c after event 3 for 10ms; crash c at 5ms", "text", "blocked: "},
		{"two-phase-commit/fault-free", "delay 1->c YES 1 by 30ms", "text", "green: "},
		{"two-phase-commit/fault-free", "crash c after row 15", "text", "blocked: "},
		{"fences/refused-write", "crash file at 5ms for 1ms", "text", "green: "},
		{"fences/refused-write", "pause 1 at 4ms for 1s; drift 1 by -90%", "text", "red: M1"},
		{"membership-views/partition", "cut 3<->* at 2ms; drift 1 by 90%; drift 2 by 90%", "mermaid", "violated"},
	} {
		o := clitest.Invoke(t, "", "lab", "run", c.scenario, "--fault", c.script, "--format", c.format)
		if said := o.Stdout + o.Stderr; !strings.Contains(said, c.want) {
			t.Errorf("%+v: it ends with\n%s", c, said[max(0, len(said)-300):])
		}
	}
}

// TestLabIdleFaults: a fault is reported on standard error if, and only if, it had no effect or is
// outside the failure model.
func TestLabIdleFaults(t *testing.T) {
	const commit = "two-phase-commit/fault-free"
	for _, c := range []struct{ scenario, script, want string }{
		{"two-generals/acks-2", "lose ann->ben ACK 2", "ACK messages from ann to ben, and the run has 1"},
		{"two-generals/acks-2", "lose ann->ben ACK 1", ""},
		{"byzantine/fault-free", "lie 2 at 0s for 20ms", "no forced write of node 2"},
		{commit, "lie 1 at 0s for 20ms", "did not crash"},
		{commit, "lie 1 at 0s for 1us; crash 1 at 2ms for 1ms", "no forced write of node 1"},
		{commit, "lie 1 at 0s for 20ms; crash 1 at 3ms for 1ms", ""},
		{commit, "lie 1 at 0s for 20ms; crash 1 after persist 1 for 1ms", ""},
		{commit, "crash 1 after send NO 1", "the run ended before"},
		{commit, "crash c after event 15", "steps of node c, which took 6; for a row of the trace, write 'after row 15'"},
		{commit, "lose 1->c VOTE-COMMIT 1; crash c after send GLOBAL-ABORT 1", ""},
		{"sync/atomic-increment", "crash memory at 1.5ms for 1ms", "outside the failure model of this topic, which has only preemption"},
		{commit, "pause 1 at 1h", "the run ended before"},
		{commit, "cut 1<->2 at 0s", "no message was sent"},
		{commit, "clog 1<->c at 0s for 5ms", ""},
	} {
		o := clitest.Invoke(t, "", "lab", "run", c.scenario, "--fault", c.script)
		if o.Code != exit.CodeOK || !strings.Contains(o.Stderr, c.want) || (o.Stderr == "") != (c.want == "") {
			t.Errorf("%+v: exit code %d, %q", c, o.Code, o.Stderr)
		}
	}
}

// TestLabRunsAgain: what lab check finds is a command line that shows it.
func TestLabRunsAgain(t *testing.T) {
	clitest.NeedShell(t)
	out := clitest.Invoke(t, "", "lab", "check", "two-phase-commit/impatient-worker", "--seeds", "300").Stdout
	lines := strings.Split(strings.TrimSpace(out), "\n  ")
	command, faults, found := strings.Cut(lines[len(lines)-1], " --fault ")
	if !found {
		t.Fatal(out)
	}
	args := append(strings.Fields(command)[1:], "--fault", strings.Trim(faults, "'"))
	if o := clitest.Invoke(t, "", args...); o.Code != exit.CodeOK || !strings.HasSuffix(strings.TrimSpace(o.Stdout), lines[1]) {
		t.Errorf("%q does not end with %q:\n%s%s", args, lines[1], o.Stdout, o.Stderr)
	}
}

// TestLabCheckCatches: a scenario that gives something else than it declares is told, and
// the exit code says so, also among others.
func TestLabCheckCatches(t *testing.T) {
	testutil.SoakOnly(t)
	one, err := lab.Find("ricart-agrawala/lost-message")
	if err != nil {
		t.Fatal(err)
	}
	expected := one.World.Expect
	defer func() { one.World.Expect = expected }()
	one.World.Expect = ""
	o := clitest.Invoke(t, "", "lab", "check", "all", "--seeds", "100")
	if o.Code != exit.CodeRefused || !strings.Contains(o.Stderr, one.Name+" is declared green, but had a different result") {
		t.Errorf("%+v", o)
	}
	if n := strings.Count(o.Stdout, " runs, "); n != len(lab.Names()) {
		t.Errorf("%d of %d scenarios were checked", n, len(lab.Names()))
	}
}

// TestLabOverwrites: a trace may take the place of an earlier one, and of nothing if it fails.
func TestLabOverwrites(t *testing.T) {
	name := filepath.Join(t.TempDir(), "run.mmd")
	for _, scenario := range []string{"two-phase-commit/fault-free", "ricart-agrawala/one-entry"} {
		clitest.Succeed(t, "", "lab", "run", scenario, "--out", name)
	}
	if text, err := os.ReadFile(name); err != nil || !strings.Contains(string(text), "REQUEST") || strings.Contains(string(text), "PREPARE") {
		t.Errorf("%s, %v", text, err)
	}
}

// TestLabInterrupted: Ctrl-C ends a search at once, and what was not searched passes for nothing.
func TestLabInterrupted(t *testing.T) {
	clitest.NeedShell(t) // Windows has no signals to oneself
	self, err := os.FindProcess(os.Getpid())
	if err != nil {
		t.Fatal(err)
	}
	ours := make(chan os.Signal, 1)
	signal.Notify(ours, os.Interrupt) // until the command listens itself
	defer signal.Stop(ours)
	for _, args := range []string{
		"lab check all --seeds 1000000000",
		"lab explore membership-views/storm --crashes 1 --timeouts 1 --states 1000000000",
	} {
		done := make(chan clitest.Outcome)
		go func() { done <- clitest.Invoke(t, "", strings.Fields(args)...) }()
		for ended := false; !ended; {
			select {
			case o := <-done:
				if o.Code != exit.CodeRefused || o.Stderr != "weensydb: interrupted\n" || strings.Count(o.Stdout, " states, ") != 1 {
					t.Errorf("%s: %+v", args, o)
				}
				ended = true
			case <-time.After(10 * time.Millisecond):
				if err := self.Signal(os.Interrupt); err != nil {
					t.Fatal(err)
				}
				<-ours // none may come when nobody listens any more
			}
		}
	}
}
