package server_test

import (
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/wire"
)

const (
	denied          = wire.ErrDenied + "\r\n"
	unauthenticated = wire.ErrUnauthenticated + "\r\n"
	authFailure     = wire.ErrAuthFailure + "\r\n"
)

// A secured is a database with users or TLS.
type secured struct {
	*weensydb.DB
	*weensydb.Security
	files weensydb.SecurityFiles
	tls   *tls.Config // of clients, or nil
}

// openSecured opens a database. Every user's password is "secret".
func openSecured(t *testing.T, files weensydb.SecurityFiles, adjust func(*weensydb.Config)) *secured {
	t.Helper()
	security, err := weensydb.LoadSecurity(files)
	if err != nil {
		t.Fatal(err)
	}
	db := openWith(t, func(c *weensydb.Config) {
		if c.Security, c.Durability = security, weensydb.DurabilityNone; adjust != nil {
			adjust(c)
		}
	})
	return &secured{DB: db, Security: security, files: files}
}

var testUsers = []string{
	"root secret read,write,admin", "app secret read,write", "reader secret read", "writer secret write",
	"admin secret admin", "a secret read,write a: shared:", "b secret read,write b: shared:",
}

func openWithUsers(t *testing.T, adjust func(*weensydb.Config)) *secured {
	t.Helper()
	return openSecured(t, weensydb.SecurityFiles{AuthFile: authtest.File(t, testUsers...)}, adjust)
}

// as returns a connection to the memcache listener that has logged in.
func (s *secured) as(t *testing.T, user string) *conn {
	t.Helper()
	c := s.dial(t, s.MemcacheAddr())
	c.ask(t, "auth "+user+" secret\r\n", "OK\r\n")
	return c
}

// reloadUsers replaces the users.
func (s *secured) reloadUsers(t *testing.T, users ...string) {
	t.Helper()
	authtest.Write(t, s.files.AuthFile, users...)
	if err := s.Reload(); err != nil {
		t.Fatal(err)
	}
}

// firstLine sends a request and returns the first line of its reply.
func (c *conn) firstLine(t *testing.T, request string) string {
	t.Helper()
	c.send(t, request)
	line, err := c.in.ReadString('\n')
	if err != nil {
		t.Fatalf("%q: %v", request, err)
	}
	return line
}

var oversized = strings.Repeat("x", 1<<20)

// requestRights lists requests with the rights that they need. K stands for a key, lock or
// mailbox, and K64 for the key in base64. A leading ! selects the dialect.
var requestRights = map[string][]string{
	"": {"version", "mn", "help", "role", "identity", "shards", "nowait", "begin", "commit", "abort", "protocol weensy", "verbosity 1", "bogus"},
	"read": {
		"get K", "gets K", "get a:0 K", "get a:0  K a:1 ", "mg K v", "mg K64 b v", "me K", "me K64 b", "locks K", "mailboxes K", "backlog K", "backlog_retries K", "holders K", "!get K",
		"watch prefix K", "watch key K", "watch prefix K64 b", "!watch key K after 0", "position",
		"keys prefix K", "keys prefix K64 b", "!keys prefix K", "list K", "list K64 values b", "!list K reverse",
		"prepared", "stats", "stats settings", "stats items", "stats slabs", "stats sizes",
	},
	"write": {
		"set K 0 0 1\r\nx", "add K 0 0 1\r\nx", "replace K 0 0 1\r\nx", "append K 0 0 1\r\nx", "prepend K 0 0 1\r\nx",
		"cas K 0 0 1 1\r\nx", "delete K", "touch K 1", "ms K 1\r\nx", "ms K64 1 b\r\nx", "md K", "md K64 b",
		"set K 0 0 1048576\r\n" + oversized, "ms K 1048576\r\n" + oversized, "!set K 1\r\nx", "!delete K",
		"lock K 1", "lockall 2 a:0 K 1", "!lockall 2 a:0\tK 1", "renew K 1 1", "unlock K 1", "fence K 1", "send K 1\r\nx", "ack K 1 1",
		"lease K 1 1 1", "lease K 1 1 0", "release K 1 1 1", "yield K 1 1 0",
		"delete_prefix K", "delete_prefix K64 b", "!delete_prefix K",
		"prepare t", "commit t", "abort t",
	},
	"read,write": {
		"gat 1 K", "gats 1 a:0 K", "mg K T1", "mg K N1", "mg K R1", "mg K E1", "incr K 1", "decr K 1", "ma K", "ma K64 b",
		"exch K a:0", "exch a:0 K", "!exch a:0 K", "!cas K 1 1\r\nxy", "recv K", "take K 1", "claim K 1", "peek K 0",
		"reserve K 1 0 id", "reserve K 1 0 id 1", "purge message K 1",
	},
	"admin": {
		"flush_all", "cache_memlimit 64", "advance 1", "lru_crawler metadump all", "lru_crawler mgdump all", "snapshot", "!backup", "purge locks all", "nolimit",
		"backup_verified", "!backup_verified", "backup_archived 1 1", "!backup_archived 1 1",
		"stats conns", "stats reset", "stats cachedump 1 0", "stats detail dump", "stats slowlog", "stats hotkeys", "stats activity", "stats setup", "stats new",
	},
}

