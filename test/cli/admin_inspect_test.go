package cli

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"weensydb"
	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
)

// newDirectory plays each kind of effect to a database, and returns a copy of its
// directory, or the directory once it has been closed.
func newDirectory(t *testing.T, clean bool) (dir string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "data")
	db := dbtest.Open(t, clitest.Small(dir))
	conn := testutil.Dial(t, db.MemcacheAddr())
	testutil.Talk(t, conn, "set bin 5 60 4\r\n\x00\xff\"<\r\n", "STORED\r\n")
	testutil.Talk(t, conn, "set text 0 0 6\r\na\"\n<é\r\n", "STORED\r\n")
	testutil.Talk(t, conn, "set e 0 0 0\r\n\r\n", "STORED\r\n")
	testutil.Talk(t, conn, "exch bin text\r\n", "EXCHANGED\r\n")
	testutil.Talk(t, conn, "ms AP9r 1 b E99\r\n1\r\n", "HD\r\n")
	testutil.Talk(t, conn, "md text I\r\n", "HD\r\n")
	testutil.Talk(t, conn, "mg text s\r\n", "HD s4 X W\r\n")
	testutil.Talk(t, conn, "delete e\r\n", "DELETED\r\n")
	testutil.Talk(t, conn, "flush_all 100\r\n", "OK\r\n")
	testutil.Talk(t, conn, "flush_all\r\n", "OK\r\n")
	awaitFile(t, filepath.Join(dir, "0000000000000002.log")) // it is made meanwhile
	taken := dir
	if !clean {
		taken = filepath.Join(t.TempDir(), "copy")
		if err := os.CopyFS(taken, os.DirFS(dir)); err != nil {
			t.Fatal(err)
		}
	}
	testutil.Talk(t, conn, "snapshot\r\n", "SNAPSHOT 10 217\r\n") // after a flush, a stop takes none
	conn.Close()
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	return taken
}

// awaitFile waits until there is a file.
func awaitFile(t *testing.T, name string) {
	t.Helper()
	testutil.Retry(t, func() error { _, err := os.Stat(name); return err })
}

