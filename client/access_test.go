package client_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/testutil/dbtest"
)

var users = []string{"root s3cret read,write,admin", "alice s3cret read,write a:", "reader s3cret read", "robot - read,write"}

// A secured is a server with mutual TLS and users.
type secured struct {
	*weensydb.DB
	ca       *certs.CA
	files    weensydb.SecurityFiles
	security *weensydb.Security
}

func openSecured(t *testing.T) *secured {
	t.Helper()
	s := &secured{ca: certs.NewCA(t)}
	pair := s.ca.Issue("server")
	s.files = weensydb.SecurityFiles{TLSCert: pair.CertFile, TLSKey: pair.KeyFile, TLSClientCA: s.ca.CertFile, AuthFile: authtest.File(t, users...)}
	var err error
	s.security, err = weensydb.LoadSecurity(s.files)
	must(t, err)
	s.DB = openServerWith(t, weensydb.Config{Memory: 64 << 20, Security: s.security, SegmentSize: 4 << 20})
	return s
}

// config logs in by password, with a certificate that names no user.
func (s *secured) config(user string) client.Config {
	c := client.Config{Addr: s.MemcacheAddr(), Timeout: longWait, Conns: 1, TLS: s.ca.Client(s.ca.Issue("host")), User: user, Password: "s3cret"}
	c.TLS.ServerName = ""
	return c
}

func wantOnly(t *testing.T, what string, err, want error) {
	t.Helper()
	if !errors.Is(err, want) || errors.Is(err, client.ErrUnknownOutcome) || errors.Is(err, context.DeadlineExceeded) || strings.Contains(fmt.Sprint(err), "s3cret") {
		t.Errorf("%s: got %v, want %v", what, err, want)
	}
}

// operations uses every kind of request and of connection, with a key or name.
func operations(ctx context.Context, db *client.Client, key string) map[string]func() error {
	write := func(tx *client.Tx) error { tx.Set(key, []byte("1")); return nil }
	return map[string]func() error{
		"Get":            func() error { _, err := db.Get(ctx, key); return err },
		"GetMulti":       func() error { _, err := db.GetMulti(ctx, "a:1", key); return err },
		"Set":            func() error { return db.Set(ctx, key, nil) },
		"Update":         func() error { return db.Update(ctx, []string{"a:1", key}, write) },
		"Prepare":        func() error { return db.Prepare(ctx, "a:tx", []string{key}, write) },
		"Lock":           func() error { _, err := db.Mutex(key).Lock(ctx); return err },
		"Campaign":       func() error { _, err := db.Election(key).Campaign(ctx, nil); return err },
		"Send":           func() error { return db.Mailbox(key).Send(ctx, nil) },
		"Receive":        func() error { _, err := db.Mailbox(key).Receive(ctx); return err },
		"Take":           func() error { _, err := db.Mailbox(key).Take(ctx); return err },
		"Observe":        func() error { return firstError(db.Election(key).Observe(ctx)) },
		"All":            func() error { return firstError(db.All(ctx, "")) },
		"CommitPrepared": func() error { return db.CommitPrepared(ctx, "held") },
	}
}

func firstError[T any](all func(func(T, error) bool)) error {
	for _, err := range all {
		return err
	}
	return nil
}

func TestEveryConnectionIsSecured(t *testing.T) {
	t.Parallel()
	s, ctx := openSecured(t), t.Context()
	for _, addr := range []string{s.MemcacheAddr(), s.WeensyAddr()} {
		c := s.config("root")
		c.Addr = addr
		db := dbtest.Connect(t, c)
		large := bytes.Repeat([]byte("x"), 300_000)
		must(t, db.Set(ctx, "k", large))
		for item, err := range db.All(ctx, "") {
			if must(t, err); !bytes.Equal(item.Value, large) {
				t.Errorf("got %d bytes", len(item.Value))
			}
		}
		_, err := db.Prepared(ctx)
		must(t, err)

		// A wait has its own connection, and is withdrawn by a half-close.
		held, err := s.Mutex("m").Lock(ctx)
		must(t, err)
		brief, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
		_, err = db.Mutex("m").Lock(brief)
		if cancel(); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a wait that ends: %v", err)
		}
		time.AfterFunc(20*time.Millisecond, func() { held.Unlock(ctx) })
		grant, err := db.Mutex("m").Lock(ctx)
		must(t, err)
		must(t, grant.Unlock(ctx))
	}
	byCertificate := dbtest.Connect(t, client.Config{Addr: s.MemcacheAddr(), TLS: s.ca.Client(s.ca.Issue("robot"))})
	must(t, byCertificate.Set(ctx, "k", nil))
}

