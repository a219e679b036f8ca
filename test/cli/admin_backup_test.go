package cli

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"weensydb"
	"weensydb/internal/base/textio"
	"weensydb/internal/cli/exit"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// TestBackupRestore: a directory that was made of a backup holds all that there was,
// and what is new in it gets numbers that nothing else has.
func TestBackupRestore(t *testing.T) {
	dir := t.TempDir()
	_, memcache := clitest.OpenIn(t, filepath.Join(dir, "old"))
	clitest.AllKinds(t, memcache)
	o := clitest.Invoke(t, "", "snapshot", "--server", memcache)
	if o.Code != exit.CodeOK || !strings.HasPrefix(o.Stdout, "position 1") || !strings.HasSuffix(o.Stdout, " bytes\n") {
		t.Errorf("snapshot: %+v", o)
	}
	want := clitest.Exported(t, memcache)
	if len(want) != clitest.Kinds {
		t.Errorf("%d items, want %d: %q", len(want), clitest.Kinds, want)
	}
	file := filepath.Join(dir, "b.backup")
	if o = clitest.Invoke(t, "", "backup", "--server", memcache, file); o.Code != exit.CodeOK || !strings.Contains(o.Stdout, "10 items: verified") || o.Stderr != "" {
		t.Fatalf("backup: %+v", o)
	}
	if o = clitest.Invoke(t, "", "verify", file); o.Code != exit.CodeOK || !strings.HasPrefix(o.Stdout, "whole: 10 items in ") {
		t.Errorf("verify: %+v", o)
	}
	if o = clitest.Invoke(t, "", "inspect", file); o.Code != exit.CodeOK || !strings.Contains(o.Stdout, "\nposition  1") || !strings.Contains(o.Stdout, "\nwhole: 10 items in ") {
		t.Errorf("inspect: %+v", o)
	}
	items := clitest.Invoke(t, "", "inspect", "--records", file).Stdout
	if n := strings.Count(items, "\n"); n != clitest.Kinds || !strings.Contains(items, `,"key":"plain","flags":7,`) {
		t.Errorf("inspect --records: %d items: %.1000s", n, items)
	}
	restored := filepath.Join(dir, "new")
	if o = clitest.Invoke(t, "", "restore", file, restored); o.Code != exit.CodeOK || !strings.Contains(o.Stdout, textio.ShellJoin("serve", "--dir", restored)) {
		t.Fatalf("restore: %+v", o)
	}
	if o = clitest.Invoke(t, "", "verify", restored); o.Code != exit.CodeOK || !strings.HasPrefix(o.Stdout, "whole: a snapshot of position 1") {
		t.Errorf("verify the directory: %+v", o)
	}
	if o = clitest.Invoke(t, "", "inspect", restored); !strings.Contains(o.Stdout, "never: no server has run on it yet") {
		t.Errorf("inspect the directory: %+v", o)
	}
	db, memcache := clitest.OpenIn(t, restored)
	if got := clitest.Exported(t, memcache); !slices.Equal(got, want) {
		t.Errorf("restored\n%.2000q\nwant\n%.2000q", got, want)
	}
	o = clitest.Invoke(t, "", "set", "--server", db.WeensyAddr(), "new", "v")
	var id uint64
	if _, err := fmt.Sscanf(o.Stdout, "STORED #%d", &id); err != nil || id < 1<<40 {
		t.Errorf("a new item: %+v", o)
	}
}

