//go:build unix

package exercise

import (
	"context"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"weensydb/internal/testutil"
	"weensydb/trace"
)

// replying returns a shell script that answers each event with these fields, in which ' stands for ".
func replying(fields string) string {
	return `while read -r event; do id=$((id+1)); echo "{\"id\":$id` + strings.ReplaceAll(fields, "'", `\"`) + `}"; done`
}

func gradeScript(ctx context.Context, dir, script string, timeout time.Duration) *Problem {
	return find("two-phase-commit").Grade(ctx, Program{Dir: dir, Command: []string{"sh", "-c", script}, Timeout: timeout}, 3, func(Stage) {})
}

func TestMisbehavingPrograms(t *testing.T) {
	t.Parallel()
	testutil.NeedTools(t, "sh")
	for _, c := range []struct{ want, script string }{
		{"blocked: ", replying("")},
		{"blocked: ", `printf '\357\273\277'; ` + strings.Replace(replying(",'send':null"), `}"`, "}\r\"", 1)}, // as on Windows
		{"crashes: the program ended without a reply (exit status 0)", "read -r event"},
		{"does not start: the program ended before it read an event (exit status 0)", "true"},
		{"does not start: ", "if then"},
		{"crashes: the program ended without a reply (signal: killed)", "read -r event; kill -9 $$"},
		{"crashes: the program ended without a reply (exit status 3)", "read -r event; yes | head -c 1000000 >&2; exit 3"},
		{"hangs: ", "while :; do :; done"},
		{"hangs: ", `printf '{"id":1}'; sleep 600`},
		{"hangs: ", "exec sleep 600 >&-"},
		{"hangs: ", "yes >&2"},
		{"floods: a line", "cat /dev/zero"},
		{"floods: more than one reply", `yes '{"id":1}'`},
		{"floods: 101 effects", replying(",'persist':[" + strings.Repeat("1,", 100) + "1]")},
		{"floods: more than 3000 events", replying(",'timers':[{'name':'again','ms':0}]")},
		{"floods: more than 3000 events", replying(",'send':[{'to':1,'name':'A'},{'to':2,'name':'B'}]")},
		{"persisted more than 300 records", replying(",'persist':[1],'timers':[{'name':'again','ms':1}]")},
		{"floods: more than 64 MiB", replying(",'timers':[{'name':'again','ms':0}]" + strings.Repeat(" ", 50_000))},
		// Each run is below that limit, but their sum is not.
		{"blocked: ", replying(",'timers':[{'name':'again','ms':4}]" + strings.Repeat(" ", 50_000))},
		{"floods: more than 300 notices", replying(",'notify':[{'name':'prepare'}]")},
		{"not deterministic: one event", replying(",'state':$$")},
		{"not deterministic: one event", replying(",'state':$id")},
		{`invalid reply: the output "y" is not`, "yes"},
		{"invalid reply: the reply {} does not repeat", "yes {}"},
		{"invalid reply: reply cannot be a JSON array", "yes []"},
		{`invalid reply: unknown field "sends"`, replying(",'sends':[]")},
		{"to cannot be a JSON string", replying(",'send':[{'to':'1'}]")},
		{"invalid reply: a message to node 4", replying(",'send':[{'to':4,'name':'A'}]")},
		{`invalid reply: the name "A B" of a message`, replying(",'send':[{'to':1,'name':'A B'}]")},
		{`invalid reply: the name "" of a timer`, replying(",'timers':[{'ms':1}]")},
		{"invalid reply: a timer of 1e+30 ms", replying(",'timers':[{'name':'t','ms':1e30}]")},
		{`invalid reply: the notice "done"`, replying(",'notify':[{'name':'done'}]")},
	} {
		timeout := testutil.Timeout
		if c.want == "hangs: " {
			timeout = 20 * time.Millisecond
		}
		p := gradeScript(t.Context(), t.TempDir(), c.script, timeout)
		if p == nil || !strings.Contains(p.String(), c.want) || len(p.Stderr) > maxStderr {
			t.Errorf("%.200s: got %v, want %q", c.script, p, c.want)
		} else if p.Verdict == DoesNotStart && (p.Run != nil || p.Event != "") {
			t.Errorf("%s: a program that does not start has a run or an event", c.script)
		} else if p.Verdict != NotDeterministic && p.Verdict != DoesNotStart {
			check(t, trace.WriteHTML(io.Discard, *p.Run))
		}
	}
}

// The time limit ends the program's children too: the pipe then has no writer.
func TestTimeLimit(t *testing.T) {
	dir := t.TempDir()
	check(t, syscall.Mkfifo(filepath.Join(dir, "pipe"), 0o600))
	ctx, expire := context.WithCancel(t.Context())
	result := make(chan *Problem, 1)
	go func() { result <- gradeScript(ctx, dir, "(sleep 100; echo survived) >pipe & wait", time.Hour) }()
	pipe, err := os.Open(filepath.Join(dir, "pipe"))
	expire()
	check(t, err)
	defer pipe.Close()
	output, err := io.ReadAll(pipe)
	if p := <-result; p.Verdict != TooSlow || len(output) > 0 || err != nil {
		t.Errorf("%v; the child printed %q, %v", p, output, err)
	}
}

func TestOrderOfKeysIsIgnored(t *testing.T) {
	state := func(text string) string { return reply{State: []byte(text)}.canonical() }
	if state(`{"a":1, "b":2}`) != state(`{"b":2,"a":1}`) || state(`[1,2]`) == state(`[2,1]`) {
		t.Error("only the order of an object's keys may differ")
	}
}

func TestEveryOutageIsPlayed(t *testing.T) {
	testutil.NeedTools(t, "sh")
	e := find("paxos") // which has other runs in between
	played := map[int]bool{}
	e.stages = []stage{{name: outageStage, setUp: func(r *run, random *rand.Rand) {
		paxosOutage(r, random)
		if r.Done != nil { // set by withOutage
			played[r.outageCase] = true
		}
		r.Invariants = nil
	}}}
	p := e.Grade(t.Context(), Program{Command: []string{"sh", "-c", replying("")}, Timeout: testutil.Timeout}, 1, func(Stage) {})
	for i := range outageCases {
		if !played[i] {
			t.Fatalf("case %d is not played: %v", i, p)
		}
	}
}
