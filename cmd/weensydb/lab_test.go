package main

import (
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weensydb/lab"
)

// TestLab plays command lines of the laboratory.
func TestLab(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("faults", []byte("# from a file\nlose c->1 COMMIT 1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		args string
		code int
		want string // in what is said
	}{
		{"lab", exitOK, "two-phase-commit/coordinator-dead  blocked"},
		{"lab list", exitOK, "Ricart and Agrawala"},
		{"lab explain two-phase-commit/fault-free", exitOK, "4N. Forced writes: 2 at each"},
		{"lab explain dead-peer", exitUsage, "did you mean ricart-agrawala/dead-peer or membership-views/dead-peer?"},
		{"lab run two-phase-commit/coordinator-dead", exitOK, "blocked for 40ms so far, and holds [account 1]"},
		{"lab run ricart-agrawala/one-entry --seed 7", exitOK, "seed 7"},
		{"lab run ricart-agrawala/dead-peer --fault=", exitOK, "green: all invariants hold"},
		{"lab run two-phase-commit/fault-free --fault @faults", exitOK, "COMMIT from c to 1 is lost"},
		{"lab run two-phase-commit/fault-free --fault @nowhere", exitUsage, "nowhere"},
		{"lab run two-phase-commit/fault-free --fault nonsense", exitUsage, "nonsense"},
		{"lab run two-phase-commit/fault-free --format pdf", exitUsage, "--format"},
		{"lab run two-phase-commit/fault-free --out no/such/directory.html", exitUsage, "no/such"},
		{"lab run two-phase-commit/fault-free --format mermaid", exitOK, "sequenceDiagram"},
		{"lab run two-phase-commit/fault-free --format html", exitOK, "two-phase-commit-fault-free.html is for a browser"},
		{"lab run two-phase-commit/fault-free --out run.json", exitOK, "run.json is for https://ui.perfetto.dev"},
		{"lab check two-phase-commit/fault-free --seeds 50 --seed 3", exitOK, "green: 50 runs"},
		{"lab check ricart-agrawala/lost-message --seeds 50", exitOK, "weensydb lab run ricart-agrawala/lost-message --seed 2 --fault 'lose"},
		{"lab check ricart-agrawala/lost-message --seeds 1", exitRefused, "no run was: try more --seeds"},
		{"lab check all --seeds 0", exitUsage, "--seeds 0"},
		{"lab explore two-phase-commit/fault-free", exitOK, "22 states, and these are all"},
		{"lab explore two-phase-commit/fault-free --timeouts 1 --losses 1", exitOK, "green: all invariants hold"},
		{"lab explore two-phase-commit/impatient-worker --timeouts 1", exitOK, "timer silence of 1\nred: C1 all or nothing"},
		{"lab explore ricart-agrawala/one-entry --losses 1 --format mermaid", exitRefused, "sequenceDiagram"},
		{"lab explore two-phase-commit/fault-free --states 5", exitOK, "no violation so far"},
		{"lab explore two-phase-commit/coordinator-dead", exitOK, "no violation with these faults"},
		{"lab explore two-phase-commit/fault-free --states 0", exitUsage, "states"},
	} {
		if o := invoke(t, "", strings.Fields(c.args)...); o.code != c.code || !strings.Contains(o.stdout+o.stderr, c.want) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s%s", c.args, o.code, c.code, c.want, o.stdout, o.stderr)
		}
	}
	for _, name := range []string{"two-phase-commit-fault-free.html", "run.json"} {
		if info, err := os.Stat(name); err != nil || info.Size() < 1000 {
			t.Errorf("%s: %v, %v", name, info, err)
		}
	}
}