func TestOpenIsRejected(t *testing.T) {
	t.Parallel()
	s, plain := openSecured(t), openServer(t)
	stranger := certs.NewCA(t)
	for _, c := range []struct {
		want   string
		change func(*client.Config)
	}{
		{"wrong user name or password", func(c *client.Config) { c.Password = "s3cret2" }},
		{"requires a login", func(c *client.Config) { c.User, c.Password = "", "" }},
		{"requires a login", func(c *client.Config) { c.User, c.Password, c.Addr = "", "", s.WeensyAddr() }},
		{"unknown authority", func(c *client.Config) { c.TLS.RootCAs = stranger.Client().RootCAs }},
		{"not elsewhere.test", func(c *client.Config) { c.TLS.ServerName = "elsewhere.test" }},
		{"has expired", func(c *client.Config) { c.TLS.Time = func() time.Time { return time.Now().AddDate(1, 0, 0) } }},
		{"certificate required", func(c *client.Config) { c.TLS = s.ca.Client() }},
		{"certificate required", func(c *client.Config) { c.TLS, c.User, c.Password = s.ca.Client(), "", "" }},
		{"unknown certificate authority", func(c *client.Config) { c.TLS = s.ca.Client(stranger.Issue("root")) }},
		{"expired certificate", func(c *client.Config) { c.TLS = s.ca.Client(s.ca.IssueUntil("root", time.Now().Add(-time.Hour))) }},
		{"did not answer in TLS", func(c *client.Config) { c.Addr = plain.MemcacheAddr() }},
		{"not have authentication enabled", func(c *client.Config) { c.Addr, c.TLS = plain.MemcacheAddr(), nil }},
	} {
		config := s.config("root")
		c.change(&config)
		_, err := client.Open(config)
		if wantOnly(t, c.want, err, client.ErrAuth); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
	for item := range plain.All(t.Context(), "") {
		t.Errorf("a login has stored the item %q", item.Key)
	}
	if _, err := client.Open(client.Config{Timeout: longWait, Addr: s.MemcacheAddr()}); !strings.Contains(fmt.Sprint(err), "set Config.TLS") {
		t.Errorf("without TLS: %v", err)
	}
	for _, c := range []client.Config{{Addr: "unix:/s", TLS: new(tls.Config)}, {Addr: ":1", User: "a", Password: "b\r\nflush_all"}} {
		if c.Validate() == nil {
			t.Errorf("%v is valid", c)
		}
	}
}

func TestDenied(t *testing.T) {
	t.Parallel()
	s, ctx := openSecured(t), t.Context()
	must(t, s.Prepare(ctx, "held", []string{"b:held"}, func(tx *client.Tx) error { tx.Set("b:held", nil); return nil }))
	alice := dbtest.Connect(t, s.config("alice"))
	for name, operation := range operations(ctx, alice, "b:1") {
		wantOnly(t, name, operation(), client.ErrDenied)
		must(t, alice.Set(ctx, "a:1", nil)) // the connection is still in step
	}
	// These transactions pass their reads, and fail at a write.
	c := s.config("reader")
	proxy, accepted, _ := countConnections(t, c.Addr)
	c.Addr = proxy
	reader := dbtest.Connect(t, c)
	for _, name := range []string{"Update", "Prepare"} {
		wantOnly(t, "a reader's "+name, operations(ctx, reader, "b:1")[name](), client.ErrDenied)
		if _, err := reader.Get(ctx, "b:1"); !errors.Is(err, client.ErrNotFound) || accepted.Load() != 1 {
			t.Errorf("after a denied %s: %v, on connection %d", name, err, accepted.Load())
		}
	}
}

// countConnections forwards connections to addr and counts them. cut closes those that are open.
func countConnections(t *testing.T, addr string) (proxy string, accepted *atomic.Int32, cut func()) {
	accepted = new(atomic.Int32)
	open := make(chan net.Conn, 100)
	proxy = testutil.Serve(t, func(conn net.Conn) {
		accepted.Add(1)
		open <- conn
		server, err := net.Dial("tcp", addr)
		if err != nil {
			return
		}
		go func() {
			io.Copy(server, conn)
			server.Close()
		}()
		io.Copy(conn, server)
	})
	return proxy, accepted, func() {
		for range len(open) {
			(<-open).Close()
		}
	}
}

// TestRejectedReconnect: when new connections are rejected, operations fail at once without a
// login each, and work again once the server accepts the client.
func TestRejectedReconnect(t *testing.T) {
	t.Parallel()
	for name, spoil := range map[string]func(*testing.T, *secured) (file string){
		"password": func(t *testing.T, s *secured) string {
			authtest.Write(t, s.files.AuthFile, "root changed read")
			return s.files.AuthFile
		},
		"client CA": func(t *testing.T, s *secured) string {
			must(t, os.Rename(certs.NewCA(t).CertFile, s.files.TLSClientCA))
			return s.files.TLSClientCA
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, ctx := openSecured(t), t.Context()
			good := map[string][]byte{}
			for _, file := range []string{s.files.AuthFile, s.files.TLSClientCA} {
				good[file], _ = os.ReadFile(file)
			}
			c := s.config("root")
			proxy, accepted, cut := countConnections(t, c.Addr)
			c.Addr = proxy
			db := dbtest.Connect(t, c)
			file := spoil(t, s)
			must(t, s.security.Reload())
			cut()
			_, err := db.Get(ctx, "k") // a read, since it may meet the old connection
			wantOnly(t, "the first Get", err, client.ErrAuth)

			began, before := time.Now(), accepted.Load()
			for name, operation := range operations(ctx, db, "k") {
				wantOnly(t, name, operation(), client.ErrAuth)
			}
			// All has a connection of its own.
			if n, limit := accepted.Load()-before, 2+int32(time.Since(began)/time.Second); n > limit {
				t.Errorf("%d connections, want at most %d", n, limit)
			}

			must(t, os.WriteFile(file, good[file], 0o600))
			must(t, s.security.Reload())
			testutil.RetryOn(t, client.ErrAuth, func() error { return db.Set(ctx, "k", nil) })
		})
	}
}

