package exercise

import (
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/machine"
	"weensydb/trace"
)

// A variant is the skeleton, or the reference solution in testdata with old replaced by new. If its
// name has a colon, only the stages whose names contain the words before it are played.
type variant struct {
	exercise, name, old, new string // exercise may have the suffix of another solution; " @ " separates several edits
	want                     string // the start of its Problem, and after " ~ " a part of its cause; empty if it passes
}

const skeleton, reference, smallest = "skeleton", "reference", "smallest"

// goVariants are typical mistakes. A quick run has the first three of each solution.
var goVariants = []variant{
	{"lamport", reference, "", "", ""},
	{"lamport", skeleton, "", "", "red: a receive is later"},
	{"lamport", "equal to the send", "max(n.Clock, seen) + 1", "max(n.Clock+1, seen)", "red: a receive is later"},
	{"lamport", "no log", "n.Persist(Record(n.Clock))", "", "red: a node's timestamps increase"},
	{"lamport", "ignores messages", "n.tick(body.Time)", "", "red: each event gets one"},
	{"lamport", "sends nothing", `name == "send"`, "false", "red: only the command send"},
	{"lamport", "lower-case field", "Clock int", "Clock, hidden int", "does not start: "},

	{"ricart-agrawala", reference, "", "", ""},
	{"ricart-agrawala", skeleton, "", "", "blocked: every waiter enters"},
	{"ricart-agrawala", "both defer in a tie", " && n.ID < from", "", "blocked: every waiter enters"},
	{"ricart-agrawala", "local clock", "n.Clock = max(n.Clock, body.Time)", "", "red: one holder"},
	{"ricart-agrawala", "enters at each reply", "; n.Replies == len(n.Others)", "; true", "red: one entry"},
	{"ricart-agrawala", "asks itself", "range n.Others", "range n.Nodes", "red: at most 2(N-1)"},
	{"ricart-agrawala", "asks one node", "range n.Others", "range n.Others[1:]", "red: every other node"},

	{"bully", reference, "", "", ""},
	{"bully", skeleton, "", "", "blocked: all learn"},
	{"bully", "no OK", `n.Send(from, "OK", Body{})`, "", "red: no leader below"},
	{"bully", "trusts an OK", `n.SetTimer("wait", 30)`, `n.CancelTimer("wait")`, "blocked: all learn"},
	{"bully", "no election at a restart", "Record) { n.elect() }", "Record) { n.follow(4) }", "blocked: all learn"},

	{"two-phase-commit", reference, "", "", ""},
	{"two-phase-commit", skeleton, "", "", "blocked: every worker decides"},
	{"two-phase-commit", "misses: votes after its timeout", `n.Phase != "INIT"`, "false", "red: all decide the same ~ already aborted"},
	{"two-phase-commit", "aborts in READY", `n.Phase == "READY"`, "false", "red: all decide the same ~ on its own"},
	{"two-phase-commit", "vote not logged", `n.enter("READY")`, `n.Phase = "READY"`, "red: all decide the same ~ log its vote"},
	{"two-phase-commit", "counts duplicates", "n.Votes[from]", "n.Votes[len(n.Votes)]", "red: commit only if ~ duplicate"},
	{"two-phase-commit", "always aborts", `n.enter("WAIT")`, `n.enter("ABORT")`, "red: abort only"},
	{"two-phase-commit.second", "misses: workers forget aborts", "n.Persist(Record(outcome))",
		`if n.ID == 1 || outcome == "commit" { n.Persist(Record(outcome)) }`, "red: all decide the same ~ log its abort"},
	{"two-phase-commit.second", "old messages: decision not logged", "n.Persist(Record(outcome))",
		"if n.ID != 1 { n.Persist(Record(outcome)) }", "red: all decide the same ~ log its decision"},
	{"two-phase-commit.second", reference, "", "", ""},
	{"two-phase-commit.third", "misses: answers abort without aborting", `n.decide("ABORT") // which binds it`,
		`n.Send(from, "GLOBAL-ABORT", Body{})`, "red: all decide the same ~ must itself abort"},

	{"rpc", reference, "", "", ""},
	{"rpc", skeleton, "", "", "blocked: every call ends"},
	{"rpc", "executes stale requests", "body.Call > latest.Call", "body.Call != latest.Call", "red: a call executes at most once"},
	{"rpc", "no log", `n.Persist(Record{body.Call, "unknown"})`, "", "red: a call executes at most once"},
	{"rpc", "hides a crash", `"unknown"`, `"return"`, "red: a call that returns is done"},
	{"rpc", "gives up", `body.Call, ""`, `body.Call, "unknown"`, "red: unknown only"},
	{"rpc", "takes stale replies", "body.Call == n.Pending", "n.Pending > 0", "red: the server executes, and a client"},

	{"rpc", "crashes: no log, and numbered attempts", `n.Persist(Record{body.Call, "unknown"}) @ Call int } @ Body{value} @ Body{n.Pending})`,
		" @ Call, Try int } @ Body{value, 0} @ Body{n.Pending, n.Tries}); n.Tries++", "red: a call executes ~ server does not log"},
	{"paxos", reference, "", "", ""},
	{"paxos", skeleton, "", "", "blocked: every proposer"},
	{"paxos", "ballots: old promise", "body.Ballot == n.Ballot", `(body.Ballot == n.Ballot || name == "PROMISE")`, "red: one value ~ reply to an earlier ballot"},
	{"paxos", "keeps its own value", "body.Accepted > n.Best", "false", "red: one value"},
	{"paxos", "breaks its promise", `"ACCEPT" && body.Ballot >= n.Promised`, `"ACCEPT"`, "red: one value"},
	{"paxos", "takes the last value", "body.Accepted > n.Best", "body.Accepted > 0", "red: one value"},
	{"paxos", "counts duplicates", "n.Votes[from]", "n.Votes[len(n.Votes)]", "red: one value ~ duplicate"},
	{"paxos", "promise not logged", "n.Persist(n.Record) // the promise", "", "red: one value ~ logged"},
	{"paxos", "value not logged", "n.Persist(n.Record) // the value", "", "red: one value"},
	{"paxos", "ballot not logged", "n.Persist(n.Record) // the ballot", "", "red: one value ~ own last ballot"},
	{"paxos", "accepts without promising", "n.Promised, n.Accepted, n.Value = body.Ballot,", "n.Accepted, n.Value =", "red: one value"},
	{"paxos", "ballots: old acceptance", "body.Ballot == n.Ballot", `(body.Ballot == n.Ballot || name == "ACCEPTED")`, "red: one value ~ A proposer"},
	{"paxos", "needs all nodes", "<= len(n.Nodes)/2", "< len(n.Nodes)", "blocked: every proposer"},
	{"paxos", "invents a value", "n.Proposal = value", "n.Proposal = 7", "red: a decided value"},
	{"paxos.second", "ballots: old acceptance", "n.Phase != 2 || body.N != n.ballot()", "n.Phase != 2", "red: one value ~ reply to an earlier ballot"},
	{"paxos.second", "ballots: old promise", "n.Phase != 1 || body.N != n.ballot()", "n.Phase != 1", "red: one value ~ reply to an earlier ballot"},
	{"paxos.second", reference, "", "", ""},
	{"paxos.second", "ballots: decides at two promises with one value", "n.Promisers = append(n.Promisers, from)",
		`n.Promisers = append(n.Promisers, from); if n.Highest > 0 && body.LastBallot > 0 && body.Value == n.Value { n.Notify("decide", n.Value) }`, "red: one value"},
	{"paxos.second", "ballots: keeps old acceptances", "n.Promisers, n.Accepters = 1, n.Own, 0, nil, nil", "n.Promisers = 1, n.Own, 0, nil", "red: one value"},
	{"paxos.second", "ballots: keeps the highest ballot but not its value", "n.Highest, n.Promisers, n.Accepters = 1, n.Own, 0,", "n.Promisers, n.Accepters = 1, n.Own,", "red: one value"},
	{"paxos.third", "ballots: old replies", " || body.Ballot != n.Ballot", "", "red: one value ~ reply to an earlier ballot"},
	{"paxos.third", "ballots: logs only its promise", "n.Persist(n.Record)", "n.Persist(Record{Promised: n.Promised})", "red: one value ~ Check"},
	{"paxos.third", "ballots: accepts without promising", "Record{body.Ballot, body.Ballot,", "Record{n.Promised, body.Ballot,", "red: one value"},
}

