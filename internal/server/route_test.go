package server

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/base/chans"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

const (
	setA        = "set a 0 0 1\r\n1\r\n"
	setAQuietly = "set a 0 0 1 noreply\r\n1\r\n"
	valueOfA    = "VALUE a 0 1\r\n1\r\n"

	noLeaderLine  = wire.ErrNoLeader + "\r\n"
	notLeaderLine = wire.ErrNotLeader + "\r\n"
	unknownLine   = wire.ErrOutcome + "\r\n"
)

func wantNoWindow(t *testing.T, r *fakeRouter) {
	t.Helper()
	if n := r.unanswered(); n != 0 {
		t.Fatalf("%d windows were sent", n)
	}
}

func TestRoutedBatchIsOneWindow(t *testing.T) {
	r := newFakeRouter()
	c := r.connect(t)
	var sets, get, values strings.Builder
	for i := range 521 {
		if fmt.Fprintf(&get, " k%d", i); i < 100 {
			fmt.Fprintf(&sets, "set k%d 0 0 2\r\n%02d\r\n", i, i)
			fmt.Fprintf(&values, "VALUE k%d 0 2\r\n%02d\r\n", i, i)
		}
	}
	c.ask(sets.String(), "")
	r.answer(r.take(t, 100), 100)
	c.ask("", strings.Repeat("STORED\r\n", 100))
	c.ask("get"+get.String()+"\r\n", "")
	r.answer(r.take(t, 521), 521)
	c.ask("", values.String()+"END\r\n")

	c.ask("get"+strings.Repeat(" x", backend.MaxWindow+1)+"\r\n", "")
	r.answer(r.take(t, backend.MaxWindow), backend.MaxWindow)
	c.ask("", "")
	r.answer(r.take(t, 1), 1)
	c.ask("", "END\r\n")
	wantNoWindow(t, r)
}

func TestRoutedRequestsWaitForThePreviousWindow(t *testing.T) {
	r := newFakeRouter()
	c := r.connect(t)
	c.ask(setAQuietly, "")
	first := r.take(t, 1)
	c.ask("incr a 1\r\nincr a 1\r\nget a a\r\nmn\r\nincr a 1\r\n", "")
	wantNoWindow(t, r)
	r.answer(first, 1)
	c.ask("", "")
	r.answer(r.take(t, 4), 1) // the leader may stop anywhere, and the rest is a new window
	c.ask("", "2\r\n")
	r.answer(r.take(t, 3), 2)
	c.ask("", "3\r\nVALUE a 0 1\r\n3\r\n")
	r.answer(r.take(t, 1), 1)
	c.ask("", "VALUE a 0 1\r\n3\r\nEND\r\nMN\r\n")
	r.answer(r.take(t, 1), 1)
	c.ask("", "4\r\n")
}

// A client that has left while there was no leader may have retried elsewhere.
func TestRoutedWriteIsNotSentForAClientThatLeftWhileWaiting(t *testing.T) {
	for _, delayed := range []bool{false, true} {
		r := newFakeRouter()
		c := r.connect(t)
		c.ask("get a\r\n", "")
		read := r.take(t, 1)
		c.ask("get b\r\n"+setA, "")
		if c.EOF(); !read.abandoned || !read.Patient {
			t.Fatal("the router must know that the client has left, and still answer its read")
		}
		read.ticket.Delayed = delayed
		r.answer(read, 1)
		c.ask("", "END\r\n")
		if delayed {
			r.answer(r.take(t, 1), 1)
			c.wantEnd("END\r\n" + notLeaderLine)
		} else {
			r.answer(r.take(t, 2), 2)
			c.wantEnd("END\r\nSTORED\r\n")
		}
		wantNoWindow(t, r)
	}
}

func TestStoppingNodeCompletesOnlyTheReplyInProgress(t *testing.T) {
	r := newFakeRouter()
	c := r.connect(t)
	c.ask(setA+"gat 0 a a a\r\n"+setA, "")
	r.answer(r.take(t, 5), 2)
	c.ask("", "STORED\r\n"+valueOfA)
	c.env.resigned.Store(true)
	c.EOF()
	abandoned := r.take(t, 3)
	abandoned.ticket.Delayed = true
	abandoned.fail(backend.NoLeader)
	c.ask("", "")
	r.answer(r.take(t, 2), 2)
	c.wantEnd(valueOfA + valueOfA + "END\r\n" + notLeaderLine)
	wantNoWindow(t, r)
}

