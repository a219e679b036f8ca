package cli

import (
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
)

func sendAll(t *testing.T, server, box string, bodies []string) {
	t.Helper()
	db := dbtest.Connect(t, client.Config{Addr: server})
	for some := range slices.Chunk(bodies, 1000) {
		check(t, db.Update(t.Context(), nil, func(tx *client.Tx) error {
			for _, body := range some {
				check(t, tx.Send(box, []byte(body)))
			}
			return nil
		}))
	}
}

// fillDatabase stores ever smaller items until not even an empty one fits.
func fillDatabase(t *testing.T, server string) {
	t.Helper()
	db := dbtest.Connect(t, client.Config{Addr: server})
	for i, size := 0, 256<<10; ; i++ {
		err := db.Set(t.Context(), fmt.Sprint("fill", i), make([]byte, size))
		switch {
		case !errors.Is(err, client.ErrNoMemory):
			check(t, err)
		case size == 0:
			return
		default:
			size /= 8
		}
	}
}

// wantFirstAttempts checks that every message of a mailbox is ready, and has all of its attempts.
func wantFirstAttempts(t *testing.T, server, name string) {
	t.Helper()
	box := dbtest.Connect(t, client.Config{Addr: server}).Mailbox(name)
	for range peekAll(t, server, name) {
		m, err := box.TryTake(t.Context())
		check(t, err)
		if m.Attempts != 1 {
			t.Fatalf("message %d has attempt %d", m.Number(), m.Attempts)
		}
	}
}

func TestMoveWorksInBatches(t *testing.T) {
	t.Parallel()
	_, server := clitest.Open(t)
	bodies := numbered(2000, 4)
	sendAll(t, server, "from", bodies)
	says(t, 0, "2000 messages moved", "move", "from", "to", "--server", server)
	moved, transactions := peekAll(t, server, "to"), 1
	for i := 1; i < len(moved); i++ {
		if moved[i].Body != bodies[i] {
			t.Fatalf("message %d is %q", i, moved[i].Body)
		}
		if moved[i].Number != moved[i-1].Number+1 { // leases and acks have taken the numbers in between
			transactions++
		}
	}
	if transactions > 13 {
		t.Errorf("%d transactions", transactions)
	}
}

func TestMoveLargeMessages(t *testing.T) {
	testutil.SoakOnly(t) // see TestMoveWorksInBatches
	t.Parallel()
	server := dbtest.OpenUnsynced(t, weensydb.Config{Memory: 256 << 20}).MemcacheAddr()
	bodies := slices.Concat([]string{""}, numbered(12, 900<<10), []string{"", "last"})
	for _, body := range bodies {
		clitest.Succeed(t, body, "send", "from", "--server", server)
	}
	says(t, 0, "15 messages moved", "move", "from", "to", "--server", server)
	wantBodies(t, server, "to", bodies...)
}

func TestMoveFillsTheRestOfAMailbox(t *testing.T) {
	t.Parallel()
	server, bodies := openSmall(t, nil), numbered(40, 40<<10)
	to := dbtest.Connect(t, client.Config{Addr: server}).Mailbox("to")
	err := to.Send(t.Context(), []byte(bodies[0]))
	for err == nil {
		err = to.Send(t.Context(), []byte(bodies[0]))
	}
	if !errors.Is(err, client.ErrFull) {
		t.Fatal(err)
	}
	for range 11 {
		_, err := to.TryReceive(t.Context())
		check(t, err)
	}
	sendAll(t, server, "from", bodies)
	if o := clitest.Invoke(t, "", "move", "from", "to", "--server", server); o.Code != 1 || o.Stdout != "11 messages moved\n" {
		t.Errorf("%+v", o)
	}
	for range 2 {
		says(t, 1, "mailbox full", "move", "from", "to", "--server", server)
	}
	wantBodies(t, server, "from", bodies[11:]...)
	if m := peekAll(t, server, "from")[1]; m.Deliveries > 1 { // three would move it to the back
		t.Errorf("the message after the refused one has %d deliveries", m.Deliveries)
	}

	clitest.Succeed(t, bodies[0], "send", "later", "--delay", "1h", "--server", server)
	says(t, 1, "mailbox full", "move", "later", "to", "--number", firstNumber(t, server, "later"), "--server", server)
	if m := peekAll(t, server, "later")[0]; m.State != "delayed" || m.Delay < 50*60_000 {
		t.Errorf("the message is %s for %d ms", m.State, m.Delay)
	}
	says(t, 0, "1 message moved", "move", "later", "later", "--number", firstNumber(t, server, "later"), "--server", server)
	wantFirstAttempts(t, server, "from")
}

