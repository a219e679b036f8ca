//go:build integration

package memory

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weensydb/internal/backend/auth"
	"weensydb/internal/testutil"
)

// A loginMethod is a way to log in. It returns the request, and the start of the reply to a right password.
type loginMethod struct {
	http    bool
	request func(user, password string) (request, accepted string)
}

func loginMethods() []loginMethod {
	return []loginMethod{
		{request: func(user, password string) (string, string) { return lines("auth " + user + " " + password), "OK" }},
		{request: func(user, password string) (string, string) {
			return lines(fmt.Sprint("set login 0 0 ", len(user)+1+len(password)), user+" "+password), "STORED"
		}},
		{request: func(user, password string) (string, string) {
			return packet(0x21, 0, "PLAIN", "\x00"+user+"\x00"+password).data, "\x81\x21\x00\x00\x00\x00\x00\x00"
		}},
		{http: true, request: func(user, password string) (string, string) {
			basic := base64.StdEncoding.EncodeToString([]byte(user + ":" + password))
			return lines("GET /metrics HTTP/1.1", "Host: localhost", "Authorization: Basic "+basic, ""), "HTTP/1.1 200"
		}},
	}
}

// login reports whether the node has accepted a password.
func (n *node) login(m loginMethod, user, password string) (bool, error) {
	addr := n.memcache
	if m.http {
		addr = n.http
	}
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(patience))
	request, accepted := m.request(user, password)
	if _, err := io.WriteString(conn, request); err != nil {
		return false, err
	}
	reply, err := bufio.NewReader(conn).Peek(len(accepted))
	return string(reply) == accepted, err
}

// TestLogins holds a full "memcached -m 64" to the bound in docs/configuration.md#memory. It runs before
// the parallel loads of this package, beside which four hashes can exceed the fixed timeout of a login.
func TestLogins(t *testing.T) {
	skipUnderRace(t)
	const bound = 80<<20 + 1<<20 // with the connections
	hashSize := int(auth.DefaultCost.Memory) << 10
	methods := loginMethods()
	hash := auth.NewHash([]byte("secret"), auth.DefaultCost)
	users := each(len(methods), "app%d "+hash.String()+" read *\n") + "filler " + hash.String() + " read,write *\n"

	n := newNode(t, "cache")
	args := []string{"memcached", "-m", "64", "-l", n.memcache, "--http", n.http, "-Y", testutil.TempFile(t, users)}
	if os.Getuid() == 0 {
		args = append(args, "-u", "root")
	}
	n.launch(programCommand(args...))
	evictions := func(script string) []int {
		replies, err := n.ask("auth filler secret\r\n", script, "stats\r\n")
		n.must(err)
		return numbers(replies, "STAT evictions ")
	}
	before := evictions(each(18_000, "ms k%d 5000 q\r\n"+strings.Repeat("v", 5000)+"\r\n"))
	if len(before) != 1 || before[0] == 0 {
		t.Fatalf("the cache is not full: evictions %v", before)
	}
	n.resetPeak(bound)

	for _, attempt := range []struct {
		user, password string
		valid          bool
	}{{"app", "secret", true}, {"app", "wrong", false}, {"unknown", "secret", false}} {
		var clients sync.WaitGroup
		for i, m := range methods {
			clients.Go(func() {
				if ok, err := n.login(m, fmt.Sprint(attempt.user, i), attempt.password); err != nil || ok != attempt.valid {
					t.Errorf("method %d, %+v: accepted: %v (%v)", i, attempt, ok, err)
				}
			})
		}
		clients.Wait()
	}

	peak, kept := n.peak(), n.status("RssAnon")
	t.Logf("%d MiB at the peak, and %d MiB afterwards", peak>>20, kept>>20)
	if peak > bound+hashSize || kept > bound {
		t.Errorf("the bounds are %d MiB and %d MiB", (bound+hashSize)>>20, bound>>20)
	}
	if after := evictions(""); !slices.Equal(after, before) {
		t.Errorf("the logins have raised the evictions from %v to %v", before, after)
	}
}