func TestRoutedLastLines(t *testing.T) {
	for _, test := range []struct {
		name, in string
		window   int // requests in the first
		executed int // of them, before the next window fails
		failure  store.Status
		replies  string
		last     string
	}{
		{"nothing executed", setA + setA, 2, 0, backend.NoLeader, "", noLeaderLine},
		{"nothing executed, with noreply", setAQuietly, 1, 0, backend.NoLeader, "", ""},
		{"between replies", setA + setA, 2, 1, backend.NoLeader, "STORED\r\n", notLeaderLine},
		{"after noreply", setAQuietly + setA, 2, 1, backend.NoLeader, "", unknownLine},
		{"after a quiet write", "ms a 1 q\r\n1\r\n" + setA, 2, 1, backend.NoLeader, "", unknownLine},
		{"noreply before the last reply", setAQuietly + setA + setA, 3, 2, backend.NoLeader, "STORED\r\n", notLeaderLine},
		{"within a reply", setA + "gat 0 a a\r\n", 3, 2, backend.NoLeader, "STORED\r\n" + valueOfA, ""},
		{"unsettled", setA + setA, 2, 1, backend.Unsettled, "STORED\r\n", unknownLine},
		{"unsettled, with noreply", setAQuietly, 1, 0, backend.Unsettled, "", ""},
		{"transaction not executed", "begin\r\n" + setA + "commit\r\n", 1, 0, backend.NoLeader, "OK\r\nQUEUED\r\n", noLeaderLine},
		{"transaction unsettled", "begin\r\n" + setA + "commit\r\n", 1, 0, backend.Unsettled, "OK\r\nQUEUED\r\n", unknownLine},
	} {
		t.Run(test.name, func(t *testing.T) {
			r := newFakeRouter()
			c := r.connect(t)
			if test.executed > 0 {
				c.ask(test.in+"mn\r\n", "")
				r.answer(r.take(t, test.window), test.executed)
				test.in = ""
			}
			c.ask(test.in, test.replies)
			r.take(t, test.window-test.executed).fail(test.failure)
			c.wantEnd(test.last)
			wantNoWindow(t, r)
		})
	}
}

func TestRoutedPurgeThatHasBegunIsNotReportedAsRefused(t *testing.T) {
	r := newFakeRouter()
	c := r.connect(t)
	c.ask("purge locks all\r\n", "")
	w, step := r.take(t, 1), backend.Codec{}
	var req store.Request
	in := backend.Decoder(w.Requests.Data)
	in.Request(&req)
	req.Lock.Purge.Purged = 10 // and not Done, as from a leader that resigns
	step.Result(&req, &store.Result{}, false)
	w.Deliver(w.ticket, step.Data, true, store.OK)
	c.ask("", "")
	r.take(t, 1).fail(backend.NoLeader)
	c.wantEnd(unknownLine)
}

func TestDismissedSessionAnswersWhatTheLeaderHasExecuted(t *testing.T) {
	r := newFakeRouter()
	c := r.connect(t)
	c.ask("nowait\r\n"+setA+setA+setA, "OK\r\n")
	c.client.dismissed.Store(true)
	c.ask("", "")
	r.answer(r.take(t, 3), 2)
	c.wantEnd("STORED\r\nSTORED\r\n" + notLeaderLine)
	wantNoWindow(t, r)
}

func TestConfirmedSessionOutlastsItsTerm(t *testing.T) {
	r := newFakeRouter()
	term, c := r.lead(), r.connect(t)
	c.ask(setA, "")
	r.log.sync(firstRound + 1)
	term.depose()
	c.ask("get a\r\n", "STORED\r\n")
	r.answer(r.take(t, 1), 1)
	c.ask("", valueOfA+"END\r\n")

	r.lead()
	c.ask("incr a 1\r\n", "")
	wantNoWindow(t, r)
	r.log.sync(firstRound + 2)
	c.ask("", "2\r\n")
}

func TestSessionOfAResigningLeaderWaitsForItsRound(t *testing.T) {
	for _, completes := range []bool{true, false} {
		r := newFakeRouter()
		term, c := r.lead(), r.connect(t)
		c.ask(setAQuietly, "")
		term.resign()
		c.ask("incr a 1\r\n", "")
		wantNoWindow(t, r) // another leader could execute it, and lose the set
		if !completes {
			term.depose()
			c.pool.env.server.Deposed()
			testutil.Eventually(t, "the set is sent again", func() bool { return r.unanswered() == 1 })
			c.ask("", "")
			r.answer(r.take(t, 1), 1)
			c.awaitResending()
		} else {
			r.log.sync(firstRound + 1)
		}
		c.ask("", "")
		r.answer(r.take(t, 1), 1)
		c.ask("", "2\r\n")
	}
}

