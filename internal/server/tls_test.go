package server_test

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/backend/admission"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/testutil/dbtest"
	"weensydb/internal/wire"
)

// openTLS opens a database with a certificate from ca.
func openTLS(t *testing.T, ca *certs.CA, files weensydb.SecurityFiles, adjust func(*weensydb.Config)) *secured {
	t.Helper()
	pair := ca.Issue("server")
	files.TLSCert, files.TLSKey = pair.CertFile, pair.KeyFile
	db := openSecured(t, files, adjust)
	db.tls = ca.Client()
	return db
}

// dial connects to addr, with TLS if s has a configuration for it.
func (s *secured) dial(t *testing.T, addr string) *conn {
	t.Helper()
	c := dial(t, addr)
	if s.tls == nil {
		return c
	}
	return withTLS(c, s.tls)
}

func withTLS(c *conn, config *tls.Config) *conn {
	tc := tls.Client(c.Conn, config)
	return &conn{tc, bufio.NewReader(tc)}
}

// replace moves a certificate and its key to where the server reads them.
func replace(t *testing.T, files weensydb.SecurityFiles, pair certs.Pair) {
	t.Helper()
	if os.Rename(pair.CertFile, files.TLSCert) != nil || os.Rename(pair.KeyFile, files.TLSKey) != nil {
		t.Fatal("cannot replace the certificate")
	}
}

// expectRejected wants an error that contains reason, and no reply.
func (c *conn) expectRejected(t *testing.T, reason string) {
	t.Helper()
	_, err := io.WriteString(c, "set leak 0 0 1\r\nx\r\n")
	if err == nil {
		_, err = c.in.ReadByte()
	}
	if err == nil || isTimeout(err) || !strings.Contains(err.Error(), reason) {
		t.Errorf("got %v, want an error with %q", err, reason)
	}
}

func TestTLS(t *testing.T) {
	t.Parallel()
	db := openTLS(t, certs.NewCA(t), weensydb.SecurityFiles{}, func(c *weensydb.Config) {
		c.Durability = weensydb.DurabilityAlways
	})
	c := db.dial(t, db.MemcacheAddr())
	for _, size := range []int{0, 1, 2000, 16 << 10, 40_000, 1_000_000} {
		value := strings.Repeat("0123456789", size/10+1)[:size]
		reply := fmt.Sprintf("VA %d\r\n%s\r\n", size, value)
		c.ask(t, fmt.Sprintf("ms k %d\r\n%s\r\nmg k v\r\nmg k v\r\n", size, value), "HD\r\n"+reply+reply)
	}
	c.ask(t, strings.Repeat("mg k s\r\n", 5000)+"quit\r\n", strings.Repeat("HD s1000000\r\n", 5000))
	if _, err := c.in.ReadByte(); err != io.EOF {
		t.Errorf("after quit: %v", err)
	}
	db.dial(t, db.WeensyAddr()).ask(t, "get none\r\n", "END\r\n")

	l := testutil.Listen(t)
	go db.Serve(l)
	for _, addr := range []string{db.MemcacheAddr(), db.WeensyAddr(), l.Addr().String()} {
		dial(t, addr).expectRejected(t, "")
	}
	old := db.tls.Clone()
	old.MinVersion, old.MaxVersion = tls.VersionTLS10, tls.VersionTLS11
	withTLS(dial(t, db.MemcacheAddr()), old).expectRejected(t, "protocol version")
	db.dial(t, l.Addr().String()).ask(t, "mg leak\r\n", "EN\r\n")
}

func TestUnixSocketsHaveNoTLS(t *testing.T) {
	t.Parallel()
	socket := "unix:" + filepath.Join(testutil.SocketDir(t), "s")
	db := openTLS(t, certs.NewCA(t), weensydb.SecurityFiles{}, func(c *weensydb.Config) {
		c.Memcache = append(c.Memcache, socket)
	})
	db.dial(t, db.MemcacheAddr()).ask(t, "ms k 2\r\nhi\r\n", "HD\r\n")
	dial(t, socket).ask(t, "mg k s\r\n", "HD s2\r\n")
}

// TestStalledHandshakesHoldNoTurn has more clients than turns, which all stop at the server's certificate.
func TestStalledHandshakesHoldNoTurn(t *testing.T) {
	t.Parallel()
	db := openTLS(t, certs.NewCA(t), weensydb.SecurityFiles{}, nil)
	var stalled atomic.Int32
	stalling := db.tls.Clone()
	stalling.VerifyConnection = func(tls.ConnectionState) error {
		stalled.Add(1)
		<-t.Context().Done()
		return io.EOF
	}
	clients := 8 * runtime.GOMAXPROCS(0)
	for range clients {
		go tls.Client(testutil.Dial(t, db.MemcacheAddr()), stalling).Handshake()
	}
	testutil.Eventually(t, "all hellos are answered", func() bool { return int(stalled.Load()) == clients })
	db.dial(t, db.MemcacheAddr()).ask(t, "mn\r\n", "MN\r\n")
}

