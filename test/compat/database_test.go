//go:build integration

package compat

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/cli"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
)

// items are the result of testdata/workload.txt.
var items = []weensydb.Item{
	{Key: "plain", ID: 2, CAS: 34, Flags: 7, Value: []byte("hello world")},
	{Key: "empty", ID: 3, CAS: 19},
	{Key: "binary", ID: 4, CAS: 20, Flags: 1<<32 - 1, Value: []byte("\x00\xff\r\n")},
	{Key: "large", ID: 5, CAS: 21, Value: []byte(strings.Repeat("0123456789", 2000))},
	{Key: "expiring", ID: 6, CAS: 22, Expiry: time.Unix(2147483000, 0), Value: []byte("e")},
	{Key: "touched", ID: 7, CAS: 23, Expiry: time.Unix(2147483000, 0), Value: []byte("t")},
	{Key: "counter", ID: 9, CAS: 37, Value: []byte("42")},
	{Key: "one", ID: 10, CAS: 38, Value: []byte("2")},
	{Key: "two", ID: 11, CAS: 38, Value: []byte("1")},
	{Key: "committed", ID: 13, CAS: 29, Value: []byte("c")},
	{Key: "token", ID: 14, CAS: 4242, Value: []byte("k")},
	{Key: "grüße", ID: 15, CAS: 40, Value: []byte("café")},
	{Key: "atomic", ID: 16, CAS: 40, Value: []byte("a")},
}

// The last log position and item ID that the workload used.
const lastPosition, lastID = 41, 17

// coordination examines the locks, messages and prepared transactions of the
// workload. ">" starts a request line; "..." matches the rest of a reply line.
const coordination = `> prepared
HELD open-1 ...
HELD open-2 ...
END
> locks
LOCK held 1 7200000 0
LOCK left 3 3600000 0
LOCK right 3 3600000 0
END
> lock held 3600000 0 lock-id
LOCKED 1 ...
> send jobs 4 send-id
> last
SENT #8
> commit committed-1
COMMITTED #31
> commit aborted-1
CLIENT_ERROR the transaction was aborted
> commit open-1
COMMITTED ...
> abort open-2
OK
> get pending discarded deleted flushed
VALUE pending 0 3
new
END
> ack jobs 6 11
LOST
> recv jobs
MESSAGE jobs 8 #7
returned
> recv jobs
MESSAGE jobs 4 #8
last
> recv jobs
EMPTY
> ack jobs 5 10
ACKED
> unlock held 1
UNLOCKED`

func TestMain(m *testing.M) {
	testutil.ParallelInPlainRun(6)
	clitest.Main(m, cli.Main, cli.Run)
}

// current is the program of this version: the test binary, when it has clitest.AsProgram set.
var current = os.Args[0]

// command returns a command that runs current or the program of a release.
func command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Env = append(os.Environ(), clitest.AsProgram+"=yes")
	return cmd
}

func TestDatabase(t *testing.T) { eachRelease(t, checkSingleNode) }

func checkSingleNode(t *testing.T, release string) {
	for _, name := range []string{"clean", "killed", "killed-no-snapshot"} {
		t.Run(name, func(t *testing.T) {
			dir := extract(t, release, name)
			run(t, "", current, "verify", dir)
			run(t, "", current, "inspect", dir)
			checkDirectory(t, dir)
			run(t, "", current, "verify", dir)
		})
	}
	t.Run("backup", func(t *testing.T) {
		checkDirectory(t, restore(t, fixtureFile(t, release, "backup")))
	})
	t.Run("export", func(t *testing.T) {
		db := open(t, t.TempDir())
		run(t, fixtureFile(t, release, "export"), current, "import", "--server", db.MemcacheAddr())
		checkItems(t, db, false) // import assigns new IDs
	})
}

// TestExportedMessages imports the messages of an export, including the leased ones.
func TestExportedMessages(t *testing.T) { sinceVersion10(t, checkExportedMessages) }

func checkExportedMessages(t *testing.T, release string) {
	addr := open(t, t.TempDir()).MemcacheAddr()
	clitest.Succeed(t, fixtureFile(t, release, "export"), "import", "--messages", "--server", addr)
	for _, body := range []string{"leased", "consumed", "returned", "last"} {
		checkTranscript(t, addr, "> recv jobs\nMESSAGE jobs ...\n"+body)
	}
	checkTranscript(t, addr, "> recv jobs\nEMPTY")
}

func restore(t *testing.T, backup string) (dir string) {
	dir = filepath.Join(t.TempDir(), "restored")
	run(t, backup, current, "verify", "-")
	run(t, backup, current, "restore", "-", dir)
	return dir
}

// run runs a command that must succeed. One of current runs in this process, which takes less CPU time.
func run(t *testing.T, stdin, program string, args ...string) {
	t.Helper()
	if program == current {
		clitest.Succeed(t, stdin, args...)
		return
	}
	cmd := command(program, args...)
	cmd.Stdin = strings.NewReader(stdin)
	testutil.Output(t, cmd)
}

// open opens a database in which leases do not run.
func open(t *testing.T, dir string) *weensydb.DB {
	return dbtest.Open(t, weensydb.Config{Dir: dir, Memcache: []string{"127.0.0.1:0"}, Now: now, Elapsed: noTimeElapsed})
}

// checkDirectory verifies the contents of dir, writes to it, and reopens it.
func checkDirectory(t *testing.T, dir string) {
	db := open(t, dir)
	checkItems(t, db, true)
	checkTranscript(t, db.MemcacheAddr(), coordination)
	must(t, db.Set(t.Context(), "new", nil))
	must(t, db.Close())

	db = open(t, dir)
	checkItems(t, db, true)
	if item, err := db.Get(t.Context(), "new"); err != nil || item.ID <= lastID || item.CAS <= lastPosition {
		t.Errorf("new item: %+v, %v; want an unused ID and CAS token", item, err)
	}
	must(t, db.Close())
}

func checkItems(t *testing.T, db *weensydb.DB, compareIDs bool) {
	t.Helper()
	for _, want := range items {
		got, err := db.Get(t.Context(), want.Key)
		must(t, err)
		if string(got.Value) != string(want.Value) {
			t.Errorf("%s: value %.40q, want %.40q", want.Key, got.Value, want.Value)
		}
		got.Value, want.Value = nil, nil
		if got.Flags != want.Flags || got.CAS != want.CAS || !got.Expiry.Equal(want.Expiry) || compareIDs && got.ID != want.ID {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func checkTranscript(t *testing.T, addr, transcript string) {
	t.Helper()
	conn := testutil.Dial(t, addr)
	defer conn.Close()
	must(t, conn.SetDeadline(time.Now().Add(testutil.Timeout)))
	replies := bufio.NewReader(conn)
	for i, line := range strings.Split(transcript, "\n") {
		if request, ok := strings.CutPrefix(line, "> "); ok {
			_, err := io.WriteString(conn, request+"\r\n")
			must(t, err)
			continue
		}
		got, err := replies.ReadString('\n')
		if prefix, _, _ := strings.Cut(line+"\r\n", "..."); !strings.HasPrefix(got, prefix) {
			t.Fatalf("transcript line %d: got %q, %v; want %q", i+1, got, err, line)
		}
	}
}
