package proxy

import (
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/wire"
)

// eachLogin runs a test with a proxy that is the user app by password, and with one that is so by certificate.
func eachLogin(t *testing.T, test func(*testing.T, *rig)) {
	users := authtest.File(t, "app one read,write", "viewer two read")
	ca := certs.NewCA(t)
	server := ca.Issue("server")
	run := func(name string, files weensydb.SecurityFiles, options handshake.Options) {
		t.Run(name, func(t *testing.T) {
			db := openServer(t, secured(t, files))
			target := Target{Servers: db.MemcacheAddr(), Options: options}
			test(t, startWith(t, Config{Memory: 64 << 20, MaxConns: 100}, target))
		})
	}
	run("password", weensydb.SecurityFiles{AuthFile: users}, handshake.Options{User: "app", Password: "one"})
	run("certificate",
		weensydb.SecurityFiles{AuthFile: users, TLSCert: server.CertFile, TLSKey: server.KeyFile, TLSClientCA: ca.CertFile},
		handshake.Options{TLS: ca.Client(ca.Issue("app"))})
}

func TestTextLoginIsNeverStored(t *testing.T) {
	const denied, failed = wire.ErrDenied + "\r\n", wire.ErrAuthFailure + "\r\n"
	write := set("order", "1", "")
	eachLogin(t, func(t *testing.T, r *rig) {
		viewer := r.dial()
		testutil.Talk(t, viewer, set("login", "viewer two", "")+write, "STORED\r\n"+denied)
		testutil.Talk(t, viewer, write+"get order\r\n", denied+"END\r\n")
		testutil.Talk(t, viewer, "protocol memcache\r\n"+write, "OK\r\n"+denied) // which pins it
		testutil.Talk(t, r.dial(), "mn\r\n"+set("login", "viewer two", " noreply")+write, "MN\r\n"+denied)

		for _, wrong := range []string{"viewer three", "viewer two\r\nmn"} {
			wantClosed(t, r.send(set("login", wrong, "")+write), failed)
			wantClosed(t, r.send(set("login", wrong, " noreply")+write), failed)
		}
		testutil.Talk(t, r.dial(), "get login order\r\n", "END\r\n")
	})
}

func TestDataThatResemblesALoginIsStored(t *testing.T) {
	eachLogin(t, func(t *testing.T, r *rig) {
		for before, value := range map[string]string{
			"":                            "stranger two",
			"verbosity 0 noreply\r\n":     "viewer " + strings.Repeat("text ", 60),
			set("other", "1", " noreply"): "viewer text",
		} {
			testutil.Talk(t, r.dial(), before+set("k", value, "")+"get k\r\n", "STORED\r\n"+hit("k", value)+"END\r\n")
		}
		if pinned := r.proxy.Usage().Pinned; pinned != 0 {
			t.Errorf("%d clients have a connection of their own", pinned)
		}
	})
}

func TestLoginMutants(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{Name: "old-server-gets-writes", Test: "TestOldServerGetsNoWrites", File: "lease.go",
			Old: `case f.refusal == "", f.refusal`, New: `case active, f.refusal == "", f.refusal`},
		{Name: "login-stored", Test: "TestTextLoginIsNeverStored", File: "login.go",
			Old: "if isLogin {", New: "if isLogin && !active {"},
		{Name: "rights-of-the-proxy", Test: "TestTextLoginIsNeverStored", File: "execute.go",
			Old: "if e.login != nil {", New: "if e.login != nil && !active {"},
		{Name: "abandoned-set-is-sent", Test: "TestHeldRequestsOfClientThatGivesUp", File: "execute.go",
			Old: "&& q.deserted()", New: "&& q.deserted() && !active"},
		{Name: "every-set-is-a-login", Test: "TestDataThatResemblesALoginIsStored", File: "login.go",
			Old: "in.pastLogin = true", New: "in.pastLogin = !active"},
	})
}