// outageVariants are correct until a wait has lasted for seconds, or have unusual but correct timers.
var outageVariants = []variant{
	{"two-phase-commit", "outage: aborts in the end", timeout, counting + `if n.Tries > 150 { n.enter("ABORT") }`, "red: all decide the same ~ worker that has voted"},
	{"two-phase-commit", "outage: stops asking", timeout, counting + "if n.Tries > 150 { return }", "blocked: every worker ~ is answered"},
	{"two-phase-commit.third", "outage: commits when both are ready", "n.answer(from)",
		`if n.Tries++; n.Tries > 150 && n.Phase == "READY" { n.decide("COMMIT") }; n.answer(from)`, "red: all decide the same ~ worker decides on a message"},
	{"two-phase-commit", "outage: commits after a restart", restarted + " @ " + timeout,
		guessLater + " @ " + guessing + `n.enter("COMMIT") }`, "red: all decide the same ~ worker that has voted"},
	{"two-phase-commit", "outage: aborts after a restart", restarted + " @ " + timeout,
		guessLater + " @ " + guessing + `n.enter("ABORT") }`, "red: all decide the same ~ worker that has voted"},
	{"rpc", "outage: stops retrying", timeout, counting + "if n.Tries > 250 { return }", "blocked: every call"},
	{"rpc", "outage: forgets calls", "switch latest", "if n.Tries++; n.Tries > 300 { clear(n.Latest) }; switch latest", "red: a call executes ~ server takes"},
	{"rpc", "outage: fast retries", `"retry", 15)`, `"retry", 1)`, ""},
	{"paxos.second", "outage: back-off", "40+n.Random)", "(40+n.Random)<<n.Tries); n.Tries++", ""},
	{"paxos.second", "outage: gives up", timeout, counting + "if n.Tries > 100 { return }", "blocked: every proposer ~ Check"},
	{"paxos.third", "outage: promises expire", timeout + " @ n.Persist(",
		timeout + `if name == "expiry" { n.Promised = 0; return } @ n.SetTimer("expiry", 4000); n.Persist(`, "red: one value ~ never expire"},
}