// TestLabFaults: scripts whose faults meet each other, or nothing.
func TestLabFaults(t *testing.T) {
	for _, c := range []struct{ scenario, script, format, want string }{
		{"ricart-agrawala/contention", "lose 1->2 request 1", "text", "there was no such message"},
		{"ricart-agrawala/contention", "lose 1->2 REQUEST 1; delay 1->2 REQUEST 1 by 1ms", "text", "M3"},
		{"two-phase-commit/coordinator-dead", "crash c after event 3 for 10ms; crash c at 5ms", "text", "blocked: "},
		{"two-phase-commit/fault-free", "delay 1->c YES 1 by 30ms", "text", "green: "},
		{"fences/refused-write", "crash file at 5ms for 1ms", "text", "green: "},
		{"fences/refused-write", "pause 1 at 4ms for 1s; drift 1 by -90%", "text", "red: M1"},
		{"membership-views/partition", "cut 3<->* at 2ms; drift 1 by 90%; drift 2 by 90%", "mermaid", "violated"},
	} {
		o := invoke(t, "", "lab", "run", c.scenario, "--fault", c.script, "--format", c.format)
		if said := o.stdout + o.stderr; !strings.Contains(said, c.want) {
			t.Errorf("%+v: it ends with\n%s", c, said[max(0, len(said)-300):])
		}
	}
}

// TestLabRunsAgain: what lab check finds is a command line that shows it.
func TestLabRunsAgain(t *testing.T) {
	needShell(t)
	out := invoke(t, "", "lab", "check", "two-phase-commit/impatient-worker", "--seeds", "300").stdout
	lines := strings.Split(strings.TrimSpace(out), "\n  ")
	command, faults, found := strings.Cut(lines[len(lines)-1], " --fault ")
	if !found {
		t.Fatal(out)
	}
	args := append(strings.Fields(command)[1:], "--fault", strings.Trim(faults, "'"))
	if o := invoke(t, "", args...); o.code != exitOK || !strings.HasSuffix(strings.TrimSpace(o.stdout), lines[1]) {
		t.Errorf("%q does not end with %q:\n%s%s", args, lines[1], o.stdout, o.stderr)
	}
}

// TestLabCheckCatches: a scenario that gives something else than it declares is told, and
// the exit code says so, also among others.
func TestLabCheckCatches(t *testing.T) {
	one, err := lab.Find("ricart-agrawala/lost-message")
	if err != nil {
		t.Fatal(err)
	}
	expected := one.World.Expect
	defer func() { one.World.Expect = expected }()
	one.World.Expect = ""
	o := invoke(t, "", "lab", "check", "all", "--seeds", "100")
	if o.code != exitRefused || !strings.Contains(o.stderr, one.Name+" is declared green, and gave something else") {
		t.Errorf("%+v", o)
	}
	if n := strings.Count(o.stdout, " runs, "); n != len(lab.Names()) {
		t.Errorf("%d of %d scenarios were checked", n, len(lab.Names()))
	}
}

// TestLabOverwrites: a trace may take the place of an earlier one, and of nothing if it fails.
func TestLabOverwrites(t *testing.T) {
	name := filepath.Join(t.TempDir(), "run.mmd")
	for _, scenario := range []string{"two-phase-commit/fault-free", "ricart-agrawala/one-entry"} {
		if o := invoke(t, "", "lab", "run", scenario, "--out", name); o.code != exitOK {
			t.Errorf("%+v", o)
		}
	}
	if text, err := os.ReadFile(name); err != nil || !strings.Contains(string(text), "REQUEST") || strings.Contains(string(text), "PREPARE") {
		t.Errorf("%s, %v", text, err)
	}
}

// TestLabInterrupted: Ctrl-C ends a search at once, and what was not searched passes for nothing.
func TestLabInterrupted(t *testing.T) {
	needShell(t) // Windows has no signals to oneself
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
		done := make(chan outcome)
		go func() { done <- invoke(t, "", strings.Fields(args)...) }()
		for ended := false; !ended; {
			select {
			case o := <-done:
				if o.code != exitRefused || o.stderr != "weensydb: interrupted\n" || strings.Count(o.stdout, "\n") != 1 {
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
