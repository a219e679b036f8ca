//go:build integration && linux

package cluster

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weensydb/api"
	"weensydb/internal/testutil"
)

// examples are the commands that run the examples for other languages.
var examples = [][]string{
	{python, "../../examples/python/failover.py"},
	{"node", "../../examples/node/failover.mjs"},
}

// startExample starts a command of an example. It uses the first node until that fails.
func startExample(t *testing.T, example []string, command string, stderr io.Writer, nodes ...*node) *testutil.Child {
	var addrs []string
	for _, n := range nodes {
		addrs = append(addrs, n.http)
	}
	return startExampleAt(t, example, command, stderr, nil, addrs...)
}

// startExampleAt is startExample with additions to the environment, and with HTTP addresses.
func startExampleAt(t *testing.T, example []string, command string, stderr io.Writer, env []string, addrs ...string) *testutil.Child {
	cmd := exec.Command(example[0], append([]string{example[1], command}, addrs...)...)
	cmd.Env = append(os.Environ(), env...)
	cmd.Stderr = stderr
	child, err := testutil.StartChild(cmd)
	check(t, err)
	t.Cleanup(child.Kill)
	if command == "watch" {
		child.Expect(t, "watching")
	}
	return child
}

func startExamples(t *testing.T, command string, nodes ...*node) (children []*testutil.Child) {
	for _, example := range examples {
		children = append(children, startExample(t, example, command, t.Output(), nodes...))
	}
	return children
}

func readLines(t *testing.T, child *testutil.Child, n int) (lines []string) {
	t.Helper()
	for range n {
		line, err := child.ReadLine()
		if err != nil {
			t.Fatalf("an example has ended after %q: %v", lines, err)
		}
		lines = append(lines, line)
	}
	return lines
}

func (n *node) mailboxes() api.MailboxServiceClient {
	return api.NewMailboxServiceClient(&web, "http://"+n.http)
}

// backlog returns the number of messages in each mailbox that has any, and the number of those that are leased.
func (n *node) backlog() (messages map[string]uint32, leased uint32) {
	reply, err := n.mailboxes().ListMailboxes(n.t.Context(), &api.ListMailboxesRequest{})
	check(n.t, err)
	messages = map[string]uint32{}
	for _, box := range reply.Mailboxes {
		if box.Messages > 0 { // An empty mailbox is listed while a worker waits.
			messages[box.Name] = box.Messages
		}
		leased += box.Leased
	}
	return messages, leased
}

// TestExamplesSurviveAFailover kills the leader, to which all examples are connected, while they hold
// jobs and compete for the lock.
func TestExamplesSurviveAFailover(t *testing.T) {
	t.Parallel()
	testutil.NeedTools(t, python, "node")
	const additions = 40 // by each example, before the failover and again after it
	const longJob = 2    // seconds; it is still running when the leader is killed
	b := startTestbed(t, failoverTimeout)
	leader := b.settle()
	survivors := b.others(leader)
	nodes := append([]*node{leader}, survivors...)
	watchers := startExamples(t, "watch", nodes...)
	startExamples(t, "work", nodes...)
	adders := startExamples(t, "add", nodes...)

	var jobs []string
	send := func(n *node, body string) {
		request := &api.SendRequest{Mailbox: "jobs", Body: []byte(body), RequestId: body}
		b.await("a job is sent", func() bool {
			_, err := n.mailboxes().Send(t.Context(), request)
			if api.FailureOf(err).GetReason() != api.Reason_REASON_UNAVAILABLE {
				check(t, err)
			}
			return err == nil
		})
	}
	sendJobs := func(n *node, count int, seconds float64) {
		for range count {
			name := fmt.Sprint("job", len(jobs))
			send(n, fmt.Sprintf(`{"name": %q, "seconds": %v}`, name, seconds))
			jobs = append(jobs, "example:done:"+name+" 1")
		}
	}
	add := func() {
		for _, adder := range adders {
			fmt.Fprint(adder.Stdin, strings.Repeat("1\n", additions))
		}
	}

	sendJobs(leader, len(examples), longJob)
	b.await("each worker has a job", func() bool {
		messages, leased := leader.backlog()
		return leased == messages["jobs"]
	})
	send(leader, "poison")
	sendJobs(leader, 20, 0.01)
	add()
	for _, adder := range adders {
		readLines(t, adder, additions/4)
	}
	leader.kill()
	add()
	sendJobs(b.leaderAmong(survivors), 20, 0.01)

	for _, adder := range adders {
		readLines(t, adder, 2*additions-additions/4)
		check(t, adder.Stop())
	}
	b.await("the jobs are done", func() bool {
		messages, _ := b.leaderAmong(survivors).backlog()
		return messages["jobs"] == 0
	})
	if messages, _ := b.leaderAmong(survivors).backlog(); messages["jobs:dead"] != 1 {
		t.Fatalf("the mailboxes hold %v, want one dead letter", messages)
	}
	b.leaderAmong(survivors).store("example:end", "1")
	var totals []string
	for i := range len(adders) * 2 * additions {
		totals = append(totals, fmt.Sprint("example:total ", i+1))
	}
	for _, watcher := range watchers {
		checkChanges(t, watcher, jobs, totals)
	}
}

