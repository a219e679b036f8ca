//go:build integration && unix

package compat

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// A singleNode is a process of this version or of a release.
type singleNode struct {
	*clitest.Child
	program, addr, http string
}

func serveArgs(dir, addr, http string) []string {
	return []string{"serve", "--dir", dir, "--memory=16M", "--memcache", addr, "--weensy=", "--http=" + http}
}

func startSingle(t *testing.T, program, dir string) *singleNode {
	n := &singleNode{program: program, addr: testutil.ReserveAddr(t), http: testutil.ReserveAddr(t)}
	n.Child = clitest.StartAs(t, exec.Command(program, serveArgs(dir, n.addr, n.http)...))
	testutil.Eventually(t, "the server is ready", func() bool {
		response, err := http.Get("http://" + n.http + "/readyz")
		return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
	})
	return n
}

// directoryFromZero returns that of an empty database whose positions begin at 1, as in the transcripts.
func directoryFromZero(t *testing.T) string {
	dir := t.TempDir()
	log, err := wal.Open(wal.Options{Dir: dir, SegmentSize: 1 << 20})
	must(t, err)
	must(t, log.Close())
	return dir
}

// kill leaves the log without a last snapshot.
func (n *singleNode) kill() {
	n.Signal(syscall.SIGKILL)
	n.Exit()
}

func (n *singleNode) backUp() (file string) {
	file = filepath.Join(n.T.TempDir(), "backup")
	run(n.T, "", n.program, "backup", file, "--server", n.addr)
	return file
}

// takeOnce takes a message of the mailbox "once" with a request ID, and returns the reply.
func (n *singleNode) takeOnce() string {
	request := strings.NewReader(`{"mailbox":"once","ttl":"3600s","requestId":"take"}`)
	response, err := http.Post("http://"+n.http+"/weensydb.v1.MailboxService/Take", "application/json", request)
	must(n.T, err)
	defer response.Body.Close()
	reply, err := io.ReadAll(response.Body)
	must(n.T, err)
	return string(reply)
}

// claim leases the next message for an hour.
func claim(t *testing.T, addr, mailbox string) (number, token string) {
	t.Helper()
	reply := clitest.Ask(t, addr, "claim "+mailbox+" 3600000")
	words := strings.Fields(reply)
	if len(words) != 7 {
		t.Fatalf("claim gets %q", reply)
	}
	return strings.TrimPrefix(words[3], "#"), words[4]
}

// wantRefusal runs the program of a release, which must fail with a text.
func wantRefusal(t *testing.T, text, program string, args ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	defer cancel()
	output, err := exec.CommandContext(ctx, program, args...).CombinedOutput()
	if err == nil || !strings.Contains(string(output), text) {
		t.Errorf("%q ends with %v, want an error with %q:\n%s", args, err, text, output)
	}
}

// release050 returns the program of 0.5.0, and makes the test parallel.
func release050(t *testing.T) string {
	testutil.SoakOnly(t)
	program := testutil.BuildRelease(t, version7)
	t.Parallel()
	return program
}

const delayedSend = "> begin\nOK\n> after 3600000\nQUEUED\n> send jobs 5\n> later\nQUEUED\n> commit\nOK\nSENT\nCOMMITTED ..."