const (
	timeout  = "Timeout(name string) {"
	counting = timeout + "n.Tries++;"

	restarted  = "if len(log) > 0 {"
	guessLater = restarted + `n.SetTimer("guess", 1000)`
	guessing   = timeout + `if name == "guess" && n.Phase == "READY" {`
)

// roles matches the singular, as in "a worker". A rule about "both workers" blames neither.
var roles = regexp.MustCompile(`(coordinator|worker|client|server|proposer|acceptor)\b`)

var check = testutil.Must

func find(name string) *Exercise {
	all := All()
	return &all[slices.IndexFunc(all, func(e Exercise) bool { return e.Name == name })]
}

// rewrite copies a file, and replaces each old text, which must occur, by the new one after it.
func rewrite(t *testing.T, from, to string, oldNew ...string) {
	t.Helper()
	content, err := os.ReadFile(from)
	check(t, err)
	text := string(content)
	for pair := range slices.Chunk(oldNew, 2) {
		if !strings.Contains(text, pair[0]) {
			t.Fatalf("%s has no %q", from, pair[0])
		}
		text = strings.Replace(text, pair[0], pair[1], 1)
	}
	check(t, os.WriteFile(to, []byte(text), 0o666))
}

func (v variant) write(t *testing.T, dir, language string) {
	file, err := exerciseOf(v.exercise).WriteSkeleton(dir, language)
	check(t, err)
	if v.name != skeleton {
		rewrite(t, "testdata/"+v.exercise+filepath.Ext(file), file)
		replacements := strings.Split(v.new, " @ ")
		for i, old := range strings.Split(v.old, " @ ") {
			rewrite(t, file, file, old, replacements[i])
		}
	}
	if strings.Contains(v.new, "n.Tries") {
		rewrite(t, file, file, "State struct {", "State struct { Tries int")
	}
}