func TestClientCertificates(t *testing.T) {
	t.Parallel()
	ca, other := certs.NewCA(t), certs.NewCA(t)
	users := authtest.File(t, "root secret read,write,admin", "app secret read,write", "machine - read m:")
	db := openTLS(t, ca, weensydb.SecurityFiles{TLSClientCA: ca.CertFile, AuthFile: users}, nil)
	with := func(own ...certs.Pair) *conn { return withTLS(dial(t, db.MemcacheAddr()), ca.Client(own...)) }

	with().expectRejected(t, "certificate required")
	with(other.Issue("root")).expectRejected(t, "unknown certificate authority")
	with(ca.IssueUntil("root", time.Now().Add(-time.Hour))).expectRejected(t, "expired certificate")
	with(ca.Issue("root")).ask(t, "mg leak\r\n", "EN\r\n")

	machine := with(ca.Issue("machine"))
	machine.ask(t, "mg m:k\r\nmg k\r\n", "EN\r\n"+denied)
	with(ca.Issue("stranger")).ask(t, "mn\r\nauth app secret\r\nmn\r\n", unauthenticated+"OK\r\nMN\r\n")
	with(ca.Issue("stranger")).ask(t, "auth machine -\r\n", authFailure)

	// An ASCII login after a certificate is not stored, even if its password is wrong.
	with(ca.Issue("app")).ask(t, asciiLogin("app secret")+"mg auth\r\n", "STORED\r\nEN\r\n")
	with(ca.Issue("app")).ask(t, asciiLogin("root stale"), authFailure)
	with(ca.Issue("app")).ask(t, "mg auth\r\n"+asciiLogin("app store")+"mg auth v\r\n", "EN\r\nSTORED\r\nVA 9\r\napp store\r\n")
	with(ca.Issue("app")).ask(t, asciiLogin("machine room")+"mg auth s\r\n", "STORED\r\nHD s12\r\n")
	with(ca.Issue("app")).ask(t, asciiLogin("root "+strings.Repeat("x", 257))+"mg auth s\r\n", "STORED\r\nHD s262\r\n")

	db.reloadUsers(t, "root secret read,write,admin")
	machine.expectEOF(t)
}

func TestReloadCertificates(t *testing.T) {
	t.Parallel()
	ca, next := certs.NewCA(t), certs.NewCA(t)
	db := openTLS(t, ca, weensydb.SecurityFiles{TLSClientCA: ca.CertFile}, nil)
	db.tls = ca.Client(ca.Issue("anyone"))
	db.tls.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	serverName := func() string {
		t.Helper()
		c := db.dial(t, db.MemcacheAddr())
		c.ask(t, "mn\r\n", "MN\r\n")
		return c.Conn.(*tls.Conn).ConnectionState().PeerCertificates[0].Subject.CommonName
	}
	open := db.dial(t, db.MemcacheAddr())
	open.ask(t, "mn\r\n", "MN\r\n")

	mismatched := ca.Issue("mismatched")
	mismatched.KeyFile = ca.Issue("other").KeyFile
	for want, pair := range map[string]certs.Pair{"does not match": mismatched, "expired": ca.IssueUntil("old", time.Now().Add(-time.Hour))} {
		replace(t, db.files, pair)
		if err := db.Reload(); err == nil || !strings.Contains(err.Error(), want) || serverName() != "server" {
			t.Errorf("reload: %v; want %q and the old certificate", err, want)
		}
	}
	replace(t, db.files, ca.Issue("renewed"))
	if err := db.Reload(); err != nil || serverName() != "renewed" {
		t.Errorf("reload: %v; want the new certificate", err)
	}

	os.Rename(next.CertFile, db.files.TLSClientCA)
	if err := db.Reload(); err != nil {
		t.Fatal(err)
	}
	db.dial(t, db.MemcacheAddr()).expectRejected(t, "unknown certificate authority") // although it has a session ticket
	open.ask(t, "mn\r\n", "MN\r\n")
}

func TestHandshakeLimits(t *testing.T) {
	t.Parallel()
	ca := certs.NewCA(t)
	db := openTLS(t, ca, weensydb.SecurityFiles{}, func(c *weensydb.Config) { c.RequestTimeout = 200 * time.Millisecond })
	silent, partial := dial(t, db.MemcacheAddr()), dial(t, db.MemcacheAddr())
	io.WriteString(partial, "\x16\x03\x01")
	silent.expectEOF(t)
	partial.expectEOF(t)

	db = openTLS(t, ca, weensydb.SecurityFiles{TLSClientCA: ca.CertFile}, func(c *weensydb.Config) { c.MaxConns = 2 })
	pair := ca.Issue("anyone")
	db.tls = ca.Client(pair)
	db.dial(t, db.MemcacheAddr()).ask(t, "mn\r\n", "MN\r\n")
	for range 150 { // a valid chain of some 60 KB
		pair.Certificate.Certificate = append(pair.Certificate.Certificate, ca.Leaf.Raw)
	}
	withTLS(dial(t, db.MemcacheAddr()), ca.Client(pair)).expectRejected(t, "")
}

func TestTooManyTLSConnections(t *testing.T) {
	t.Parallel()
	const stalled = admission.MaxRefusals - 1 // with one more, the last client could be closed without a reason
	const refusalTime = time.Second           // for the handshake of a refused client
	ca := certs.NewCA(t)
	dbtest.InTime(t, refusalTime, func() error {
		db := openTLS(t, ca, weensydb.SecurityFiles{}, func(c *weensydb.Config) { c.MaxConns = 1 })
		db.dial(t, db.MemcacheAddr()).ask(t, "mn\r\n", "MN\r\n")
		for range stalled {
			dial(t, db.MemcacheAddr()).Write([]byte("\x16"))
		}
		c := db.dial(t, db.MemcacheAddr())
		c.SetDeadline(time.Now().Add(stalled * refusalTime / 2)) // too short for an accept loop that waits for each
		if line, err := readLine(c.in); line != wire.ErrManyConns {
			return fmt.Errorf("got %q, %v", line, err)
		}
		return nil
	})
}