func TestReleaseRefusesDelayedMessages(t *testing.T) {
	released, dir := release050(t), t.TempDir()
	refusesDirectory := func(dir string) {
		before := dataSums(t, dir)
		wantRefusal(t, "control has version 4", released, serveArgs(dir, "127.0.0.1:0", "")...)
		if !maps.Equal(before, dataSums(t, dir)) {
			t.Error("the release has changed the directory")
		}
		if summary := clitest.Succeed(t, "", "inspect", dir); !strings.Contains(summary, "format 4") {
			t.Errorf("inspect prints:\n%s", summary)
		}
		if records := clitest.Succeed(t, "", "inspect", "--records", dir); !strings.Contains(records, `"ttl_ms":3600000,"until":`) {
			t.Errorf("the records have no delay:\n%s", records)
		}
		run(t, "", current, "verify", dir)
	}
	n := startSingle(t, current, dir)
	checkTranscript(t, n.addr, delayedSend)
	n.kill()
	refusesDirectory(dir)

	backup := startSingle(t, current, dir).backUp()
	wantRefusal(t, "has version 4", released, "verify", backup)
	wantRefusal(t, "has version 4", released, "restore", backup, filepath.Join(t.TempDir(), "restored"))
	restored := restore(t, testutil.ReadSource(t, backup))
	refusesDirectory(restored)
	checkTranscript(t, startSingle(t, current, restored).addr, "> backlog\nBACKLOG jobs 1 0 5 0 1 ...\nEND")
}

// TestReleaseReadsJobsWithoutDelays rolls back after every use of mailboxes that needs no new format.
func TestReleaseReadsJobsWithoutDelays(t *testing.T) {
	const backlog = 500 // Most of these are packed.
	released, dir := release050(t), directoryFromZero(t)
	n := startSingle(t, current, dir)
	checkTranscript(t, n.addr, "> begin\nOK\n> send jobs 6\n> poison\nQUEUED\n> commit\nSENT\nCOMMITTED ...")
	for range 5 {
		number, token := claim(t, n.addr, "jobs")
		checkTranscript(t, n.addr, fmt.Sprintf("> release jobs %s %s 0\nRELEASED", number, token))
	}
	var sends strings.Builder
	receives := "> recv jobs\nMESSAGE jobs 6 #1\npoison\n"
	for i := range backlog {
		fmt.Fprintf(&sends, "> send jobs 3\n> %03d\n", i)
		receives += fmt.Sprintf("> recv jobs\nMESSAGE jobs 3 ...\n%03d\n", i)
	}
	checkTranscript(t, n.addr, sends.String()+strings.Repeat("SENT ...\n", backlog)+
		"> peek jobs 0\nPEEKED jobs 6 #1 ready 5 ...\npoison\n> lock l 3600000 0 @label/1\nLOCKED ...\n> send once 1\n> x\nSENT ...")
	if reply := n.takeOnce(); !strings.Contains(reply, `"eA=="`) {
		t.Fatalf("Take gets %s", reply)
	}
	n.kill()
	snapshotted := copyDirectory(t, dir)
	n = startSingle(t, current, snapshotted)
	backup, restored := n.backUp(), filepath.Join(t.TempDir(), "restored")
	n.kill()
	run(t, "", released, "restore", backup, restored)

	for _, dir := range []string{dir, snapshotted, restored} {
		old := startSingle(t, released, dir)
		if reply := old.takeOnce(); !strings.Contains(reply, "LEASE_LOST") {
			t.Errorf("the release answers a repeated Take with %s", reply)
		}
		checkTranscript(t, old.addr, pipelined(receives)+"> recv jobs\nEMPTY\n> locks\nLOCK l ...\nEND")
		old.kill()
	}
}

// pipelined moves the requests of a transcript before its replies.
func pipelined(transcript string) string {
	var requests, replies strings.Builder
	for line := range strings.Lines(transcript) {
		if strings.HasPrefix(line, "> ") {
			requests.WriteString(line)
		} else {
			replies.WriteString(line)
		}
	}
	return requests.String() + replies.String()
}

// fillUp repeats a request, in which %d is a counter, until the memory is full. It returns the number of successes.
func fillUp(t *testing.T, addr, request, success string) (n int) {
	const batch = 2000
	conn := testutil.Dial(t, addr)
	defer conn.Close()
	replies := bufio.NewReader(conn)
	for sent := 0; sent == n; sent += batch {
		var requests []byte
		for i := range batch {
			requests = fmt.Appendf(requests, request, sent+i)
		}
		_, err := conn.Write(requests)
		must(t, err)
		for range batch {
			reply, err := replies.ReadString('\n')
			if must(t, err); strings.HasPrefix(reply, success) {
				n++
			} else if !strings.Contains(reply, "out of memory") {
				t.Fatalf("%q gets %q", request, reply)
			}
		}
	}
	return n
}

