package sockets

import (
	"io"
	"os"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"weensydb/internal/testutil"
)

func TestLessons(t *testing.T) {
	dir := testutil.SocketDir(t)
	t.Setenv("TMPDIR", dir)
	want := map[string]string{ // fragments in their order
		"connection": `listener: no address|listener: 127.0.0.1:|, listening|accept(listener) blocks|connect(sock|resumes: accept|conn: 127.0.0.1:|` +
			`read(conn, 100) blocks|resumes: read(conn, 100) = 5 "get k"|= 3 "END"|sock: closed|the peer has closed|listener: closed`,
		"refused":     `connect(early|-1 ECONNREFUSED|listen(|connect(late|) = 0`,
		"port-in-use": `bind(second|-1 EADDRINUSE`,
		"boundaries":  `can get 6 bytes|= 4 "onet"|= 2 "wo"|SOCK_DGRAM|read(receiver, 100) = 3 "one"|= 2 "tw"`,
		"addresses":   `sock1: 127.0.0.1:|AF_UNIX|a connection is queued|sock2: no address, connected to "` + dir + `|-1 EADDRINUSE`,
		"select":      `select(conn1, conn2) blocks|write(sock2|= 1 (conn2 is readable)|= 5 "get k"`,
		"full-buffer": `write(conn, all of 67108864 bytes) blocks|read(sock|resumes: write|= 67108864`,
	}
	for _, l := range Lessons {
		var out strings.Builder
		pauses := 0
		err := l.Run(&out, func() { pauses++ })
		pattern := "(?s)" + strings.ReplaceAll(regexp.QuoteMeta(want[l.Name]), `\|`, ".*")
		if err != nil || want[l.Name] == "" || !regexp.MustCompile(pattern).MatchString(out.String()) {
			t.Errorf("%v; want %s in:\n%s", err, want[l.Name], &out)
		}
		if calls := strings.Count(out.String(), ") = "); pauses != calls {
			t.Errorf("%s: %d pauses for %d calls", l.Name, pauses, calls)
		}
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

// A lesson that predicts the wrong result fails, so the output is not a script.
func TestWrongPredictions(t *testing.T) {
	run := func(use func(*socket), notes ...note) error {
		d := &demo{out: io.Discard, pause: func() {}}
		return d.run(func(server, _ process) { use(server.socket("s", internet, stream)) }, notes)
	}
	if run(func(s *socket) { s.bind(anyPort()) }, note{after: "bind(", fails: unix.EADDRINUSE}) == nil {
		t.Error("a free port was reported as in use")
	}
	if run(func(*socket) {}, note{after: "bind("}) == nil {
		t.Error("a note without its call was ignored")
	}
	if run(func(s *socket) { s.read(1) }) == nil {
		t.Error("a read without a connection succeeded")
	}
	for range 100 { // on a busy machine, any call can seem to block
		if run(func(s *socket) { s.demo.block(s.call("getpid", "", func() result { return result{} }))() }) != nil {
			return
		}
	}
	t.Error("a call that returns at once was reported as blocking")
}
