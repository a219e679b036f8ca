package engine

import (
	"bufio"
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/internal/wire"
	"weensydb/sim"
)

// tellnet speaks to a database and returns what it says, but for the ends of lines.
func tellnet(t *testing.T, db node, request string, lines int) string {
	t.Helper()
	c := testutil.Dial(t, db.addr)
	defer c.Close()
	fmt.Fprint(c, request)
	in, said := bufio.NewReader(c), []string{}
	for range lines {
		line, err := in.ReadString('\n')
		if err != nil {
			t.Fatalf("%q: got %q: %v", request, said, err)
		}
		said = append(said, strings.TrimRight(line, "\r\n"))
	}
	return strings.Join(said, "; ")
}

// TestCrashLosesUnsyncedWrites is the control for the two tests below. It may need several tries,
// because the log also syncs pending records when it adds a segment in the background.
func TestCrashLosesUnsyncedWrites(t *testing.T) {
	for range 20 {
		disk := sim.NewDisk(1)
		db := openNode(t, wire.Weensy, wal.Options{Mode: wal.None, FS: disk})
		tellnet(t, db, "lock a 3600000\r\n", 1)
		tellnet(t, db, "set item 1\r\nx", 1)
		db = openNode(t, wire.Weensy, wal.Options{Mode: wal.None, FS: disk.Crash()})
		if tellnet(t, db, "get item\r\n", 1) == "END" {
			return
		}
	}
	t.Error("the disk has lost nothing")
}

// TestCoordinationIsSynced: what was answered about a lock or a message is on the disk,
// also in the modes in which a crash of the machine may lose what was answered about
// items.
func TestCoordinationIsSynced(t *testing.T) {
	for name, mode := range modes {
		t.Run(name, func(t *testing.T) {
			disk := sim.NewDisk(1)
			db := openNode(t, wire.Weensy, wal.Options{Mode: mode, FS: disk})
			tellnet(t, db, "lock a 3600000\r\n", 1)
			held := tellnet(t, db, "lock b 3600000\r\n", 1)
			tellnet(t, db, "unlock a 1\r\n", 1)
			sent := tellnet(t, db, "send box 2\r\nHi", 1)
			db = openNode(t, wire.Weensy, wal.Options{Mode: mode, FS: disk.Crash()})
			if got := tellnet(t, db, "locks\r\n", 2); held != "LOCKED 2 3600000 0" || !strings.HasPrefix(got, "LOCK b 2 ") {
				t.Errorf("%s, but after the crash: %s", held, got)
			}
			if got := tellnet(t, db, "recv box\r\n", 2); sent != "SENT #4" || got != "MESSAGE box 2 #4; Hi" {
				t.Errorf("%s, but after the crash: %s", sent, got)
			}
		})
	}
}

// TestPreparedIsSynced: so is what was answered about a prepared transaction, and its keys are held
// again before anybody is served.
func TestPreparedIsSynced(t *testing.T) {
	for name, mode := range modes {
		t.Run(name, func(t *testing.T) {
			disk := sim.NewDisk(1)
			db := openNode(t, wire.Weensy, wal.Options{Mode: mode, FS: disk})
			prepare := func(name, key string) string {
				return tellnet(t, db, "begin\r\nset "+key+" 1\r\nx\r\nprepare "+name+"\r\n", 4)
			}
			said := []string{prepare("t1", "a"), prepare("t2", "b"), prepare("t3", "c"), tellnet(t, db, "commit t1\r\n", 1), tellnet(t, db, "abort t2\r\n", 1)}
			db = openNode(t, wire.Weensy, wal.Options{Mode: mode, FS: disk.Crash()})
			got := tellnet(t, db, "prepared\r\nnowait\r\nget a\r\nget b\r\nget c\r\ncommit t1\r\ncommit t2\r\ncommit t3\r\nget c\r\n", 13)
			const want = "HELD t3 AGE c; END; OK; VALUE a 1 #1; x; END; END; SERVER_ERROR key held by a prepared transaction; " +
				"COMMITTED #4; CLIENT_ERROR the transaction was aborted; COMMITTED #N; VALUE c 1 #3; x"
			got = regexp.MustCompile(`^HELD t3 \d+`).ReplaceAllString(got, "HELD t3 AGE")
			got = regexp.MustCompile(`aborted; COMMITTED #\d+`).ReplaceAllString(got, "aborted; COMMITTED #N")
			if got != want {
				t.Errorf("before the crash: %q\nafter it %s\nwant     %s", said, got, want)
			}
		})
	}
}

// TestFenceAfterRestore: whoever gets a lock from a restored backup has a larger fence
// than any that the old server gave, also after the backup.
func TestFenceAfterRestore(t *testing.T) {
	fence := func(db node, name string) (n uint64) {
		fmt.Sscanf(tellnet(t, db, "lock "+name+" 3600000\r\n", 1), "LOCKED %d", &n)
		return n
	}
	db := openNode(t, wire.Weensy, wal.Options{Dir: t.TempDir()})
	before := fence(db, "before")
	var backup bytes.Buffer
	if err := db.Backup(t.Context(), &backup); err != nil {
		t.Fatal(err)
	}
	after := fence(db, "after")
	dir := t.TempDir()
	if _, err := wal.RestoreTo(wal.RestoreOptions{Dir: dir, Path: "backup", Workers: 1}, &backup); err != nil {
		t.Fatal(err)
	}
	db = openNode(t, wire.Weensy, wal.Options{Dir: dir})
	if got, want := tellnet(t, db, "locks\r\n", 2), fmt.Sprintf("LOCK before %d ", before); !strings.HasPrefix(got, want) {
		t.Errorf("the backup holds %s, not %s...", got, want)
	}
	if restored := fence(db, "after"); restored <= after {
		t.Errorf("fence %d is given after %d", restored, after)
	}
}