// overwrite writes to a file of a directory.
func overwrite(t *testing.T, dir, name string, offset int64, b string) {
	t.Helper()
	f, err := os.OpenFile(filepath.Join(dir, name), os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	_, err = f.WriteAt([]byte(b), offset)
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
}

const firstSegment = "0000000000000001.log"

// inspected runs inspect with DIR for the directory in the output, and LOG for
// the identity of the log.
func inspected(t *testing.T, dir string, flags ...string) clitest.Outcome {
	t.Helper()
	o := clitest.Invoke(t, "", append([]string{"inspect", dir}, flags...)...)
	identity := regexp.MustCompile(`(?m)^(log +)[0-9a-f]{16}`)
	paths := strings.NewReplacer(dir+string(filepath.Separator), "DIR/", dir, "DIR")
	o.Stdout = identity.ReplaceAllString(paths.Replace(o.Stdout), "${1}LOG")
	o.Stderr = paths.Replace(o.Stderr)
	return o
}

// TestInspectReport: what a person is shown.
func TestInspectReport(t *testing.T) {
	const clean = `log       LOG, format 1
control   both copies are valid
stopped   cleanly, at byte 728 of segment 1
claimed   positions up to 1048586, IDs up to 1048580
next      position 11, ID 5

snapshot                    bytes   raw bytes    blocks    position  state
0000000000000010.snap         217           0         0          10  newest

segment                    bytes        used   batches     records       first        last  state
0000000000000001.log       16384         728        10          10           1          10  current
0000000000000002.log       16384          64         0           0           -           -  spare

whole: a snapshot of position 10, and a log of 10 records in 10 batches
`
	const unclean = `log       LOG, format 1
control   both copies are valid
stopped   not cleanly: the process or the machine crashed
claimed   positions up to 1048576, IDs up to 1048576
next      position 1048577, ID 1048577

segment                    bytes        used   batches     records       first        last  state
`
	const current = "0000000000000001.log       16384         728        10          10           1          10  current\n"
	const spare = "0000000000000002.log       16384          64         0           0           -           -  spare\n"
	for _, c := range []struct {
		name           string
		clean          bool
		damage         func(t *testing.T, dir string)
		code           int
		stdout, stderr string
	}{
		{"clean", true, nil, 0, clean, ""},
		{"unclean", false, nil, 0, unclean + current + spare + "\nwhole: 10 records in 10 batches\n", ""},
		{"a torn tail", false, func(t *testing.T, dir string) { overwrite(t, dir, firstSegment, 728, "torn") }, 0,
			unclean + strings.Replace(current, "current", "torn: 4 bytes from byte 728 on", 1) + spare +
				"\nwhole up to a torn tail of 4 bytes at byte 728 of DIR/0000000000000001.log, which recovery will discard: 10 records in 10 batches\n", ""},
		{"damage", false, func(t *testing.T, dir string) { overwrite(t, dir, firstSegment, 150, "damage") }, 1,
			unclean + "0000000000000001.log       16384         136         1           1           1           1  damaged\n" +
				"\ndamaged: DIR/0000000000000001.log at byte 136: the batch is incomplete, but a later batch follows at byte 208\n", ""},
		{"one copy of the control file", true, func(t *testing.T, dir string) { overwrite(t, dir, "control", 20, "damage") }, 0,
			strings.Replace(clean, "both copies are valid", "one of its two copies is damaged; recovery will rewrite it from the other", 1), ""},
		{"both copies", true, func(t *testing.T, dir string) {
			overwrite(t, dir, "control", 20, "damage")
			overwrite(t, dir, "control", 4116, "damage")
		}, 1, "damaged: DIR/control at byte 0: both copies are invalid\n", ""},
		{"a segment is missing", true, func(t *testing.T, dir string) { remove(t, dir, firstSegment) }, 1,
			clean[:strings.Index(clean, firstSegment)] + "\ndamaged: DIR/0000000000000001.log at byte 0: the file is missing\n", ""},
		{"no log", true, func(t *testing.T, dir string) {
			for _, name := range []string{"control", firstSegment, "0000000000000002.log", "0000000000000010.snap"} {
				remove(t, dir, name)
			}
		}, 2, "", "weensydb: DIR contains no database: no write-ahead log found\n"},
		{"no directory", true, func(t *testing.T, dir string) { remove(t, dir, "") }, 2, "", "weensydb: DIR: no such file or directory\n"},
		{"a file", true, func(t *testing.T, dir string) {
			remove(t, dir, "")
			if err := os.WriteFile(dir, nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}, 1, "damaged: DIR at byte 0: the file ends within its header\n", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := newDirectory(t, c.clean)
			if c.damage != nil {
				c.damage(t, dir)
			}
			o := inspected(t, dir)
			o.Stdout = strings.ReplaceAll(o.Stdout, `DIR\`, "DIR/")
			if o != (clitest.Outcome{Code: c.code, Stdout: c.stdout, Stderr: c.stderr}) {
				t.Errorf("exit code %d\n%s%s\nwant %d\n%s%s", o.Code, o.Stdout, o.Stderr, c.code, c.stdout, c.stderr)
			}
		})
	}
}

func remove(t *testing.T, dir, name string) {
	t.Helper()
	if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
		t.Fatal(err)
	}
}

// TestInspectInUse: a directory is left to the server that has it.
func TestInspectInUse(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	dbtest.Open(t, clitest.Small(dir))
	for _, flags := range [][]string{nil, {"--records"}} {
		o := inspected(t, dir, flags...)
		if o.Code != exit.CodeRefused || o.Stdout != "" || !strings.HasPrefix(o.Stderr, "weensydb: DIR is in use: stop the server first, or inspect a copy") {
			t.Errorf("%+v", o)
		}
	}
}

// TestInspectRecords: each kind of effect, as JSON.
func TestInspectRecords(t *testing.T) {
	want := []string{
		`"effects":[{"kind":"put","key":"bin","flags":5,"expiry":"2026-01-02T03:05:05.678Z","id":1,"cas":1,"value_base64":"AP8iPA=="}]}`,
		`"effects":[{"kind":"put","key":"text","flags":0,"id":2,"cas":2,"value":"a\"\n<é"}]}`,
		`"effects":[{"kind":"put","key":"e","flags":0,"id":3,"cas":3,"value":""}]}`,
		`"effects":[{"kind":"put","key":"bin","flags":0,"expiry":"2026-01-02T03:05:05.678Z","id":1,"cas":4,"value":"a\"\n<é"},` +
			`{"kind":"put","key":"text","flags":5,"id":2,"cas":4,"value_base64":"AP8iPA=="}]}`,
		`"effects":[{"kind":"put","key_base64":"AP9r","flags":0,"id":4,"cas":99,"value":"1"}]}`,
		`"effects":[{"kind":"put","key":"text","flags":5,"id":2,"cas":6,"stale":true,"value_base64":"AP8iPA=="}]}`,
		`"effects":[{"kind":"put","key":"text","flags":5,"id":2,"cas":6,"stale":true,"won":true,"value_base64":"AP8iPA=="}]}`,
		`"effects":[{"kind":"remove","key":"e"}]}`,
		`"effects":[{"kind":"flush_at","at":"2026-01-02T03:05:45.678Z"}]}`,
		`"effects":[{"kind":"flush"}]}`,
	}
	dir := newDirectory(t, false)
	overwrite(t, dir, firstSegment, 728, "torn")
	o := inspected(t, dir, "--records")
	if o.Code != 0 || o.Stderr != "weensydb: whole up to a torn tail of 4 bytes at byte 728 of DIR/0000000000000001.log, which recovery will discard: 10 records in 10 batches\n" {
		t.Errorf("exit code %d: %s", o.Code, o.Stderr)
	}
	lines := strings.Split(strings.TrimSuffix(o.Stdout, "\n"), "\n")
	if len(lines) != len(want) {
		t.Fatalf("%d lines, want %d:\n%s", len(lines), len(want), o.Stdout)
	}
	for i, line := range lines {
		var record map[string]any
		if err := json.Unmarshal([]byte(line), &record); err != nil || record["position"] != float64(i+1) || record["time"] != "2026-01-02T03:04:05.678Z" || record["segment"] != 1.0 {
			t.Errorf("%v: %s", err, line)
		}
		if !strings.HasSuffix(line, want[i]) {
			t.Errorf("got  %s\nwant %s", line, want[i])
		}
	}

	overwrite(t, dir, firstSegment, 150, "damage")
	o = inspected(t, dir, "--records")
	if o.Code != exit.CodeRefused || strings.Count(o.Stdout, "\n") != 1 || !strings.HasPrefix(o.Stderr, "weensydb: damaged: DIR") {
		t.Errorf("damage behind the first record: %+v", o)
	}
}

// newLarge returns a directory with some megabytes of values.
func newLarge(t *testing.T) (dir string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "data")
	c := clitest.Small(dir)
	c.MaxItemSize, c.SegmentSize = 0, 0
	c.Durability = weensydb.DurabilityNone
	db := dbtest.Open(t, c)
	for i := range 40 {
		if err := db.Set(context.Background(), fmt.Sprint(i), bytes.Repeat([]byte("v"), 100_000)); err != nil {
			t.Fatal(err)
		}
	}
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	return dir
}

// TestInspectPipe: whoever has seen enough of the records closes the pipe, and
// nothing is said about it.
func TestInspectPipe(t *testing.T) {
	dir := newLarge(t)
	seeOne := func(t *testing.T, r *os.File) {
		line, err := bufio.NewReader(r).ReadString('\n')
		if err != nil || !strings.HasPrefix(line, `{"position":`) {
			t.Errorf("%.100q %v", line, err)
		}
		r.Close()
	}
	t.Run("program", func(t *testing.T) {
		r, w := testutil.Pipe(t)
		var stderr bytes.Buffer
		cmd := exec.Command(os.Args[0], "inspect", "--records", dir)
		cmd.Env = append(os.Environ(), clitest.AsProgram+"=yes")
		cmd.Stdout, cmd.Stderr = w, &stderr
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		w.Close()
		seeOne(t, r)
		cmd.Wait() // by SIGPIPE, as the system has it
		status := cmd.ProcessState.Sys().(syscall.WaitStatus)
		if stderr.Len() > 0 || !(status.Exited() && status.ExitStatus() == 0) && !(status.Signaled() && status.Signal() == syscall.SIGPIPE) {
			t.Errorf("%v: %s", cmd.ProcessState, &stderr)
		}
	})
	t.Run("another file", func(t *testing.T) {
		r, w := testutil.Pipe(t)
		var stderr bytes.Buffer
		code := make(chan int)
		go func() { code <- clitest.Run([]string{"inspect", "--records", dir}, nil, w, &stderr) }()
		seeOne(t, r)
		if got := <-code; got != 0 || stderr.Len() > 0 {
			t.Errorf("exit code %d: %s", got, &stderr)
		}
	})
	t.Run("other errors are told", func(t *testing.T) {
		var stderr bytes.Buffer
		code := clitest.Run([]string{"inspect", "--records", dir}, nil, full{}, &stderr)
		if code != exit.CodeRefused || stderr.String() != "weensydb: "+fs.ErrPermission.Error()+"\n" {
			t.Errorf("exit code %d: %s", code, &stderr)
		}
	})
}

// A command that does not expect a closed pipe fails, but without a message.
func TestClosedOutputIsNotReported(t *testing.T) {
	t.Parallel()
	r, w := testutil.Pipe(t)
	r.Close()
	var stderr bytes.Buffer
	cmd := exec.Command(os.Args[0], "lab", "list")
	cmd.Env = append(os.Environ(), clitest.AsProgram+"=yes")
	cmd.Stdout, cmd.Stderr = w, &stderr
	testutil.Must(t, cmd.Start())
	cmd.Wait() // on Unix, its error is SIGPIPE
	if stderr.Len() > 0 {
		t.Errorf("%v: %s", cmd.ProcessState, &stderr)
	}
}

// full is a writer that takes nothing.
type full struct{}

func (full) Write([]byte) (int, error) { return 0, fs.ErrPermission }

// TestInspectStreams: records are printed as they are read.
func TestInspectStreams(t *testing.T) {
	dir := newLarge(t)
	w := new(largestWrite)
	if code := clitest.Run([]string{"inspect", "--records", dir}, nil, w, io.Discard); code != 0 || w.total < 4_000_000 || w.largest > 200_000 {
		t.Errorf("exit code %d, %d bytes, as many as %d at a time", code, w.total, w.largest)
	}
}

type largestWrite struct{ total, largest int }

func (w *largestWrite) Write(b []byte) (int, error) {
	w.total, w.largest = w.total+len(b), max(w.largest, len(b))
	return len(b), nil
}

// TestInspectLocks: locks and messages are shown in records and in snapshots, and left
// out by export.
func TestInspectLocks(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	db := dbtest.Open(t, clitest.Small(dir))
	conn := testutil.Dial(t, db.MemcacheAddr())
	testutil.Talk(t, conn, "lock a 60000 0 mine\r\n", "LOCKED 1 60000 0\r\n")
	testutil.Talk(t, conn, "send box 2\r\nhi\r\n", "SENT #2\r\n")
	message := `{"kind":"message","mailbox":"box","number":2,"body":"hi"}` + "\n"
	if o := clitest.Invoke(t, "", "export", "--server", db.MemcacheAddr()); o != (clitest.Outcome{Stdout: message}) {
		t.Errorf("export: %+v", o)
	}
	conn.Close()
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	o := inspected(t, dir, "--records")
	for _, want := range []string{
		`{"position":1,"kind":"grant","names":["a"],"ttl_ms":60000,"request_id":"mine"}`,
		`{"position":2,"kind":"sent","names":["box"],"body":"hi"}`,
	} {
		if !strings.Contains(o.Stdout, want+"\n") {
			t.Errorf("no line %s in\n%s%s", want, o.Stdout, o.Stderr)
		}
	}
}
