package cli

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/backend/config"
	"weensydb/internal/cli/exit"
	"weensydb/internal/node/assembly"
	"weensydb/internal/storage/wal"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
	"weensydb/internal/wire"
)

// backupOf returns the bytes of a backup.
func backupOf(t *testing.T, server string) string {
	t.Helper()
	o := clitest.Invoke(t, "", "backup", "-", "--server", server)
	if o.Code != exit.CodeOK {
		t.Fatalf("backup: %d %s", o.Code, o.Stderr)
	}
	return o.Stdout
}

func gzipped(text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	w.Write([]byte(text))
	w.Close()
	return b.String()
}

// rotate adds a backup to a directory with the named ones, the oldest first and a day apart. It returns the names,
// with "-" for each that was deleted.
func rotate(t *testing.T, server string, backups map[string]string, names, flags string) (string, clitest.Outcome) {
	dir, old, now := t.TempDir(), strings.Fields(names), time.Now().UTC()
	path := func(i int) string {
		return filepath.Join(dir, now.AddDate(0, 0, i-len(old)).Format("weensydb-20060102T150405Z.backup"))
	}
	for i, name := range old {
		check(t, os.WriteFile(path(i), []byte(backups[name]), 0o600))
	}
	o := clitest.Invoke(t, "", append([]string{"backup", dir, "--server", server}, strings.Fields(flags)...)...)
	for i := range old {
		if _, err := os.Stat(path(i)); err != nil {
			old[i] = "-"
		}
	}
	return strings.Join(old, " "), o
}

func TestKeepProtectsTheLastCopyOfData(t *testing.T) {
	t.Parallel()
	_, server := clitest.Open(t)
	_, other := clitest.Open(t)
	backups := map[string]string{"other": backupOf(t, other)}
	for _, items := range []int{11, 10, 5, 4, 2} { // the new backup has 2
		clitest.Ask(t, server, "flush_all")
		for i := range items {
			clitest.Ask(t, server, fmt.Sprintf("set k%d 0 0 1\r\nv", i))
		}
		backups[fmt.Sprint(items)] = backupOf(t, server)
	}
	for _, name := range []string{"other", "5"} {
		backups["cut-"+name] = backups[name][:len(backups[name])-1]
	}
	for _, c := range []struct {
		flags     string
		old, want string // from the oldest to the newest; "-" is deleted
		warnings  int
	}{
		{"--keep 1", "other other 5 5 4 2", "- other - 5 - -", 2},
		{"--keep 1", "11 11 10 5", "- 11 - 5", 2},
		{"--keep 2", "11 10", "- 10", 0},
		{"--keep 3", "other 5 other 5", "- - other 5", 0},
		{"--keep 3", "other 5 cut-5 cut-other cut-5", "other 5 - cut-other cut-5", 2},
		{"--keep 2 --keep-only", "other 5 4", "- - 4", 0},
	} {
		got, o := rotate(t, server, backups, c.old, c.flags)
		if got != c.want || o.Code != exit.CodeOK || strings.Count(o.Stderr, "warning: keeping") != c.warnings {
			t.Errorf("%s of %q left %q, want %q: %+v", c.flags, c.old, got, c.want, o)
		}
	}
	says(t, exit.CodeUsage, "needs --keep", "backup", "-", "--keep-only", "--server", server)
}

func TestKeepProtectsTheLastCopyOfMessages(t *testing.T) {
	t.Parallel()
	_, server := clitest.Open(t)
	for i := range 100 { // The items stay, and outnumber the messages.
		clitest.Ask(t, server, fmt.Sprintf("set k%d 0 0 1\r\nv", i))
	}
	backups := map[string]string{}
	for _, messages := range []int{20, 3, 2, 0} { // the new backup has none
		clitest.Ask(t, server, "purge mailboxes all")
		for range messages {
			clitest.Ask(t, server, "send jobs 1\r\nj")
		}
		backups[fmt.Sprint(messages)] = backupOf(t, server)
	}
	for _, c := range []struct{ flags, old, want string }{
		{"--keep 2", "20 20 0 0", "- 20 - 0"},
		{"--keep 1", "20 3 0 2 3 0 2 0", "20 - - - - - 2 -"}, // a queue that fills and drains
		{"--keep 1", "20" + strings.Repeat(" 0", 28), "20" + strings.Repeat(" -", 28)},
		{"--keep 1", "20" + strings.Repeat(" 0", 30), "-" + strings.Repeat(" -", 30)},
		{"--keep 1 --keep-only", "20", "-"},
	} {
		if got, o := rotate(t, server, backups, c.old, c.flags); got != c.want || o.Code != exit.CodeOK || o.Stderr != "" {
			t.Errorf("%s of %q left %q, want %q: %+v", c.flags, c.old, got, c.want, o)
		}
	}
}