// TestRights sends each request as each kind of user, and before a login.
func TestRights(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	db := openWithUsers(t, nil)
	for needs, requests := range requestRights {
		for _, request := range requests {
			named := strings.Contains(request, "K")
			request, dialect := strings.CutPrefix(request, "!")
			try := func(user, key, want string) {
				t.Helper()
				addr := db.MemcacheAddr()
				if dialect {
					addr = db.WeensyAddr()
				}
				c := dial(t, addr)
				defer c.Close()
				if user != "" {
					c.ask(t, "auth "+user+" secret\r\nnowait\r\n", "OK\r\nOK\r\n")
				}
				sent := strings.NewReplacer("K64", base64.StdEncoding.EncodeToString([]byte(key)), "K", key).Replace(request)
				if user == "" { // the server closes the connection without reading a long value
					sent = sent[:min(len(sent), 100)]
				}
				got := c.firstLine(t, sent+"\r\n")
				if got != denied && got != unauthenticated {
					got = "allowed"
				}
				if got != want {
					t.Errorf("%.100q as %q: %q, want %q", sent, user, got, want)
				}
			}
			verdict := map[bool]string{true: "allowed", false: denied}
			try("", "a:k", unauthenticated)
			try("root", "a:k", "allowed")
			try("app", "a:k", verdict[needs != "admin"])
			try("a", "a:k", verdict[needs != "admin"])
			for user, has := range map[string]string{"reader": "read", "writer": "write", "admin": "admin"} {
				purges := has == "admin" && strings.HasPrefix(request, "purge")
				try(user, "a:k", verdict[needs == "" || needs == has || purges])
			}
			if named {
				try("a", "shared:", "allowed")
				for _, key := range []string{"b:k", "a", "xa:", "A:k"} {
					try("a", key, denied)
				}
			}
		}
	}
	db.as(t, "a").ask(t, "locks\r\n", denied)
}

func TestDeniedRequestsHaveNoEffect(t *testing.T) {
	t.Parallel()
	db := openWithUsers(t, func(c *weensydb.Config) { c.Cache = true })
	root, a := db.as(t, "root"), db.as(t, "a")
	root.ask(t, "set a:k 0 0 1\r\n1\r\nset b:k 0 0 1\r\n2\r\n", "STORED\r\nSTORED\r\n")

	a.ask(t, "nowait\r\ngat -1 a:k b:k\r\n", "OK\r\n"+denied) // not even its first key
	a.ask(t, "set b:k 0 0 12\r\ndelete a:k\r\n\r\nmn\r\n", denied+"MN\r\n")
	a.ask(t, "delete b:k noreply\r\nmd b:k q\r\nmn\r\n", denied+"MN\r\n")
	// In a cache, a set that is too large deletes the old value.
	a.ask(t, fmt.Sprintf("set b:k 0 0 %d\r\n%s\r\n", 1<<20, strings.Repeat("x", 1<<20)), denied)
	a.ask(t, "begin\r\ndelete a:k\r\ndelete b:k\r\nauth root secret\r\ncommit\r\nflush_all\r\n",
		"OK\r\nQUEUED\r\n"+denied+wire.ErrTransaction+"\r\nABORTED 2 "+denied+denied)
	root.ask(t, "get a:k b:k\r\n", "VALUE a:k 0 1\r\n1\r\nVALUE b:k 0 1\r\n2\r\nEND\r\n")

	db.as(t, "reader").ask(t, "begin\r\nget a:k\r\nprepare t\r\nmn\r\n", "OK\r\nQUEUED\r\nABORTED 1 "+denied+"MN\r\n")

	// A reader does not take the right to renew a stale item.
	root.ask(t, "md a:k I\r\n", "HD\r\n")
	db.as(t, "reader").ask(t, "mg a:k\r\nbegin\r\nmg a:k\r\ncommit\r\n", "HD X\r\nOK\r\nQUEUED\r\nHD X\r\nCOMMITTED")
	a.ask(t, "mg a:k\r\n", "HD X W\r\n")
}