func firstNumber(t *testing.T, server, box string) string {
	return strconv.Itoa(peekAll(t, server, box)[0].Number)
}

func TestMoveInFullDatabase(t *testing.T) {
	t.Parallel()
	server, bodies := openSmall(t, nil), numbered(1200, 4)
	sendAll(t, server, "box:dead", bodies)
	fillDatabase(t, server)
	says(t, 0, "1200 messages moved", "move", "box:dead", "box", "--server", server)
	wantBodies(t, server, "box", bodies...)
}

func TestMoveAcrossFailover(t *testing.T) {
	t.Parallel()
	_, server := clitest.Open(t)
	cluster, bodies := testutil.NewFakeCluster(t, server), numbered(50, 2)
	from := "start"
	sendAll(t, server, from, bodies)
	for _, at := range []string{"reserve", "send", "commit"} {
		for _, fault := range []testutil.Fault{testutil.Crash, testutil.Depose, testutil.Resign} {
			to := fmt.Sprint(at, fault)
			cluster.FailAt(at, fault)
			says(t, 0, "50 messages moved", "move", from, to, "--server", cluster.List())
			if wantBodies(t, server, to, bodies...); !cluster.Failed() {
				t.Errorf("no %s has failed", at)
			}
			from = to
		}
	}
}

func TestInterruptedMoveCountsExactly(t *testing.T) {
	clitest.NeedShell(t)
	_, server := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", server)
	const count = 30_000
	sendAll(t, server, "from", numbered(count, 5))
	move := clitest.StartAs(t, exec.Command("sh", "-c", `exec "$weensydb" move from to >&2`))
	testutil.Eventually(t, "a message is moved", func() bool { return clitest.Succeed(t, "", "mailboxes", "to") != "" })
	move.Cmd.Process.Signal(syscall.SIGTERM) // it may have finished
	moved, err := strconv.Atoi(move.Expect(`^(\d+) messages? moved$`))
	check(t, err)
	move.Exit()
	want := regexp.MustCompile(fmt.Sprintf(`^(from %d 0 .*\n)?to %d 0 `, count-moved, moved))
	if got := clitest.Succeed(t, "", "mailboxes"); !want.MatchString(got) {
		t.Errorf("after %d messages: %s", moved, got)
	}
}

func TestMoveAndPurgeOneMessage(t *testing.T) {
	_, server := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", server)
	t.Setenv("WEENSYDB_NUMBER", "2")
	for _, message := range []string{"leased", "ready", "late --delay 1h", "d", "e --delay 1h", "kept"} {
		clitest.Succeed(t, "", strings.Fields("send a "+message)...)
	}
	clitest.Ask(t, server, "take a 600000")
	for _, flags := range []string{
		"--number", "--number=", "--number 0", "--number #0", "--number #", "--number=-1", "--number 2x", "--number 2 --number 4",
	} {
		clitest.Play(t, []clitest.ChildStep{{Args: "move a b " + flags, Code: 2}, {Args: "purge mailboxes a " + flags, Code: 2}})
	}
	says(t, 2, "not the number of a message", "purge", "mailboxes", "a", "--number", "")
	for _, scope := range []string{"locks a", "mailboxes", "mailboxes --all", "mailboxes --prefix a", "mailboxes a --all"} {
		clitest.Play(t, []clitest.ChildStep{{Args: "purge " + scope + " --number 2", Code: 2, Stderr: "one mailbox"}})
	}
	clitest.Play(t, []clitest.ChildStep{
		{Args: "move a b --number 1", Code: 1, Stderr: "is leased"},
		{Args: "move a b --number #2", Stdout: "1 message moved\n"},
		{Args: "move a b --number 2", Code: 1, Stderr: "has no message 2"},
		{Args: "move a a --number 3", Stdout: "1 message moved\n"},
		{Args: "purge mailboxes a --number 1", Stdout: "PURGED 1 0\n"},
		{Args: "purge mailboxes a --number #4", Stdout: "PURGED 1 0\n"},
		{Args: "purge mailboxes a --number 5", Stdout: "PURGED 1 0\n"},
		{Args: "purge mailboxes a --number 5", Code: 1, Stderr: "has no message 5"},
		{Args: "purge mailboxes b --number 6", Code: 1, Stderr: "has no message 6"},
		{Args: "peek a", Stdout: `6 ready 0 \S+ "kept"\n\d+ ready 0 \S+ "late"\n`},
		{Args: "move a b", Stdout: "2 messages moved\n"}, // the variable is not the flag
	})
	wantBodies(t, server, "b", "ready", "kept", "late")
}