func TestSummariesCountMessages(t *testing.T) {
	t.Parallel()
	c := clustertest.StartCalm(t, 1, nil)
	server, file := c.MemcacheAddrs(), filepath.Join(t.TempDir(), "backup")
	const send = "send jobs 1\r\nj"
	clitest.Ask(t, server, "lock l 600000", send, send, "take jobs 600000")
	clitest.Ask(t, server, "begin", "after 600000", send, "commit")
	says(t, exit.CodeOK, " 0 items and 3 messages: verified", "backup", file, "--server", server)
	says(t, exit.CodeOK, "whole: 0 items and 3 messages in ", "verify", file)
	says(t, exit.CodeOK, "whole: 0 items and 3 messages in ", "inspect", file)
	says(t, exit.CodeOK, " 0 items and 3 messages of ", "export", file+".json", "--server", server)
	says(t, exit.CodeOK, ", 3 messages: ", "cluster", "status", "--cluster", c.Leader().Peer, "--cluster-key", c.KeyFile)
}

func TestBackupsOfAClusterHaveOneIdentity(t *testing.T) {
	t.Parallel()
	c := clustertest.StartCalm(t, 3, nil)
	identity := func() uint64 {
		info, err := wal.VerifySnapshot(strings.NewReader(backupOf(t, c.MemcacheAddrs())), "backup", 1)
		check(t, err)
		return info.Identity
	}
	first := identity()
	_, err := c.Leader().Admin().Transfer(t.Context(), 0)
	check(t, err)
	second := identity()
	c.EnableShards()
	if third := identity(); first != second || first != third {
		t.Errorf("the identity is %x, then %x under another leader, and %x with shards", first, second, third)
	}
}

func TestBackupIsRecorded(t *testing.T) {
	t.Parallel()
	dir, restored := t.TempDir(), t.TempDir()
	with := func(dir string, f func(server string)) (lastBackup int64) {
		db, err := assembly.Open(config.Settings{Dir: dir, Memcache: []string{"127.0.0.1:0"}, Weensy: []string{"127.0.0.1:0"}}, nil)
		check(t, err)
		defer db.Close()
		f(db.Host().Addr(wire.Weensy))
		return db.Host().Counters().Log.LastBackup
	}
	if got := with(dir, func(server string) { clitest.Succeed(t, "", "export", "--server", server) }); got != 0 {
		t.Errorf("an export counts as a backup at %d", got)
	}
	var backup string
	verified := with(dir, func(server string) { backup = backupOf(t, server) })
	got := with(dir, func(server string) {
		if code := clitest.Run([]string{"backup", "--server", server, "-"}, nil, full{}, new(bytes.Buffer)); code == exit.CodeOK {
			t.Error("a backup to a full disk has succeeded")
		}
		clitest.Ask(t, server, "protocol memcache", "flush_all", "snapshot")
	})
	if got != verified || verified == 0 {
		t.Errorf("the time was %d, and is %d after a restart, a failed backup and a flush", verified, got)
	}

	clitest.Succeed(t, backup, "restore", "-", restored)
	check(t, os.Rename(filepath.Join(dir, "last-backup"), filepath.Join(restored, "last-backup")))
	if got := with(restored, func(string) {}); got != 0 {
		t.Errorf("a restored database has the time %d", got)
	}
}

func TestBackupSucceedsWithoutBeingRecorded(t *testing.T) {
	t.Parallel()
	_, server := clitest.Open(t)
	for reply, warns := range map[string]bool{"OK": false, wire.ErrDenied: true, "SERVER_ERROR out of disk space": true} {
		file := filepath.Join(t.TempDir(), "backup")
		o := clitest.Invoke(t, "", "backup", file, "--server", clitest.Interfere(t, server, "backup_verified", reply, true))
		if o.Code != exit.CodeOK || strings.Contains(o.Stderr, "has not recorded") != warns {
			t.Errorf("%s: %+v", reply, o)
		}
		clitest.Succeed(t, "", "verify", file)
	}
}

func TestPendingFlushInABackup(t *testing.T) {
	t.Parallel()
	config := clitest.Small(t.TempDir())
	config.Now = func() time.Time { return time.Now().Add(-time.Hour) }
	server, file := dbtest.Open(t, config).MemcacheAddr(), filepath.Join(t.TempDir(), "backup")
	clitest.Ask(t, server, "set k 0 0 4\r\nkept", "flush_all 600")
	clitest.Succeed(t, "", "backup", file, "--server", server)

	c := clustertest.StartSharded(t, 1, 1, nil)
	member := c.Leader().Config.Memcache[0]
	for _, flags := range [][]string{nil, {"--cancel-flush"}} {
		dir := t.TempDir()
		for _, args := range [][]string{{"restore", file, dir}, {"cluster", "restore", file, "--cluster", c.Leader().Peer, "--cluster-key", c.KeyFile}} {
			says(t, exit.CodeOK, "the restore leaves it out", append(args, flags...)...)
		}
		_, restored := clitest.OpenIn(t, dir)
		for _, addr := range []string{restored, member} {
			says(t, exit.CodeOK, "kept", "get", "k", "--server", addr)
		}
		clitest.Ask(t, member, "flush_all")
	}
	_, fresh := clitest.Open(t)
	says(t, exit.CodeOK, "the import leaves it out", "import", file, "--server", fresh)
	says(t, exit.CodeOK, "kept", "get", "k", "--server", fresh)
}