// TestBackupFile: what happens to files.
func TestBackupFile(t *testing.T) {
	dir := t.TempDir()
	_, memcache := clitest.OpenIn(t, filepath.Join(dir, "data"))
	t.Setenv("WEENSYDB_SERVER", memcache)
	file := filepath.Join(dir, "there")
	if err := os.WriteFile(file, []byte("mine"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []commandLine{
		{"backup FILE", exit.CodeUsage, "exists: use a different name, or --force"},
		{"export FILE", exit.CodeUsage, "exists: use a different name, or --force"},
		{"backup DIR", exit.CodeUsage, "is a directory"},
		{"backup DIR/no/such", exit.CodeUsage, "no such file"},
		{"backup DIR/f", exit.CodeOK, "0 items: verified"},
		{"export DIR/g", exit.CodeOK, "0 items"},
		{"restore DIR/f FILE", exit.CodeUsage, "not a directory"},
		{"restore DIR/nothing DIR/n", exit.CodeUsage, syscall.ENOENT.Error()},
		{"restore FILE DIR/n", exit.CodeRefused, "there is damaged: at byte 4: the file ends within its header"},
		{"restore DIR/f DIR/n", exit.CodeOK, "position"}, // what the failed one left is no obstacle
		{"restore DIR/f DIR/n", exit.CodeUsage, "is not empty"},
		{"restore DIR/f DIR/data", exit.CodeUsage, "is not empty"},
		{"verify DIR/nothing", exit.CodeUsage, "no such file or directory"},
		{"verify DIR", exit.CodeUsage, "no write-ahead log found"},
		{"verify DIR/data", exit.CodeRefused, "is in use"},
		{"verify FILE", exit.CodeRefused, "damaged: "},
		{"backup --force FILE", exit.CodeOK, "verified"},
		{"verify FILE", exit.CodeOK, "whole: 0 items in 0 blocks"},
	} {
		args := strings.NewReplacer("FILE", file, "DIR", dir).Replace(c.args)
		says(t, c.code, c.want, testutil.Arguments(args)...)
	}
	if left, _ := filepath.Glob(filepath.Join(dir, "*.tmp")); len(left) > 0 {
		t.Errorf("left behind: %q", left)
	}
}

// TestBackupPipe: a backup goes through standard output and input as well.
func TestBackupPipe(t *testing.T) {
	dir := t.TempDir()
	_, memcache := clitest.OpenIn(t, filepath.Join(dir, "old"))
	clitest.AllKinds(t, memcache)
	b := clitest.Invoke(t, "", "backup", "--server", memcache, "-")
	if b.Code != exit.CodeOK || b.Stderr != "" {
		t.Fatalf("%d %s", b.Code, b.Stderr)
	}
	if o := clitest.Invoke(t, b.Stdout, "verify", "-"); o.Code != exit.CodeOK || !strings.HasPrefix(o.Stdout, "whole: 10 items") {
		t.Errorf("verify: %+v", o)
	}
	clitest.Succeed(t, b.Stdout, "restore", "-", filepath.Join(dir, "new"))
	if o := clitest.Invoke(t, b.Stdout[:len(b.Stdout)-1], "restore", "-", filepath.Join(dir, "cut")); o.Code != exit.CodeRefused || !strings.Contains(o.Stderr, "standard input is damaged") {
		t.Errorf("restore what is cut: %+v", o)
	}
	if db, err := weensydb.Open(weensydb.Config{Dir: filepath.Join(dir, "cut")}); !errors.Is(err, wal.ErrRestore) {
		t.Errorf("an empty database opens where a restore has failed: %v, %v", db, err)
	}
}

// TestBackupDamage flips each byte of a backup, and cuts it everywhere: all commands
// refuse, and name the block.
func TestBackupDamage(t *testing.T) {
	dir := t.TempDir()
	_, memcache := clitest.OpenIn(t, filepath.Join(dir, "data"))
	conn := testutil.Dial(t, memcache)
	testutil.Talk(t, conn, "set a 0 0 5\r\nhello\r\n", "STORED\r\n")
	conn.Close()
	whole := []byte(clitest.Invoke(t, "", "backup", "--server", memcache, "-").Stdout)
	step := 5 // package wal looks at each byte; here it is that the commands say so
	if testutil.Quick() {
		step = 23
	}
	for _, c := range []struct {
		name   string
		damage func(b []byte, i int) []byte
	}{
		{"flip", func(b []byte, i int) []byte { b[i] ^= 0x10; return b }},
		{"cut", func(b []byte, i int) []byte { return b[:i] }},
	} {
		for i := 0; i < len(whole); i += step {
			b := c.damage(bytes.Clone(whole), i)
			commands := [][]string{{"verify", "-"}, {"inspect", "-"}, {"inspect", "--records", "-"}}
			for _, args := range commands[i%3:][:1] { // the parser of the command line is slower than all else
				o := clitest.Invoke(t, string(b), args...)
				said := o.Stdout + o.Stderr
				named := strings.Contains(said, "block") || strings.Contains(said, "header") || strings.Contains(said, "footer") ||
					i >= 8 && i < 12 && strings.Contains(said, "format is newer")
				if o.Code != exit.CodeRefused || !named {
					t.Fatalf("%s byte %d: %q: %+v", c.name, i, args, o)
				}
			}
		}
	}
}

// TestBackupLost: a server that goes away in the middle leaves no file.
func TestBackupLost(t *testing.T) {
	dir := t.TempDir()
	_, memcache := clitest.OpenIn(t, filepath.Join(dir, "data"))
	clitest.AllKinds(t, memcache)
	whole := clitest.Invoke(t, "", "backup", "--server", memcache, "-").Stdout
	const (
		weensy     = "ERROR\r\n" // the dialect's answer to version
		configured = "OK\r\nVERSION 1.6.45-weensydb-0.7.0\r\nOK\r\nOK\r\nERROR\r\n"
	)
	reply := func(size int, bytes string) string { return fmt.Sprintf("BACKUP 17 %d\r\n%s", size, bytes) }
	for _, c := range clitest.Sample([]struct {
		name, reply string
		code        int
		want        string
	}{
		{"whole", reply(len(whole), whole+"\r\n"), exit.CodeOK, ""},
		{"a cache", "SERVER_ERROR snapshots need a log\r\n", exit.CodeRefused, "SERVER_ERROR snapshots need a log"},
		{"another server", "ERROR\r\n", exit.CodeRefused, "ERROR"},
		{"closes at once", "", exit.CodeUnreachable, "closed the connection"},
		{"closes after the line", reply(len(whole), ""), exit.CodeUnreachable, "only 0 of"},
		{"closes within", reply(len(whole), whole[:len(whole)/2]), exit.CodeUnreachable, fmt.Sprintf("received only %d of %d bytes: the server closed the connection", len(whole)/2, len(whole))},
		{"no line end", reply(len(whole), whole), exit.CodeUnreachable, "the server closed the connection"},
		{"another end", reply(len(whole), whole+"??"), exit.CodeUnreachable, "unexpected data after the backup"},
		{"too short", reply(len(whole)-1, whole[:len(whole)-1]+"\r\n"), exit.CodeRefused, "is damaged: at byte"},
		{"too long", reply(len(whole)+1, whole+"x\r\n"), exit.CodeRefused, "data follows the footer"},
		{"nonsense", "BACKUP x\r\n", exit.CodeUnreachable, "not a reply"},
	}) {
		t.Run(c.name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "f")
			for _, command := range []string{"backup", "export"} {
				o := clitest.Invoke(t, "", command, "--server", clitest.Script(t, weensy, configured, c.reply), file)
				if o.Code != c.code || !strings.Contains(o.Stderr, c.want) {
					t.Errorf("%s: %+v, want %d and %q", command, o, c.code, c.want)
				}
				left, _ := filepath.Glob(file + "*")
				if (len(left) == 1) != (c.code == exit.CodeOK) {
					t.Errorf("%s: files: %q", command, left)
				}
				os.Remove(file)
			}
		})
	}
}