func (v variant) grade(t *testing.T, program Program) *Problem {
	runs := testutil.Size(100, 250, 250) // fewer than the command's default, so that no bug is found only by luck
	if v.want == "" {
		runs = testutil.Size(15, 60, 2000)
	}
	want, cause, _ := strings.Cut(v.want, " ~ ")
	e := exerciseOf(v.exercise)
	e.firstFailure = v.name != smallest
	if only, _, ok := strings.Cut(v.name, ": "); ok {
		e.stages = slices.DeleteFunc(e.stages, func(s stage) bool { return !strings.Contains(s.name, only) })
	}
	p := e.Grade(t.Context(), program, runs, func(Stage) {})
	if (p == nil) != (v.want == "") || p != nil && !strings.HasPrefix(p.String(), want) {
		t.Fatalf("got %v, want %q", p, want)
	}
	if p != nil && (p.Cause == "" || !strings.Contains(p.Cause, cause)) {
		t.Errorf("the likely cause is %q, want %q", p.Cause, cause)
	}
	if p != nil && p.Verdict != NotDeterministic && p.Verdict != DoesNotStart {
		check(t, trace.WriteHTML(io.Discard, *p.Run))
		if e.Name == "two-phase-commit" && !slices.ContainsFunc(p.Run.Events, func(e trace.Event) bool { return e.Text == "begin" }) {
			t.Error("the smallest run lacks begin, which the task promises")
		}
		shown := slices.DeleteFunc(slices.Clone(p.Run.Events), func(e trace.Event) bool { return e.Idle })
		if strings.HasSuffix(p.Run.Title, outageStage) && len(shown) > 250 {
			t.Errorf("the page shows %d events", len(shown))
		}
		t.Logf("%s, seed %d, %d events:\n%s%v", p.Run.Title, p.Run.Seed, len(p.Run.Events), p.Run.Script, p)
	}
	return p
}

// TestGoSolutions links all variants into one program, each as a package.
func TestGoSolutions(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	testutil.NeedTools(t, "go")
	variants := slices.Concat(goVariants, outageVariants)
	root, imports, cases := t.TempDir(), "", ""
	for i, v := range variants {
		name := fmt.Sprint("v", i)
		dir := filepath.Join(root, name)
		v.write(t, dir, "go")
		check(t, os.Rename(dir+"/go.mod", root+"/go.mod"))
		rewrite(t, dir+"/solution.go", dir+"/solution.go", "package main", "package "+name)
		rewrite(t, dir+"/node.go", dir+"/node.go", "package main", "package "+name, "func main", "func Main")
		imports += fmt.Sprintf("import \"solution/%s\"\n", name)
		cases += fmt.Sprintf("case %q: %[1]s.Main()\n", name)
	}
	check(t, os.WriteFile(root+"/solution.go", []byte("package main\nimport \"os\"\n"+imports+"func main() { switch os.Args[1] {\n"+cases+"}}"), 0o666))
	program := build(t, root)
	if !testutil.Quick() { // "go vet ./..." of the repository omits these files
		if output, err := exec.Command("go", "vet", "-C", root, "./...").CombinedOutput(); err != nil {
			t.Errorf("go vet: %v\n%s", err, output)
		}
	}
	count := map[string]int{}
	for i, v := range variants {
		t.Run(v.exercise+"/"+v.name, func(t *testing.T) {
			if count[v.exercise]++; count[v.exercise] > 3 {
				testutil.SoakOnly(t)
			}
			t.Parallel()
			v.grade(t, withArgument(program, fmt.Sprint("v", i)))
		})
	}
}