// checkChanges reads a watch up to the key example:end. It expects jobs in any order, and totals in theirs.
func checkChanges(t *testing.T, watcher *testutil.Child, jobs, totals []string) {
	var gotJobs, gotTotals []string
	for last := 0; ; {
		line := readLines(t, watcher, 1)[0]
		var position int
		var key, value string
		if _, err := fmt.Sscan(line, &position, &key, &value); err != nil || position <= last {
			t.Fatalf("%q follows position %d", line, last)
		}
		last = position
		if key == "example:end" {
			break
		} else if key == "example:total" {
			gotTotals = append(gotTotals, key+" "+value)
		} else {
			gotJobs = append(gotJobs, key+" "+value)
		}
	}
	slices.Sort(gotJobs)
	if !slices.Equal(gotJobs, slices.Sorted(slices.Values(jobs))) {
		t.Errorf("the results of %d jobs are %q", len(jobs), gotJobs)
	}
	if !slices.Equal(gotTotals, totals) {
		t.Errorf("the totals after %d additions are %q", len(totals), gotTotals)
	}
}

// TestEachExample checks what one example could otherwise do for the other.
func TestEachExample(t *testing.T) {
	t.Parallel()
	testutil.NeedTools(t, python, "node")
	for _, example := range examples {
		t.Run(filepath.Base(example[1]), func(t *testing.T) {
			t.Parallel()
			n := newNode(t, "the single node", "")
			n.start()
			stderr, err := os.Create(n.log + ".example")
			check(t, err)
			defer stderr.Close()
			watcher := startExample(t, example, "watch", stderr, n)
			worker := startExampleAt(t, example, "work", t.Output(), []string{"LEASE_SECONDS=3"}, n.http)
			for _, body := range []string{"poison", `{"name": "outlasts its first lease", "seconds": 3.5}`} {
				_, err := n.mailboxes().Send(t.Context(), &api.SendRequest{Mailbox: "jobs", Body: []byte(body)})
				check(t, err)
			}
			if line := readLines(t, watcher, 1)[0]; !strings.HasSuffix(line, "first lease 1") {
				t.Errorf("the result is %q", line)
			}
			testutil.Eventually(t, "only a dead letter is left", func() bool {
				messages, _ := n.backlog()
				return len(messages) == 1 && messages["jobs:dead"] == 1
			})
			worker.Kill()

			n.kill()
			check(t, os.RemoveAll(n.dir))
			n.start()
			line, err := watcher.ReadLine()
			if text := testutil.ReadSource(t, stderr.Name()); err == nil || !strings.Contains(text, "another database") {
				t.Errorf("in a new database, the watch printed %q and:\n%s", line, text)
			}
		})
	}
}

// TestExamplesDelayRefusedJobs checks that a worker goes on if a job's result or its dead letter is refused.
func TestExamplesDelayRefusedJobs(t *testing.T) {
	t.Parallel()
	testutil.NeedTools(t, python, "node")
	for _, example := range examples {
		t.Run(filepath.Base(example[1]), func(t *testing.T) {
			t.Parallel()
			ctx, n := t.Context(), newNode(t, "the single node", "")
			n.start()
			startExample(t, example, "watch", t.Output(), n)                               // it returns when the node is ready
			job := fmt.Sprintf(`{"name": %q, "seconds": 0}`, strings.Repeat("n", 512<<10)) // too long for a key
			send := func(mailbox string) error {
				_, err := n.mailboxes().Send(ctx, &api.SendRequest{Mailbox: mailbox, Body: []byte(job)})
				return err
			}
			check(t, send("jobs"))
			var err error
			for err == nil {
				err = send("jobs:dead")
			}
			if api.FailureOf(err).GetReason() != api.Reason_REASON_MAILBOX_FULL {
				t.Fatal(err)
			}
			startExample(t, example, "work", t.Output(), n)
			queue := api.NewQueueServiceClient(&web, "http://"+n.http)
			testutil.Eventually(t, "the job is delayed after its last attempt", func() bool {
				page, err := queue.Peek(ctx, &api.PeekRequest{Mailbox: "jobs"})
				check(t, err)
				if len(page.Messages) == 0 {
					t.Fatal("the job is lost")
				}
				return page.Messages[0].Deliveries > 5 && page.Messages[0].State == api.PeekedMessage_STATE_DELAYED
			})
		})
	}
}
