package server_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/backend/auth"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/packet"
	"weensydb/internal/wire"
)

func asciiLogin(credentials string) string {
	return fmt.Sprintf("set auth 0 0 %d\r\n%s\r\n", len(credentials), credentials)
}

// loginPacket returns a binary request whose extras are so many zeros.
func loginPacket(opcode byte, extras int, key, value string) string {
	return packet.Requests(pk{Op: opcode, Extras: string(make([]byte, extras)), Key: key, Value: value})
}

func saslLogin(user, password string) string {
	return loginPacket(0x21, 0, "PLAIN", "\x00"+user+"\x00"+password)
}

// expectStatuses reads binary replies.
func (c *conn) expectStatuses(t *testing.T, want ...uint16) {
	t.Helper()
	for i, status := range want {
		if reply, err := packet.ReadReply(c.in); err != nil || reply.Status != status {
			t.Fatalf("reply %d is %v (%v), want status %#x", i, reply, err, status)
		}
	}
}

const statusAuthError = 0x20

func (s *secured) hashes() uint64 { return (*auth.Guard)(s.Security).Hashes() }

func (s *secured) expectAbsent(t *testing.T, key string) {
	t.Helper()
	s.as(t, "root").ask(t, "mg "+key+"\r\n", "EN\r\n")
}

func TestLogin(t *testing.T) {
	t.Parallel()
	db := openWithUsers(t, nil)
	// Each user's first login waits for the hash, with requests behind it.
	long := strings.Repeat("v", 100_000)
	dial(t, db.MemcacheAddr()).ask(t, asciiLogin("app secret")+"set k 0 0 100000\r\n"+long+"\r\nmg k s\r\n", "STORED\r\nSTORED\r\nHD s100000\r\n")
	dial(t, db.WeensyAddr()).ask(t, "get k\r\nAUTH reader secret\r\nget none\r\ndelete k\r\n", unauthenticated+"OK\r\nEND\r\n"+denied)
	db.expectAbsent(t, "auth")

	c := dial(t, db.MemcacheAddr())
	c.send(t, loginPacket(0x01, 8, "auth", "a secret")+loginPacket(0x0b, 0, "", "")+loginPacket(0x20, 0, "", "")+saslLogin("a", "secret")+
		loginPacket(0x01, 8, "a:k", "v")+loginPacket(0x11, 8, "b:k", "v")+loginPacket(0x09, 0, "k", "")+loginPacket(0x08, 0, "", ""))
	c.expectStatuses(t, statusAuthError, 0, 0, 0, 0, statusAuthError, statusAuthError, statusAuthError)
	db.expectAbsent(t, "b:k")

	// A client that half-closes gets all its replies.
	c = dial(t, db.MemcacheAddr())
	c.send(t, "auth writer secret\r\ndelete k\r\n")
	c.Conn.(interface{ CloseWrite() error }).CloseWrite()
	c.expect(t, "OK\r\nDELETED\r\n")

	// A second login replaces the first, and a later set is data.
	db.as(t, "root").ask(t, "auth a secret\r\nflush_all\r\n"+asciiLogin("root secret")+"flush_all\r\n", "OK\r\n"+denied+denied+denied)

	before := db.hashes()
	for range 20 {
		db.as(t, "app").Close()
	}
	if n := db.hashes() - before; n != 0 {
		t.Errorf("%d hashes for a password that was verified", n)
	}
}

func TestLoginWithoutUsers(t *testing.T) {
	t.Parallel()
	db := openWith(t, nil)
	dial(t, db.WeensyAddr()).ask(t, "auth a secret\r\nauth a\r\nget k\r\n", wire.ErrNoAuth+"\r\nERROR\r\nEND\r\n")
}

// A lockedLog collects the server log.
type lockedLog struct {
	sync.Mutex
	text strings.Builder
}

func (l *lockedLog) Write(b []byte) (int, error) {
	l.Lock()
	defer l.Unlock()
	return l.text.Write(b)
}

func (l *lockedLog) String() string {
	l.Lock()
	defer l.Unlock()
	return l.text.String()
}