func TestRestoreKeepsTheNumbers(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	clitest.Succeed(t, emptyBackupAfter(t, 100), "restore", "-", dir)
	_, server := clitest.OpenIn(t, dir)
	var token uint64
	if fmt.Sscanf(clitest.Ask(t, server, "ms k 1 c\r\nv"), "HD c%d", &token); token>>40 != 101 {
		t.Errorf("restore 101 continues with the CAS token %d", token)
	}
}

func TestFailedRestoreLeavesNoEmptyDatabase(t *testing.T) {
	t.Parallel()
	_, server := clitest.Open(t)
	clitest.Ask(t, server, "set k 0 0 5\r\nvalue")
	backup := backupOf(t, server)
	good := clitest.InputFile(t, backup)
	for _, c := range []struct {
		file, stray, flag, want string
	}{
		{file: filepath.Join(t.TempDir(), "missing"), want: syscall.ENOENT.Error()},
		{file: t.TempDir()},
		{file: clitest.InputFile(t, gzipped(backup)), want: "gzip"},
		{file: clitest.InputFile(t, strings.Replace(backup, "value", "vAlue", 1)), flag: "--cancel-flush", want: "is damaged"},
		{file: clitest.InputFile(t, backup[:len(backup)-1]), flag: "--cancel-flush", want: "is damaged"},
		{file: good, stray: "monday.backup", want: "(found monday.backup); the empty file snapshot.tmp"},
	} {
		dir := filepath.Join(t.TempDir(), "data")
		if c.stray != "" {
			check(t, os.Mkdir(dir, 0o700))
			check(t, os.WriteFile(filepath.Join(dir, c.stray), nil, 0o600))
		}
		o := clitest.Invoke(t, "", append([]string{"restore", c.file, dir}, strings.Fields(c.flag)...)...)
		if o.Code == exit.CodeOK || !strings.Contains(o.Stderr, c.want) {
			t.Errorf("%+v: %+v", c, o)
		}
		if db, err := weensydb.Open(weensydb.Config{Dir: dir}); !errors.Is(err, wal.ErrRestore) {
			t.Fatalf("%+v: Open returns %v, %v", c, db, err)
		}
		says(t, exit.CodeRefused, "incomplete restore", "cluster", "init", "--dir", dir, "--cluster", testutil.ReserveAddr(t), "--cluster-key", dir+".key")
		if c.stray == "" {
			clitest.Succeed(t, "", "restore", good, dir)
			says(t, exit.CodeUsage, "is not empty", "restore", c.file, dir)
			if _, err := os.Stat(filepath.Join(dir, "snapshot.tmp")); err == nil {
				t.Errorf("%+v: a restore has changed an existing database", c)
			}
		}
	}
}

func TestRestoreIntoADirectoryWithOtherFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file, mark := filepath.Join(dir, "monday.backup"), filepath.Join(dir, "snapshot.tmp")
	check(t, os.WriteFile(file, []byte(emptyBackupAfter(t, 0)), 0o600))
	says(t, exit.CodeUsage, "is not empty", "restore", file, dir)
	if _, err := weensydb.Open(weensydb.Config{Dir: dir}); !strings.Contains(fmt.Sprint(err), "delete snapshot.tmp") {
		t.Fatalf("Open returns %v", err)
	}
	check(t, os.Remove(mark))

	// The link makes the directory impossible to mark, even for root.
	t.Run("cannot be marked", func(t *testing.T) {
		testutil.Symlink(t, filepath.Join(dir, "missing", "file"), mark)
		says(t, exit.CodeUsage, "is not empty", "restore", file, dir)
		check(t, os.Remove(mark))
	})
	clitest.OpenIn(t, dir)
}

func TestOtherFormatsAreNamed(t *testing.T) {
	t.Parallel()
	_, server := clitest.Open(t)
	clitest.Ask(t, server, "set k 0 0 1\r\nv")
	compressed, key := clitest.InputFile(t, gzipped(backupOf(t, server))), clitest.InputFile(t, "")
	for file, want := range map[string]string{
		compressed: "compressed with gzip, not a backup",
		clitest.InputFile(t, clitest.Succeed(t, "", "export", "--server", server)): "is an export, not a backup",
	} {
		for _, args := range [][]string{
			{"verify", file}, {"inspect", file}, {"inspect", "--records", file}, {"restore", file, t.TempDir()},
			{"cluster", "restore", file, "--cluster", testutil.ReserveAddr(t), "--cluster-key", key},
		} {
			o := clitest.Invoke(t, "", args...)
			if said := o.Stdout + o.Stderr; o.Code != exit.CodeRefused || !strings.Contains(said, want) || strings.Contains(said, "damaged") {
				t.Errorf("%q: %+v", args, o)
			}
		}
	}
	says(t, exit.CodeRefused, "gzip -d", "import", compressed, "--server", server)
}
