package server_test

import (
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
)

// An auditLog collects the server log of a database.
type auditLog struct{ file *os.File }

func newAuditLog(t *testing.T) auditLog {
	file, err := os.Create(filepath.Join(t.TempDir(), "log"))
	testutil.Must(t, err)
	t.Cleanup(func() { file.Close() })
	return auditLog{file}
}

func (l auditLog) attach(c *weensydb.Config) { c.Logger = slog.New(slog.NewTextHandler(l.file, nil)) }

// want closes db, and compares its actions and denials, without their addresses.
func (l auditLog) want(t *testing.T, db *weensydb.DB, want string) {
	t.Helper()
	testutil.Must(t, db.Close())
	logged, err := os.ReadFile(l.file.Name())
	testutil.Must(t, err)
	var got string
	for _, match := range regexp.MustCompile(`(requested|denied)" action=(.*) remote=tcp:\S+(.*)`).FindAllStringSubmatch(string(logged), -1) {
		got += match[1] + " " + match[2] + match[3] + "\n"
	}
	if got != want {
		t.Errorf("logged:\n%swant:\n%s", got, want)
	}
}

// sendAndDrain sends requests, the last of which ends the connection, and waits for that.
func sendAndDrain(t *testing.T, addr, requests string) {
	t.Helper()
	c := testutil.Dial(t, addr)
	_, err := io.WriteString(c, strings.ReplaceAll(requests, "\n", "\r\n"))
	testutil.Must(t, err)
	_, err = io.Copy(io.Discard, c)
	testutil.Must(t, err)
}

func TestActionsAreLogged(t *testing.T) {
	t.Parallel()
	log := newAuditLog(t)
	db := openWith(t, log.attach)
	sendAndDrain(t, db.MemcacheAddr(), "get k\nstats\nunlock mine 1\nbegin\nflush_all\nabort\nbegin\ndelete k\nprepare mine\ncommit mine\nquit\n")
	sendAndDrain(t, db.MemcacheAddr(), "flush_all 5 noreply\ndelete_prefix a=\"b\ncache_memlimit 1\nstats reset\ncommit theirs\nabort theirs\nsnapshot\nquit\n")
	sendAndDrain(t, db.WeensyAddr(), "purge mailboxes name box\npurge message box 1\nquit\n")
	binaryRequest := func(opcode string) string { return "\x80" + opcode + strings.Repeat("\x00", 22) }
	sendAndDrain(t, db.MemcacheAddr(), binaryRequest("\x08")+binaryRequest("\x07"))
	log.want(t, db, `requested flush_all delay=5
requested delete_prefix prefix="a=\"b"
requested cache_memlimit mib=1
requested stats-reset
requested commit name=theirs
requested abort name=theirs
requested snapshot
requested purge of=mailboxes name=box
requested flush_all delay=0
`)
}

func TestDenialsAreLogged(t *testing.T) {
	t.Parallel()
	log := newAuditLog(t)
	s := openWithUsers(t, func(c *weensydb.Config) {
		log.attach(c)
		c.DisableDump = true
	})
	sendAndDrain(t, s.MemcacheAddr(), "snapshot\nauth b secret\nmg secret v\nflush_all\nbegin\nset b:k 0 0 1\nv\nprepare t\nquit\n")
	sendAndDrain(t, s.MemcacheAddr(), "auth a secret\nabort t\nquit\n")
	sendAndDrain(t, s.MemcacheAddr(), "auth root secret\nbackup\nunlock theirs 1\nflush_all\nabort t\nquit\n")
	log.want(t, s.DB, `denied snapshot
denied mg user=b
denied flush_all delay=0 user=b
requested abort name=t user=a
denied abort name=t user=a
denied backup user=root
requested unlock name=theirs user=root
requested flush_all delay=0 user=root
requested abort name=t user=root
`)
}
