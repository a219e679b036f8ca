package server_test

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/backend/auth"
	"weensydb/internal/server/endpoint"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/certs"
)

func TestListenerOptions(t *testing.T) {
	t.Parallel()
	db := openTLS(t, certs.NewCA(t), weensydb.SecurityFiles{}, nil)
	noop, noopReply := "\x80\x0a"+strings.Repeat("\x00", 22), "\x81\x0a"+strings.Repeat("\x00", 22)
	for _, mode := range []auth.TLSMode{auth.NoTLS, auth.DefaultTLS} {
		serve := func(p endpoint.Protocol) func() *conn {
			l := testutil.Listen(t)
			go db.Serve(endpoint.Listener{Listener: l, Options: endpoint.Options{TLS: mode, Protocol: p}})
			return func() *conn {
				if mode == auth.NoTLS {
					return dial(t, l.Addr().String())
				}
				return db.dial(t, l.Addr().String())
			}
		}
		auto, ascii, binary := serve(endpoint.Auto), serve(endpoint.ASCII), serve(endpoint.Binary)
		auto().ask(t, noop, noopReply)
		auto().ask(t, "mn\r\n", "MN\r\n")
		ascii().ask(t, noop+"\r\nmn\r\n", "CLIENT_ERROR bad command line format\r\nERROR\r\nMN\r\n") // the opcode is a line feed
		if rows := ascii().rows(t, "stats settings"); !slices.Contains(rows, "STAT binding_protocol ascii") {
			t.Errorf("stats settings: %q", rows)
		}
		binary().ask(t, noop, noopReply)
		binary().expectRejected(t, "EOF")
	}
}

func TestRefreshCerts(t *testing.T) {
	t.Parallel()
	openStatsCache(t, func(*weensydb.Config) {}).ask(t, "refresh_certs\r\n", "ERROR\r\n")

	db := openTLS(t, certs.NewCA(t), weensydb.SecurityFiles{AuthFile: authtest.File(t, testUsers...)}, nil)
	next := certs.NewCA(t)
	replace(t, db.files, next.Issue("server"))
	authtest.Write(t, db.files.AuthFile, "other secret read") // it must not be loaded
	db.dial(t, db.MemcacheAddr()).ask(t, "refresh_certs\r\n", unauthenticated)
	db.as(t, "app").ask(t, "refresh_certs\r\n", denied)
	root := db.as(t, "root")
	root.ask(t, "stats refresh_certs\r\nrefresh_certs\r\nrefresh_certs\r\nmn\r\n", "ERROR\r\nOK\r\nOK\r\nMN\r\n")
	db.tls = next.Client()
	leaver := db.as(t, "admin")
	leaver.send(t, "refresh_certs\r\n")
	leaver.Close()

	if err := os.WriteFile(db.files.TLSKey, []byte("invalid"), 0o600); err != nil {
		t.Fatal(err)
	}
	root.ask(t, "refresh_certs\r\n", "SERVER_ERROR certificates not reloaded; see the server log\r\n")
	c := db.as(t, "app")
	stats := strings.Join(append(c.rows(t, "stats"), c.rows(t, "stats settings")...), "\n")
	for _, want := range []string{"time_since_server_cert_refresh ", "ssl_min_version tlsv1.2", "ssl_verify_mode 0", "ssl_ca_cert NULL"} {
		if !strings.Contains(stats, "STAT "+want) {
			t.Errorf("no %q in\n%s", want, stats)
		}
	}
}

func TestConnectionStates(t *testing.T) {
	t.Parallel()
	db := openWith(t, func(c *weensydb.Config) { c.Cache, c.Durability = false, weensydb.DurabilityNone })
	admin := dial(t, db.MemcacheAddr())
	admin.ask(t, "ms big 500000\r\n"+strings.Repeat("x", 500000)+"\r\n", "HD\r\n")
	expect := func(addr, state string) {
		t.Helper()
		rows := regexp.MustCompile(`:addr tcp:` + addr + `\n(.*listen_addr.*\n)?STAT \d+:state ` + state)
		testutil.Eventually(t, addr+" is in "+state, func() bool { return rows.MatchString(strings.Join(admin.rows(t, "stats conns"), "\n")) })
	}
	expect(db.MemcacheAddr(), "conn_listening")
	expect(admin.LocalAddr().String(), "conn_parse_cmd")
	for state, request := range map[string]string{
		"conn_nread": "set k 0 0 1\r\n", "conn_mwrite": strings.Repeat("get big\r\n", 100),
		"conn_io_queue": "recv box 600000\r\n", "conn_watch": "watch all\r\n",
	} {
		c := dial(t, db.MemcacheAddr())
		c.send(t, request)
		if expect(c.LocalAddr().String(), state); state == "conn_nread" {
			c.ask(t, "x\r\n", "STORED\r\n")
			expect(c.LocalAddr().String(), "conn_waiting")
		}
	}
}
