package misbehave

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/lab/stepserver"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/dbtest"
)

func named(name string) Client {
	return Clients[slices.IndexFunc(Clients, func(c Client) bool { return c.Name == name })]
}

// TestNextStepCures checks that each step fails under its own client, and that the next
// step does not.
func TestNextStepCures(t *testing.T) {
	for _, c := range []struct {
		step   int
		client string
		want   Outcome
		cause  string
	}{
		{1, "silent", Blocked, "waits for the listener"},
		{2, "racing-sets", LostWrites, "of 128 acknowledged sets are missing"},
		{3, "half-set-other", Blocked, "waits for the table"},
		{4, "half-set", Blocked, "to send a value"},
		{5, "never-reads", Blocked, "to read a reply"},
		{6, "exch-same", Deadlock, "waits for bucket 97"},
		{7, "exch-cross", Deadlock, "waits for bucket 98"},
		{7, "flood", NoLimit, "accepted all 100"},
	} {
		t.Run(c.client, func(t *testing.T) {
			if c.step == 2 && raceDetector {
				t.Skip("step 2 has a deliberate data race, which would fail this test; see TestRaceDetector")
			}
			t.Parallel()
			got, err := RunOwn(t.Context(), named(c.client), c.step, DefaultFlood)
			if err != nil || got.Outcome != c.want || !strings.Contains(strings.Join(got.Details, "\n"), c.cause) {
				t.Errorf("step %d: got %+v (%v), want %s with %q", c.step, got, err, c.want, c.cause)
			}
			got, err = RunOwn(t.Context(), named(c.client), c.step+1, DefaultFlood)
			if err != nil || got.Outcome != OK || !got.Cleaned {
				t.Errorf("step %d: got %+v (%v), want ok", c.step+1, got, err)
			}
		})
	}
}

// TestAlreadyDeadlocked: a deadlock that an earlier client caused is not blamed on the next.
func TestAlreadyDeadlocked(t *testing.T) {
	server, err := stepserver.Start(6, "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	config := Config{Addr: server.Addr(), Timeout: MaxTimeout, Flood: 1, WaitOf: server.WaitOf}
	if got, err := Run(t.Context(), named("exch-same"), config); got.Outcome != Deadlock {
		t.Fatalf("%+v, %v", got, err)
	}
	if got, err := Run(t.Context(), named("silent"), config); err == nil || !strings.Contains(err.Error(), "already blocked") {
		t.Errorf("%+v, %v", got, err)
	}
}

func neverWaits(string) (stepserver.Wait, bool) { return stepserver.Wait{}, false }

func TestKeepsOtherData(t *testing.T) {
	db := dbtest.Open(t, weensydb.Config{Weensy: []string{"127.0.0.1:0"}, Memcache: []string{"127.0.0.1:0"}, Cache: true})
	if err := db.Set(t.Context(), "a", []byte("mine")); err != nil {
		t.Fatal(err)
	}
	config := Config{Addr: db.WeensyAddr(), Timeout: MaxTimeout, Flood: 3, WaitOf: neverWaits}
	for _, client := range Clients {
		if got, err := Run(t.Context(), client, config); err != nil || !got.Cleaned {
			t.Errorf("%s: %+v, %v", client.Name, got, err)
		}
	}

	ctx, cancel := context.WithCancel(t.Context())
	interrupted := Client{run: func(r *run) (Result, error) {
		r.probe()
		cancel()
		return r.probe()
	}}
	if _, err := Run(ctx, interrupted, config); !errors.Is(err, context.Canceled) {
		t.Errorf("canceled run: %v", err)
	}

	var left []string
	for item, err := range db.All(t.Context(), "") {
		left = append(left, fmt.Sprintf("%s=%.10s %v", item.Key, item.Value, err))
	}
	if !slices.Equal(left, []string{"a=mine <nil>"}) {
		t.Errorf("items after the runs: %q", left)
	}
	config.Addr = db.MemcacheAddr()
	if _, err := Run(t.Context(), Clients[0], config); err == nil || !strings.Contains(err.Error(), "memcache listener") {
		t.Errorf("memcache listener: %v", err)
	}
}

// TestTimeout checks that a timeout counts as blocking only if the server cannot be asked.
func TestTimeout(t *testing.T) {
	mute := testutil.Serve(t, func(c net.Conn) { io.Copy(io.Discard, c) })
	config := Config{Addr: mute, Timeout: time.Millisecond, Flood: 1}
	if _, err := Run(t.Context(), Clients[0], config); !isStuck(err) {
		t.Errorf("without a wait-for graph: %v", err)
	}
	config.WaitOf = neverWaits
	if _, err := Run(t.Context(), Clients[0], config); err == nil || isStuck(err) {
		t.Errorf("with a wait-for graph: %v", err)
	}
}

// TestWithoutWaitGraph runs as against another process. The timeout doubles until it is
// long enough for this machine.
func TestWithoutWaitGraph(t *testing.T) {
	for _, c := range []struct {
		step   int
		client string
		want   Outcome
	}{{4, "half-set", Blocked}, {6, "exch-same", Deadlock}} {
		timeout := 25 * time.Millisecond
		testutil.Retry(t, func() error {
			server, err := stepserver.Start(c.step, "127.0.0.1:0")
			if err != nil {
				return err
			}
			defer server.Close()
			timeout = min(2*timeout, MaxTimeout)
			got, err := Run(t.Context(), named(c.client), Config{Addr: server.Addr(), Timeout: timeout, Flood: 1})
			if err != nil || got.Outcome != c.want || got.Cleaned != (c.want == Blocked) {
				return fmt.Errorf("%s: got %+v (%v), want %s", c.client, got, err, c.want)
			}
			return nil
		})
	}
}

func TestForeignServer(t *testing.T) {
	for _, reply := range []string{"\x1b[2Jhello\r\n", "VALUE k 999999999 #1\r\n", strings.Repeat("x", 4*maxReply)} {
		addr := testutil.Serve(t, func(c net.Conn) {
			io.WriteString(c, reply)
			io.Copy(io.Discard, c)
		})
		_, err := Run(t.Context(), Clients[0], Config{Addr: addr, Timeout: MaxTimeout, Flood: 1})
		if err == nil || !strings.Contains(err.Error(), "not a reply of the dialect") || strings.Contains(err.Error(), "\x1b") {
			t.Errorf("%.20q: %v", reply, err)
		}
	}
}

func TestValidate(t *testing.T) {
	for want, config := range map[string]Config{
		"loopback":    {Addr: "192.0.2.1:6160", Timeout: time.Second, Flood: 1},
		"timeout":     {Addr: "127.0.0.1:1", Timeout: time.Hour, Flood: 1},
		"connections": {Addr: "127.0.0.1:1", Timeout: time.Second, Flood: MaxFlood + 1},
	} {
		if err := config.Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want an error about %s", config, err, want)
		}
	}
}