func TestLaterTermConfirmsNothing(t *testing.T) {
	for name, request := range map[string]string{"idle": "ms a 1 q\r\n1\r\n", "with a reply": setA} {
		t.Run(name, func(t *testing.T) {
			r := newFakeRouter()
			term, c := r.lead(), r.connect(t)
			if c.ask(request, ""); (c.Session == nil) != (name == "idle") {
				t.Fatal("a session must be at rest unless it has a reply")
			}
			term.firstLost = firstRound + 2 // the next leader has committed it
			term.depose()
			c.pool.env.server.Deposed()
			c.awaitResending()
			r.lead()
			r.log.sync(firstRound + 10)
			if name == "idle" {
				c.ask("mn\r\n"+setA, "")
				c.EOF()
			} else {
				c.ask("mn\r\n", unknownLine)
			}
			c.wantEnd("")
			if n := r.log.count(); n != 1 {
				t.Errorf("%d requests were executed", n)
			}
		})
	}
}

func TestRoleWaitsForALeaderAndIsNeverRetracted(t *testing.T) {
	r := newFakeRouter()
	c := r.connect(t)
	c.ask("role\r\n", "")
	r.query.Complete()
	c.ask("", wire.RoleFollower+"\r\n")

	term := r.lead()
	c.ask("role\r\n", wire.RoleLeader+"\r\n")
	term.depose()
	c.ask("role\r\n", notLeaderLine) // without waiting for the next leader
	c.wantEnd("")
}

func TestUnpin(t *testing.T) {
	value := strings.Repeat("v", routedItemSize/2)
	reply := fmt.Sprintf("VALUE a 0 %d\r\n%s\r\nEND\r\n", len(value), value)
	for name, grace := range map[string]time.Duration{"reading": time.Hour, "stalled": time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			r := newFakeRouter()
			r.log.Execute(&store.Request{Op: store.Set, Key: []byte("a"), Value: []byte(value)}, new(store.Result), nil)
			r.log.sync(firstRound + 1)
			term, srv := r.lead(), New(r.config())
			defer srv.Shutdown(t.Context())
			c, accepted := net.Pipe() // it has no buffer
			defer c.Close()
			c.SetDeadline(time.Now().Add(testutil.Timeout))
			srv.Accept(accepted)
			io.WriteString(c, "get a\r\n")
			got := make([]byte, len(reply))
			io.ReadFull(c, got[:100])

			term.depose()
			srv.Deposed()
			term.Wait()
			unpinned := make(chan struct{})
			go func() {
				srv.Unpin(grace)
				close(unpinned)
			}()
			if name == "stalled" {
				<-unpinned
				if n, err := io.ReadFull(c, got[100:]); n > 0 || err != io.EOF {
					t.Fatalf("read %d bytes (%v) from pages that may have been freed", n, err)
				}
				return
			}
			for at := 100; at < len(got); at += 100 {
				if at < len(value)/2 && chans.IsClosed(unpinned) {
					t.Fatal("Unpin has returned while the value is being sent")
				}
				io.ReadFull(c, got[at:min(at+100, len(got))])
			}
			if string(got) != reply {
				t.Fatal("the confirmed value was cut off")
			}
			<-unpinned
			io.WriteString(c, "get b\r\n")
			testutil.Eventually(t, "the session continues through the router", func() bool { return r.unanswered() == 1 })
			r.answer(r.take(t, 1), 1)
			if _, err := io.ReadFull(c, got[:5]); string(got[:5]) != "END\r\n" {
				t.Fatalf("got %q (%v)", got[:5], err)
			}
		})
	}
}

func TestClosedSessionDiscardsItsWindow(t *testing.T) {
	r := newFakeRouter()
	c := r.connect(t)
	c.ask(setA, "")
	w := r.take(t, 1)
	if c.EOF(); w.ticket.Discarded() {
		t.Fatal("a half-close has discarded the result")
	}
	if c.Close(); !w.ticket.Discarded() {
		t.Fatal("the router would repeat the window, whose memory is no longer counted")
	}
}
