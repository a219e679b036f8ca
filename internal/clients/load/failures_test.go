package load

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil/dbtest"
)

// three is the value of 3 bytes of the key that a get asks for, as memcached
// answers it.
func three(line string) string {
	key := strings.TrimPrefix(line, "get ")
	number := uint64(0)
	for _, c := range key[1:] {
		number = 10*number + uint64(c-'0')
	}
	return "VALUE " + key + " 0 3\r\n" + string(appendValue(nil, number, 0, 3)) + "\r\nEND\r\n"
}

// TestWrongAnswers: whatever is wrong with a reply is noticed, and what is right
// is not.
func TestWrongAnswers(t *testing.T) {
	for _, c := range []struct {
		name    string
		answer  func(line string) string
		failure string // counted
		err     string // that ends the load
	}{
		{name: "right", answer: three},
		{name: "nothing there", answer: func(string) string { return "END\r\n" }},
		{name: "an error", answer: func(string) string { return "SERVER_ERROR out of memory\r\n" }, failure: "SERVER_ERROR out of memory"},
		{name: "another value", answer: func(line string) string {
			head, rest, _ := strings.Cut(three(line), "\r\n")
			return head + "\r\n" + string([]byte{rest[0] ^ 1}) + rest[1:]
		}, failure: "wrong value"},
		{name: "another length", answer: func(line string) string {
			return strings.Replace(strings.Replace(three(line), "0 3", "0 2", 1), "\r\nEND", "END", 1)
		}, failure: "wrong value length"},
		{name: "another key", answer: func(string) string { return three("get k999999999999999") }, err: "unrequested value"},
		{name: "twice", answer: func(line string) string { return three(line) + three(line) }, err: "unsolicited reply"},
		{name: "no number", answer: func(line string) string { return strings.Replace(three(line), "0 3", "0 x", 1) }, err: "the server answered"},
		{name: "an endless line", answer: func(string) string { return strings.Repeat("x", maxLine+1) }, err: "the line is too long"},
		{name: "the end", answer: func(string) string { return "" }, err: "closed a connection"},
		{name: "silence", err: "no reply for"},
	} {
		t.Run(c.name, func(t *testing.T) {
			config := testConfig()
			config.Connections, config.Reads, config.ValueSize = 3, 1, "3"
			if c.name == "silence" {
				config.Patience = 10 * time.Millisecond
				c.answer = func(string) string { <-t.Context().Done(); return "" }
			}
			r := startInTime(t, func() (*Run, error) { return Start(t.Context(), lines(t, c.answer), config) })
			await(t, r, func() bool { return r.Operations() >= 10 || r.seesFailure() })
			result, err := r.Stop()
			if (err != nil) != (c.err != "") || err != nil && !strings.Contains(err.Error(), c.err) {
				t.Errorf("error %v, want %q", err, c.err)
			}
			if c.failure != "" && (result.Failures[c.failure] == 0 || result.Operations > 0) || c.failure == "" && result.Failed > 0 {
				t.Errorf("%+v, want failures %q", result, c.failure)
			}
		})
	}
}

func (r *Run) seesFailure() bool {
	w := r.workers[0]
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.tally.failed > 0
}

// TestRefusedTransactions: an error is in the place of one reply, or of several,
// and the next ones are understood all the same.
func TestRefusedTransactions(t *testing.T) {
	for _, c := range []struct {
		protocol        Protocol
		queued, replies string
	}{
		{Classic, "QUEUED\r\n", "ABORTED 2 SERVER_ERROR out of memory storing object\r\n"},
		{Classic, "SERVER_ERROR transaction too large\r\n", "SERVER_ERROR transaction too large\r\n"},
		{Redis, "-OOM command not allowed\r\n", "-EXECABORT Transaction discarded\r\n"},
		{Redis, "+QUEUED\r\n", "*2\r\n-OOM\r\n+OK\r\n"},
		{Redis, "+QUEUED\r\n", "*-1\r\n"},
	} {
		opened := map[Protocol]string{Classic: "OK\r\n", Redis: "+OK\r\n"}[c.protocol]
		config := testConfig()
		config.Connections, config.Reads, config.Transaction = 1, 0, 2
		p := &instant{answer: []byte(opened + c.queued + c.queued + c.replies)}
		w := newWorker(config, grammars[c.protocol], 0, 1, p)
		w.adopt(nil)
		w.began = time.Now()
		err := w.feed()
		for range 10 {
			if err == nil {
				err = w.serve(w.conns[0])
			}
		}
		if err != nil || w.tally.failed != 10 || w.tally.latency.TotalCount() > 0 {
			t.Errorf("%+v: %d of 10 operations failed (error: %v)", c, w.tally.failed, err)
		}
	}
}

func TestLocks(t *testing.T) {
	const fence = "1234"
	held := atomic.Bool{} // by another client, every third time
	times := atomic.Int64{}
	server := lines(t, func(line string) string {
		words := strings.Fields(line)
		switch {
		case words[0] == "lock" && times.Add(1)%3 == 0:
			held.Store(true)
			return "BUSY\r\n"
		case words[0] == "lock" && len(words) == 3:
			return "LOCKED " + fence + " 10000 0\r\n"
		case words[0] == "unlock" && len(words) == 3 && words[2] == fence:
			return "UNLOCKED\r\n"
		}
		return "LOST\r\n"
	})
	c := testConfig()
	c.Connections, c.Locks, c.Pipeline = 2, true, 4
	r, err := Start(t.Context(), server, c)
	if err != nil {
		t.Fatal(err)
	}
	await(t, r, func() bool { return r.Operations() >= 100 })
	if result, err := r.Stop(); err != nil || result.Failed > 0 || result.Misses == 0 || result.Operations < 100 {
		t.Errorf("%+v (error: %v)", result, err)
	}
}

// TestLocksOfWeensyDB: the same with a server that has them.
func TestLocksOfWeensyDB(t *testing.T) {
	db := dbtest.Open(t, weensydb.Config{Weensy: []string{"127.0.0.1:0"}, Dir: t.TempDir()})
	c := testConfig()
	c.Connections, c.Locks, c.Pipeline = 2, true, 4
	r, err := Start(t.Context(), Target{Address: db.WeensyAddr(), Protocol: Weensy}, c)
	if err != nil {
		t.Fatal(err)
	}
	await(t, r, func() bool { return r.Operations() >= 20 })
	if result, err := r.Stop(); err != nil || result.Failed > 0 || result.Operations < 20 {
		t.Errorf("%+v (error: %v)", result, err)
	}
}

func TestWhatAServerCannot(t *testing.T) {
	server := lines(t, func(string) string { return "ERROR\r\n" })
	c := testConfig()
	for what, set := range map[string]func(*Config){
		": locks":        func(c *Config) { c.Locks = true },
		": transactions": func(c *Config) { c.Transaction = 2 },
	} {
		asked := c
		set(&asked)
		r, err := Start(t.Context(), server, asked)
		if err != nil {
			t.Fatal(err)
		}
		<-r.Failed()
		if _, err := r.Stop(); !errors.Is(err, ErrUnsupported) || !strings.Contains(err.Error(), what) {
			t.Errorf("%v, want %q", err, what)
		}
	}
	c.Locks = true
	if _, err := Start(t.Context(), Target{Protocol: Redis}, c); err == nil {
		t.Error("Redis has locks")
	}
}
