//go:build integration && linux

package applications

import (
	"bufio"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"
)

// The defaults of Dalli 5.0.6.
const (
	socketTimeout      = time.Second
	socketMaxFailures  = 2
	socketFailureDelay = 100 * time.Millisecond
	downRetryDelay     = 30 * time.Second
)

// A dalli sends the requests of Dalli 5, and treats failures as that does. Debian has only Dalli 3, which uses the
// binary protocol.
type dalli struct {
	mu       sync.Mutex // protects the rest for a whole request
	conn     net.Conn   // or nil
	replies  *bufio.Reader
	failures int
	downAt   time.Time
}

// perform returns the last line of the reply, which for a hit is the value.
func (d *dalli) perform(request string) (string, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for {
		if d.conn == nil && !d.connectLocked() {
			return "", errors.New("no server available")
		}
		reply, err := d.exchangeLocked(request)
		if err == nil || !d.failLocked() {
			return reply, err
		}
	}
}

func (d *dalli) connectLocked() bool {
	if time.Since(d.downAt) < downRetryDelay {
		return false
	}
	var err error
	if d.conn, err = net.DialTimeout("tcp", proxyAddr, socketTimeout); err == nil {
		d.replies = bufio.NewReader(d.conn)
		_, err = d.exchangeLocked("version\r\n")
	}
	if err != nil {
		d.failLocked()
		return false
	}
	d.failures = 0
	return true
}

func (d *dalli) exchangeLocked(request string) (string, error) {
	d.conn.SetDeadline(time.Now().Add(socketTimeout))
	fmt.Fprint(d.conn, request) // if this fails, so does the read
	line, err := d.replies.ReadString('\n')
	if err == nil && strings.HasPrefix(line, "VA ") {
		line, err = d.replies.ReadString('\n')
	}
	return strings.TrimSpace(line), err
}

// failLocked closes the connection, and reports whether the server still counts as up.
func (d *dalli) failLocked() bool {
	if d.conn != nil {
		d.conn.Close()
		d.conn = nil
	}
	if d.failures++; d.failures >= socketMaxFailures {
		d.downAt = time.Now()
		return false
	}
	time.Sleep(socketFailureDelay)
	return true
}

// ServeHTTP is the page of the Rails shop. Like Rails, it takes an error for a missing session, and always stores one.
func (d *dalli) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	id, name, items := rand.Text(), "nobody", 0
	if cookie, err := r.Cookie("session"); err == nil {
		session, _ := d.perform("mg _session_id:" + cookie.Value + " v f\r\n")
		if _, err := fmt.Sscanf(session, "user %s %d", &name, &items); err == nil {
			id = cookie.Value
		}
	}
	time.Sleep(50 * time.Millisecond)
	switch r.FormValue("do") {
	case "login":
		name, items = "Ann", 0
	case "add":
		items++
	}
	session := fmt.Sprintf("user %s %d", name, items)
	d.perform(fmt.Sprintf("ms _session_id:%s %d c F1 T86400 MS\r\n%s\r\n", id, len(session), session))
	http.SetCookie(w, &http.Cookie{Name: "session", Value: id})
	fmt.Fprint(w, name, " ", items)
}

func startDalli5(t *testing.T) *shop {
	server := httptest.NewServer(new(dalli))
	t.Cleanup(server.Close)
	return &shop{name: "Dalli 5", addr: server.Listener.Addr().String()}
}
