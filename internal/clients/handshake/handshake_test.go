package handshake

import (
	"bufio"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"strings"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/certs"
	"weensydb/internal/wire"
)

const password = "open sesame"

// TestLogin checks what is sent for each reply: the set that would store the password follows
// only memcached's "unauthenticated".
func TestLogin(t *testing.T) {
	const auth, set = "auth alice open sesame\r\n", "set auth 0 0 17\r\nalice open sesame\r\n"
	for _, c := range []struct {
		replies []string
		sent    string
		want    string // in the error
		final   bool   // it is ErrAuth
	}{
		{[]string{"OK"}, auth, "", false},
		{[]string{"+OK"}, auth, "", false},
		{[]string{wire.ErrUnauthenticated, "STORED"}, auth + set, "", false},
		{[]string{wire.ErrUnauthenticated, wire.ErrAuthFailure}, auth + set, "wrong user name or password", true},
		{[]string{wire.ErrAuthFailure}, auth, "wrong user name or password", true},
		{[]string{wire.ErrNoAuth}, auth, "not have authentication enabled", true},
		{[]string{"ERROR"}, auth, "not have authentication enabled", true},
		{[]string{wire.ErrManyLogins}, auth, "too many logins", false},
		{[]string{"ERROR no command " + auth}, auth, "no command", false},
		{[]string{auth}, auth, "unknown protocol", false},
		{[]string{strings.Repeat("x", 2*maxReply)}, auth, wire.ErrReply.Error(), false},
	} {
		conn := &script{replies: c.replies}
		_, err := Options{User: "alice", Password: password}.Run(conn, "")
		if conn.sent != c.sent || (err == nil) != (c.want == "") || errors.Is(err, ErrAuth) != c.final {
			t.Errorf("%.60q: sent %q, error %v", c.replies, conn.sent, err)
		}
		if err != nil && (!strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), password)) {
			t.Errorf("%.60q: error %q, want %q and no password", c.replies, err, c.want)
		}
	}
}

// A script is a connection that gives the next reply after each write.
type script struct {
	net.Conn
	replies []string
	sent    string
	strings.Reader
}

func (s *script) Read(b []byte) (int, error) { return s.Reader.Read(b) }

func (s *script) Write(b []byte) (int, error) {
	if s.sent += string(b); len(s.replies) > 0 {
		s.Reset(s.replies[0] + "\r\n")
		s.replies = s.replies[1:]
	}
	return len(b), nil
}

func TestInvalidCredentialsAreNotSent(t *testing.T) {
	for _, o := range []Options{
		{User: "alice\r\nflush_all", Password: password},
		{User: "alice " + password, Password: "x"},
		{User: "alice\tx", Password: password},
		{User: strings.Repeat("a", maxUser+1), Password: password},
		{User: "alice", Password: password + "\nflush_all"},
		{User: "alice", Password: password + "\r"},
		{User: "alice", Password: password + "\x00"},
		{User: "alice", Password: password + strings.Repeat("x", maxPassword)},
		{User: "alice"},
		{Password: password},
	} {
		conn := &script{replies: []string{"OK"}}
		if _, err := o.Run(conn, ""); err == nil || conn.sent != "" || strings.Contains(err.Error(), password) {
			t.Errorf("%.80q: sent %q, error %v", []string{o.User, o.Password}, conn.sent, err)
		}
	}
}

// TestPasswordFollowsVerification checks that the server name comes from the address, and that
// a server that fails verification sees no password.
func TestPasswordFollowsVerification(t *testing.T) {
	ca := certs.NewCA(t)
	config := &tls.Config{Certificates: []tls.Certificate{ca.Issue("server").Certificate}}
	received := make(chan string, 1)
	addr := testutil.Serve(t, func(socket net.Conn) {
		conn := tls.Server(socket, config)
		line, _ := bufio.NewReader(conn).ReadString('\n')
		io.WriteString(conn, "OK\r\n")
		received <- line
	})
	for name, valid := range map[string]bool{addr: true, ":1": true, "[::1]:1": true, "elsewhere.test:1": false} {
		socket := testutil.Dial(t, addr)
		o := Options{TLS: &tls.Config{RootCAs: ca.Client().RootCAs}, User: "alice", Password: password}
		_, err := o.Run(socket, name)
		socket.Close()
		if line := <-received; (err == nil) != valid || errors.Is(err, ErrAuth) == valid || (line != "") != valid || o.TLS.ServerName != "" {
			t.Errorf("as %s: the server received %q, error %v", name, line, err)
		}
	}
}