func TestPreparedTransactionsFollowTheirKeys(t *testing.T) {
	t.Parallel()
	db := openWithUsers(t, nil)
	a, b := db.as(t, "a"), db.as(t, "b")
	prepare := func(name, body string) {
		t.Helper()
		for line := a.firstLine(t, "begin\r\n"+body+"prepare "+name+"\r\n"); !strings.HasPrefix(line, "PREPARED"); line = a.firstLine(t, "") {
			if strings.Contains(line, "ERROR") || strings.HasPrefix(line, "ABORTED") {
				t.Fatal(line)
			}
		}
	}
	prepare("mixed", "set shared:k 0 0 1\r\nx\r\nget a:k\r\n")
	b.ask(t, "prepared\r\ncommit mixed\r\nabort mixed\r\n", "END\r\n"+denied+denied)

	token := strings.Fields(a.firstLine(t, "lock a:lock 3600000\r\n"))[1]
	prepare("fenced", "fence a:lock "+token+"\r\nset shared:f 0 0 1\r\nx\r\n")
	prepare("common", "set shared:c 0 0 1\r\nx\r\n")
	b.ask(t, "abort fenced\r\nabort common\r\nprepared\r\n", denied+"OK\r\nEND\r\n")

	a.ask(t, "abort fenced\r\n", "OK\r\n")
	if got := a.firstLine(t, "prepared\r\n"); !strings.Contains(got, "mixed") {
		t.Errorf("its own user sees %q", got)
	}
	db.as(t, "a").ask(t, "commit mixed\r\n", "COMMITTED")
}

func TestLocksTakenTogetherNeedAllPrefixes(t *testing.T) {
	t.Parallel()
	db := openWithUsers(t, nil)
	a, b := db.as(t, "a"), db.as(t, "b")
	lock := "shared:l " + strings.Fields(a.firstLine(t, "lockall 2 shared:l a:l 60000\r\n"))[1]
	b.ask(t, "renew "+lock+" 999999\r\nunlock "+lock+"\r\nlock shared:l 1\r\n", denied+denied+"BUSY\r\n")
	b.ask(t, "begin\r\nfence "+lock+"\r\nprepare pin\r\n", "OK\r\nQUEUED\r\nABORTED 1 "+denied)
	a.ask(t, "unlock "+lock+"\r\n", "UNLOCKED\r\n")
}

func TestDisabledCommands(t *testing.T) {
	t.Parallel()
	db := openWith(t, func(c *weensydb.Config) { c.DisableFlush, c.DisableDump = true, true })
	c := dial(t, db.MemcacheAddr())
	c.ask(t, "set k 0 0 1\r\nx\r\nflush_all\r\nmg k\r\n", "STORED\r\n"+wire.ErrNoFlush+"\r\nHD\r\n")
	c.ask(t, "delete_prefix k\r\nmg k\r\n", wire.ErrNoFlush+"\r\nHD\r\n")
	for _, request := range []string{
		"lru_crawler metadump all", "lru_crawler mgdump all", "keys all", "keys prefix k", "list *", "list k values", "backup", "stats cachedump 1 0", "stats detail dump", "stats hotkeys", "stats slowlog",
	} {
		c.ask(t, request+"\r\n", wire.ErrNoDump+"\r\n")
	}
}

func TestCommitOnceIsPrivate(t *testing.T) {
	db := openWithUsers(t, nil)
	db.dial(t, db.MemcacheAddr()).ask(t, "commit_once id\r\n", unauthenticated)
	for i, user := range []string{"a", "b", "a", "b"} {
		db.as(t, user).ask(t, "begin\r\nma shared:n N0 v\r\ncommit_once id\r\n", fmt.Sprintf("OK\r\nQUEUED\r\nVA 1\r\n%d\r\n", i%2))
	}
	for _, key := range []string{"x", "y"} { // nothing is stored for a reader, so the ID is not reused
		db.as(t, "reader").ask(t, "begin\r\nmg "+key+"\r\ncommit_once id\r\n", "OK\r\nQUEUED\r\nEN\r\n")
	}
}