// TestFullDatabaseOfRelease opens the log and the snapshot of a database that 0.5.0 has filled. Its mailbox
// exceeds the limit of 0.6.0.
func TestFullDatabaseOfRelease(t *testing.T) {
	released := release050(t)
	for name, c := range map[string]struct {
		request, success string
		check            func(count int) (transcript string)
	}{
		"messages": {"send jobs 6\r\n%06d\r\n", "SENT", func(count int) string {
			return fmt.Sprintf("> mailboxes\nMAILBOX jobs %d ...\nEND\n> recv jobs\nMESSAGE jobs 6 #1\n000000", count)
		}},
		"locks": {"lock l%06d 3600000\r\n", "LOCKED", func(count int) string {
			return fmt.Sprintf("> lock l%06d 1\nBUSY\n> unlock l000000 1\nUNLOCKED", count-1)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			old := startSingle(t, released, dir)
			count := fillUp(t, old.addr, c.request, c.success)
			logged := copyDirectory(t, dir)
			old.backUp()
			old.kill()
			for _, dir := range []string{logged, dir} {
				n := startSingle(t, current, dir)
				checkTranscript(t, n.addr, c.check(count))
				n.kill()
			}
		})
	}
}

// TestReleasedArchiverStopsAtDelays checks that the archiver of 0.5.0 neither skips a new record nor claims a
// later time, and that a new archiver continues its run.
func TestReleasedArchiverStopsAtDelays(t *testing.T) {
	released, archive := release050(t), filepath.Join(t.TempDir(), "archive")
	n := startSingle(t, current, directoryFromZero(t))
	start := func(program string) *clitest.Child {
		return clitest.StartAs(t, exec.Command(program, "archive", "run", archive, "--server", n.addr, "--interval=100ms"))
	}
	archiver := start(released)
	archiver.Expect("stored a base")
	checkTranscript(t, n.addr, delayedSend)
	refused := time.Now().UTC().Format(time.RFC3339Nano)
	checkTranscript(t, n.addr, "> begin\nOK\n> send jobs 1\n> a\nQUEUED\n> send jobs 1\n> b\nQUEUED\n> commit\nSENT\nSENT\nCOMMITTED ...")
	archiver.Expect("the server may be newer than the archiver")
	archiver.Signal(syscall.SIGTERM)
	archiver.Expect("stopping before the archive has caught up")
	archiver.Exit()
	backup := filepath.Join(t.TempDir(), "backup")
	if o := clitest.Invoke(t, "", "archive", "restore", archive, backup, "--time", refused); !strings.Contains(o.Stderr, "outside") {
		t.Errorf("a restore to the time after the record: %+v", o)
	}

	start(current)
	testutil.Eventually(t, "the new archiver has caught up", func() bool {
		return clitest.Invoke(t, "", "archive", "restore", archive, backup, "--position=3").Code == 0
	})
	if log := clitest.Succeed(t, "", "archive", "log", archive); strings.Count(log, "restorable from") != 1 {
		t.Errorf("the archive is not one run:\n%s", log)
	}
	wantRefusal(t, "has version 4", released, "verify", backup)
	wantRefusal(t, "the record at position 1", released, "archive", "restore", archive, backup+"2", "--latest")
	restored := startSingle(t, current, restore(t, testutil.ReadSource(t, backup)))
	checkTranscript(t, restored.addr, "> backlog\nBACKLOG jobs 3 0 7 0 1 ...\nEND\n> recv jobs\nMESSAGE jobs 1 #2\na")
}

func copyDirectory(t *testing.T, dir string) string {
	copied := t.TempDir()
	must(t, os.CopyFS(copied, os.DirFS(dir)))
	return copied
}