func TestNothingRunsBehindAFailedLogin(t *testing.T) {
	t.Parallel()
	var log lockedLog
	db := openWithUsers(t, func(c *weensydb.Config) { c.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
	db.as(t, "root") // its password is cached now
	const behind = "auth root secret\r\nset leak 0 0 1\r\nx\r\n"
	for _, login := range []string{
		"auth hunter2 hunter2\r\n", "auth root hunter2\r\n", "auth root secret \r\n", "auth root secre\r\n", "auth Root secret\r\n",
		"auth root " + strings.Repeat("x", 500) + "\r\n", asciiLogin("root hunter2"), "set auth 0 0 6 noreply\r\nroot x\r\n",
	} {
		c := dial(t, db.MemcacheAddr())
		c.ask(t, login+behind, authFailure)
		c.expectEOF(t)
	}
	c := db.as(t, "root")
	c.ask(t, "auth root hunter2\r\n"+behind, authFailure)
	c.expectEOF(t)

	for _, login := range []string{saslLogin("root", "hunter2"), saslLogin("", ""), loginPacket(0x21, 0, "CRAM-MD5", "\x00root\x00secret")} {
		c = dial(t, db.MemcacheAddr())
		c.send(t, login+saslLogin("root", "secret")+loginPacket(0x01, 8, "leak", "x"))
		c.expectStatuses(t, statusAuthError)
		c.expectEOF(t)
	}
	db.expectAbsent(t, "leak")

	testutil.Eventually(t, "a log line", func() bool { return strings.Contains(log.String(), "login failed") })
	if strings.Contains(log.String(), "hunter2") {
		t.Errorf("a password is in the log: %s", &log)
	}
}

func TestFailedLoginLogsCause(t *testing.T) {
	t.Parallel()
	for login, want := range map[string]string{
		loginPacket(0x21, 0, "CRAM-MD5", ""): "CRAM-MD5 is not supported",
		"auth root secret \r\n":              `user=root reason="wrong password; the one that was sent ends with a space"`,
		"auth nobody secret\r\n":             `user=(unknown) reason="no such user"`,
	} {
		var log lockedLog
		db := openWithUsers(t, func(c *weensydb.Config) { c.Logger = slog.New(slog.NewTextHandler(&log, nil)) })
		dial(t, db.MemcacheAddr()).send(t, login)
		testutil.Eventually(t, want, func() bool { return strings.Contains(log.String(), want) })
	}
}

func TestLimitsBeforeLogin(t *testing.T) {
	t.Parallel()
	db := openWithUsers(t, nil)
	for _, start := range []string{"get ", "set k 0 0 500000\r\n", "set k 0 0 50000000\r\n", "lockall 64 "} {
		c := dial(t, db.MemcacheAddr())
		c.ask(t, start+strings.Repeat("k", 1100), unauthenticated)
		c.expectEOF(t)
	}
	c := dial(t, db.MemcacheAddr())
	c.ask(t, strings.Repeat("get k\r\n", 100), strings.Repeat(unauthenticated, 16))
	c.expectEOF(t)
}

func TestLoginDeadline(t *testing.T) {
	t.Parallel()
	db := openWithUsers(t, func(c *weensydb.Config) { c.RequestTimeout = 300 * time.Millisecond })
	var member *conn
	testutil.Eventually(t, "a login in time", func() bool {
		member = dial(t, db.MemcacheAddr())
		io.WriteString(member, "auth app secret\r\n")
		line, _ := readLine(member.in)
		return line == "OK"
	})
	silent, talking := dial(t, db.MemcacheAddr()), dial(t, db.WeensyAddr())
	io.WriteString(talking, "\r\n")
	silent.expectEOF(t)
	talking.expectEOF(t)
	member.ask(t, "mn\r\n", "MN\r\n")
}

// TestLoginStorm uses real hashes. While wrong passwords wait their turn, they hold no buffer
// memory, and other clients are served. It runs alone: beside the busy goroutines of another test,
// two hashes and their pauses can outlast the login timeout.
func TestLoginStorm(t *testing.T) {
	testutil.SoakOnly(t)
	file := authtest.File(t, testUsers...)
	slow := auth.Entry{Name: "slow", Hash: auth.NewHash([]byte("secret"), auth.DefaultCost), Grant: auth.Grant{Rights: auth.Read}}
	text, _ := os.ReadFile(file)
	os.WriteFile(file, append(text, slow.String()...), 0o600)
	db := openSecured(t, weensydb.SecurityFiles{AuthFile: file}, nil)
	root := db.as(t, "root")

	const storm = 200
	for i := range storm {
		c := dial(t, db.MemcacheAddr())
		c.send(t, fmt.Sprintf("auth slow wrong%d\r\n%s", i, strings.Repeat("get k\r\n", 1000)))
	}
	db.as(t, "root").ask(t, "mn\r\n", "MN\r\n")
	db.as(t, "app").ask(t, "mn\r\n", "MN\r\n") // a first login, from the same address
	if held := statOf(t, root, "buffer_bytes"); held > storm*4<<10 {
		t.Errorf("%d bytes of buffers for %d connections without a login", held, storm)
	}
	// Nor does shutdown wait for the queue.
	if err := db.Close(); err != nil || db.hashes() > storm/2 {
		t.Errorf("close: %v, after %d hashes", err, db.hashes())
	}
}

func TestMemcachedPasswordFile(t *testing.T) {
	t.Parallel()
	file := testutil.TempFile(t, "app:old\napp:n:e w\n")
	db := openSecured(t, weensydb.SecurityFiles{PasswordFile: file}, nil)
	for _, password := range []string{"old", "n:e w"} {
		dial(t, db.MemcacheAddr()).ask(t, asciiLogin("app "+password)+"flush_all\r\n", "STORED\r\nOK\r\n")
	}
	dial(t, db.MemcacheAddr()).ask(t, asciiLogin("app n"), authFailure)
	if err := db.Set(context.Background(), "k", nil); err != nil {
		t.Errorf("the embedding program needs no login: %v", err)
	}
}