// TestRejectedBesideWorking: a rejected connection takes no operation from one that works, and a
// wait, which needs a new connection, fails instead of trying again.
func TestRejectedBesideWorking(t *testing.T) {
	t.Parallel()
	s, ctx := openSecured(t), t.Context()
	c := s.config("root")
	var handshakes atomic.Int32
	good, bad := s.ca.Issue("host"), certs.NewCA(t).Issue("host")
	c.Conns, c.TLS.GetClientCertificate = 3, func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if handshakes.Add(1) == 1 {
			return &good.Certificate, nil
		}
		return &bad.Certificate, nil
	}
	db := dbtest.Connect(t, c)
	testutil.Eventually(t, "three handshakes", func() bool { return handshakes.Load() >= 3 })
	for range 200 {
		must(t, db.Set(ctx, "k", nil))
	}
	_, err := db.Mailbox("empty").Receive(ctx)
	wantOnly(t, "Receive", err, client.ErrAuth)
	if n := handshakes.Load(); n > 6 { // the two may try again when the first reports success
		t.Errorf("%d handshakes", n)
	}
}

func TestPasswordIsNotPrinted(t *testing.T) {
	t.Parallel()
	c := client.Config{Addr: "host:1", User: "alice", Password: "s3cret"}
	var out bytes.Buffer
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q", "%d"} {
		fmt.Fprintf(&out, strings.Repeat(verb, 3), c, &c, struct{ C client.Config }{c})
	}
	slog.New(slog.NewTextHandler(&out, nil)).Info("", "config", c)
	slog.New(slog.NewJSONHandler(&out, nil)).Info("", "config", c)
	must(t, json.NewEncoder(&out).Encode(c))
	if text := out.String(); strings.Contains(text, "s3cret") || !strings.Contains(text, `client.Config{Addr:"host:1"`) {
		t.Error(text)
	}
	if other := c; other != c { // Config is comparable
		t.Error("a copy differs")
	}
}