// interpreter bypasses a version manager's wrapper, which takes longer to start than Python.
var interpreter = sync.OnceValues(exec.Command(pythonName(), "-c", "import sys; print(sys.executable, end='')").Output)

// needPython runs the interpreter, because Windows has a program of that name that only offers to install it.
func needPython(t *testing.T) {
	t.Helper()
	if _, err := interpreter(); err != nil {
		testutil.Lacks(t, "Python: "+err.Error())
	}
}

func gradePython(t *testing.T, v variant) *Problem {
	t.Parallel()
	needPython(t)
	dir := t.TempDir()
	v.write(t, dir, "python")
	return v.grade(t, build(t, dir))
}

func TestPythonSolutions(t *testing.T) {
	t.Parallel()
	skeletons := slices.DeleteFunc(slices.Clone(goVariants), func(v variant) bool { return v.name != skeleton })
	if len(skeletons) != len(All()) {
		t.Errorf("%d exercises are tested", len(skeletons))
	}
	for _, v := range append(skeletons[:testutil.Pick(1, len(skeletons))],
		variant{"rpc", reference, "", "", ""},
		variant{"rpc", "no second reply", "elif self.replies[str(call)]", "elif False", "blocked: every call ends ~ Check"},
		variant{"rpc", "syntax error", "def timeout(self, name):", "def timeout(self, name)", "does not start: "},
		variant{"rpc", "number as a key", "[str(value)]", "[value]", "crashes: "},
	) {
		t.Run(v.exercise+"/"+v.name, func(t *testing.T) { gradePython(t, v) })
	}
}

func TestRunNamesRecords(t *testing.T) {
	p := gradePython(t, variant{"rpc", "crashes: no recovery", "for call in log", "for call in []", "red: a call executes at most once ~ recover"})
	if !slices.ContainsFunc(p.Run.Events, func(e trace.Event) bool { return e.Kind == trace.Persist && strings.HasSuffix(e.Text, "01") }) {
		t.Errorf("no event names the record: %v", p.Run.Events)
	}
}

// The run has one client and one fault, and standard error has only what was printed in that run.
func TestSmallestRun(t *testing.T) {
	testutil.SoakOnly(t) // see TestPythonSolutions
	p := gradePython(t, variant{"rpc", smallest, "self.replies[str(call)] = None", `print("executing")`, "red: a call executes at most once"})
	commands := slices.DeleteFunc(p.Run.Events, func(e trace.Event) bool { return e.Kind != trace.Command })
	if len(commands) != 1 || strings.Count(p.Run.Script, "\n") != 1 || len(strings.Fields(p.Stderr)) != 2 {
		t.Errorf("%d commands, faults %q, standard error %q", len(commands), p.Run.Script, p.Stderr)
	}
}

func TestEveryInvariantHasACause(t *testing.T) {
	for _, e := range All() {
		var r run
		r.Nodes = []machine.NodeID{"1", "2", "3"}
		e.stages[0].setUp(&r, rand.New(rand.NewPCG(1, 1)))
		for _, invariant := range r.Invariants {
			isNeutral := func(c cause) bool {
				return c.invariant == invariant.Name && c.when == nil && !roles.MatchString(c.sentence)
			}
			if !slices.ContainsFunc(e.causes, isNeutral) {
				t.Errorf("%s: %q has no likely cause that blames no role", e.Name, invariant.Name)
			}
		}
	}
}