// TestExportPipe: whoever has seen enough closes the pipe, and nothing is said; any
// other error is told.
func TestExportPipe(t *testing.T) {
	_, memcache := clitest.OpenIn(t, t.TempDir())
	clitest.AllKinds(t, memcache)
	r, w := testutil.Pipe(t)
	r.Close()
	var stderr bytes.Buffer
	if code := clitest.Run([]string{"export", "--server", memcache}, nil, w, &stderr); code != exit.CodeOK || stderr.Len() > 0 {
		t.Errorf("exit code %d: %s", code, &stderr)
	}
	if code := clitest.Run([]string{"export", "--server", memcache}, nil, full{}, &stderr); code != exit.CodeRefused || stderr.Len() == 0 {
		t.Errorf("a full disk: exit code %d: %s", code, &stderr)
	}
	if code := clitest.Run([]string{"backup", "--server", memcache, "-"}, nil, full{}, io.Discard); code != exit.CodeRefused {
		t.Errorf("a full disk: exit code %d", code)
	}
}

func TestBackupKeep(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	_, server := clitest.Open(t)
	dated := func(year string) string { return "weensydb-" + year + "0102T030405Z.backup" }
	others := []string{"monday.backup", dated("2000") + ".copy", "weensydb-old.backup", dated("2999")}
	for _, name := range append(others, dated("2000")+".123.tmp", dated("2001"), dated("2002")) {
		check(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	backup := func(args string, code int, want ...string) {
		t.Helper()
		o := clitest.Invoke(t, "", testutil.Arguments("backup --force "+args)...)
		if written, _, ok := strings.Cut(o.Stdout, ": position"); ok {
			clitest.Succeed(t, "", "verify", written)
			check(t, os.Remove(written))
		}
		entries, err := os.ReadDir(dir)
		check(t, err)
		var got []string
		for _, entry := range entries {
			got = append(got, entry.Name())
		}
		if want = slices.Sorted(slices.Values(append(want, others...))); o.Code != code || !slices.Equal(got, want) {
			t.Fatalf("%s: %+v\nleft %q\nwant %q", args, o, got, want)
		}
	}
	all := []string{dated("2000") + ".123.tmp", dated("2001"), dated("2002")}
	backup(dir+" --keep 0 --server "+server, exit.CodeUsage, all...)
	backup(filepath.Join(dir, "missing")+" --keep 1 --server "+server, exit.CodeUsage, all...)
	backup(dir+" --keep 1 --server "+testutil.ReserveAddr(t), exit.CodeUnreachable, all...)
	backup(dir+" --keep 2 --server "+server, exit.CodeOK, dated("2002"))
	backup(dir+" --keep 1 --server "+server, exit.CodeOK)
}
