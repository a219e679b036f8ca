package server_test

import (
	"fmt"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/wire"
)

const manyUserConns = wire.ErrManyUserConns + "\r\n"

// awaitUserRows waits until "stats users" has the values, which are given as names and values in turn.
func (c *conn) awaitUserRows(t *testing.T, pairs ...string) {
	t.Helper()
	testutil.Retry(t, func() error {
		v := c.statValues(t, "stats users")
		for i := 0; i < len(pairs); i += 2 {
			if v[pairs[i]] != pairs[i+1] {
				return fmt.Errorf("got %v, want %v", v, pairs)
			}
		}
		return nil
	})
}

func TestStatsUsers(t *testing.T) {
	t.Parallel()
	db := openWithUsers(t, nil)
	root, text := db.as(t, "root"), db.as(t, "app")
	dialect, binary := dial(t, db.WeensyAddr()), dial(t, db.MemcacheAddr())
	dialect.ask(t, "auth app secret\r\nget k\r\n", "OK\r\nEND\r\n")
	binary.send(t, saslLogin("app", "secret")+loginPacket(0x0a, 0, "", ""))
	binary.expectStatuses(t, 0, 0)
	text.ask(t, strings.Repeat("get k\r\n", 300)+"stats users\r\n", strings.Repeat("END\r\n", 300)+denied)
	const header = 24
	read := 301*len("get k\r\n") + len("stats users\r\n") + header
	written := 2*len("OK\r\n") + 301*len("END\r\n") + len(denied) + 2*header + len("Authenticated")
	root.awaitUserRows(t, "1:user", "app", "1:connections", "3", "1:requests", "306",
		"1:bytes_read", fmt.Sprint(read), "1:bytes_written", fmt.Sprint(written), "2:user", "root", "3:user", "")

	db.reloadUsers(t, "root secret read,write,admin", "app changed read")
	for _, c := range []*conn{text, dialect, binary} {
		c.Close()
	}
	root.awaitUserRows(t, "1:user", "app", "1:connections", "0", "1:requests", "306")
	root.ask(t, "stats reset\r\n", "RESET\r\n")
	root.awaitUserRows(t, "1:requests", "0", "2:connections", "1")
	db.reloadUsers(t, "root secret read,write,admin")
	root.awaitUserRows(t, "1:user", "root", "2:user", "")
}

func TestStatsOfManyUsers(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	users := make([]string, 1200)
	for i := range users {
		users[i] = fmt.Sprintf("u%04d secret admin", i)
	}
	db := openSecured(t, weensydb.SecurityFiles{AuthFile: authtest.File(t, users...)}, nil)
	c := dial(t, db.MemcacheAddr())
	for i := range users {
		c.ask(t, fmt.Sprintf("auth u%04d secret\r\n", i), "OK\r\n")
	}
	v := c.statValues(t, "stats users")
	for i := range users {
		if name := v[fmt.Sprint(i+1, ":user")]; name != fmt.Sprintf("u%04d", i) {
			t.Fatalf("row %d is for %q", i+1, name)
		}
	}
}

func TestOneUserCannotHoldAllConnections(t *testing.T) {
	t.Parallel()
	db := openWithUsers(t, func(c *weensydb.Config) { c.MaxConns, c.MaxConnsPerUser = 6, 2 })
	first, second := db.as(t, "app"), db.as(t, "app")
	second.ask(t, "auth app secret\r\n", "OK\r\n")
	for range 3 { // the client leaves the refused connections open
		c := dial(t, db.MemcacheAddr())
		c.ask(t, asciiLogin("app secret")+"set leak 0 0 1\r\nx\r\n", manyUserConns)
		c.expectEOF(t)
		dial(t, db.WeensyAddr()).ask(t, "auth app secret\r\n", manyUserConns)
		c = dial(t, db.MemcacheAddr())
		c.send(t, saslLogin("app", "secret"))
		const temporaryFailure = 0x86
		c.expectStatuses(t, temporaryFailure)
	}
	other, root := db.as(t, "writer"), db.as(t, "root")
	for i, c := range []*conn{other, root, db.as(t, "root"), db.as(t, "root")} {
		c.ask(t, "set k 0 0 1\r\nx\r\n", "STORED\r\n")
		c.ask(t, fmt.Sprintf("lock l%d 3600000\r\n", i), "LOCKED ")
		_, err := c.in.ReadString('\n')
		testutil.Must(t, err)
	}
	root.ask(t, "mg leak\r\n", "EN\r\n")
	other.ask(t, "auth app secret\r\n", manyUserConns)
	if v := root.statValues(t, "stats"); v["auth_errors"] != "0" || v["rejected_connections"] != "10" {
		t.Errorf("%s wrong passwords and %s rejections are counted", v["auth_errors"], v["rejected_connections"])
	}
	first.Close()
	root.awaitUserRows(t, "1:connections", "1", "1:refused_connections", "10")
	testutil.Eventually(t, "a free place", func() bool { return root.statValues(t, "stats")["curr_connections"] != "6" })
	db.as(t, "app")
}

func TestUserLimitWithCertificates(t *testing.T) {
	t.Parallel()
	ca := certs.NewCA(t)
	users := authtest.File(t, "app - read,write", "root secret admin")
	files := weensydb.SecurityFiles{TLSClientCA: ca.CertFile, AuthFile: users}
	db := openTLS(t, ca, files, func(c *weensydb.Config) { c.MaxConnsPerUser = 1 })
	db.tls = ca.Client(ca.Issue("app"))
	db.dial(t, db.MemcacheAddr()).ask(t, "mn\r\n", "MN\r\n")
	for _, test := range []struct{ request, reply string }{
		{"version\r\nmn\r\n", manyUserConns},
		{"set k 0 0 9\r\ntwo words\r\n", manyUserConns},
		{"set k 0 0 2000\r\n" + strings.Repeat("x", 2000) + "\r\n", manyUserConns},
		{"get k\r\n", ""}, // libmemcached would take an error for a miss
		{"get" + strings.Repeat(" key", 600) + "\r\n", ""},
		{"set k 0 0 2000 noreply\r\n" + strings.Repeat("x", 2000) + "\r\n", ""},
		{"set k 0 0 200000000 noreply\r\n", ""},
	} {
		c := db.dial(t, db.MemcacheAddr())
		c.ask(t, test.request, test.reply)
		c.expectEOF(t)
	}
	db.as(t, "root").awaitUserRows(t, "1:connections", "1", "2:connections", "1")
}

func TestDisableFlushAll(t *testing.T) {
	t.Parallel()
	db := openWith(t, func(c *weensydb.Config) { c.DisableFlushAll = true })
	const refused = wire.ErrNoFlush + "\r\n"
	c, binary := dial(t, db.MemcacheAddr()), dial(t, db.MemcacheAddr())
	c.ask(t, "set k 0 0 1\r\nx\r\nflush_all noreply\r\nflush_all\r\nflush_all 5\r\n", "STORED\r\n"+refused+refused)
	dial(t, db.WeensyAddr()).ask(t, "protocol memcache\r\nflush_all\r\n", "OK\r\n"+refused)
	binary.send(t, loginPacket(0x08, 0, "", "")+loginPacket(0x18, 4, "", ""))
	binary.expectStatuses(t, statusAuthError, statusAuthError)
	c.ask(t, "delete_prefix k\r\n", "DELETED 1\r\n")
	if v := c.statValues(t, "stats settings"); v["flush_enabled"] != "no" {
		t.Errorf("flush_enabled is %s", v["flush_enabled"])
	}
}
