package lock

import "testing"

var requeueOptions = Options{MaxMessages: 10, MaxBytes: 100}

// TestRequeue has one worker that hangs on the messages X and Y. The order of
// delivery must be the same if the table is recovered after every step.
func TestRequeue(t *testing.T) {
	for name, recovered := range map[string]func(*stage) *Table{
		"memory":   func(s *stage) *Table { return s.table },
		"log":      func(s *stage) *Table { return replayAll(requeueOptions, s.log) },
		"snapshot": func(s *stage) *Table { return replayAll(requeueOptions, history(s.table)) },
	} {
		s := &stage{variant: sound, table: replayAll(requeueOptions, nil)}
		apply := func(d Decision) Decision {
			s.commit(&d, 0)
			s.table = recovered(s)
			s.table.Restart(s.now)
			return d
		}
		run := func(r Request) Decision {
			r.Names = []string{"box"}
			return apply(s.table.Decide(&r, s.now))
		}
		for _, round := range []struct{ send, want string }{{"XaYb", "XXXaYYYbXYX"}, {"c", "YXcYX"}} {
			for _, body := range []byte(round.send) {
				run(Request{Op: Send, Body: []byte{body}})
			}
			got := ""
			for range round.want {
				d := run(Request{Op: Take, TTL: lease})
				if got += string(d.Body); string(d.Body) >= "a" {
					run(Request{Op: Ack, Number: d.Number, Token: d.Token})
					continue
				}
				s.tick()
				d, _ = s.table.Next(s.now)
				apply(d)
			}
			if got != round.want {
				t.Errorf("%s: delivered %s, want %s", name, got, round.want)
			}
		}
	}
}

// TestReplayWithoutRequeue replays a log of a release that always returned a message
// to its place, and so leased one that is now not the first.
func TestReplayWithoutRequeue(t *testing.T) {
	var log []Change
	for i, kind := range []Kind{Sent, Sent, Taken, Returned, Taken, Returned, Taken, Returned, Taken, Returned, Taken} {
		log = append(log, Change{uint64(i + 1), Effect{Kind: kind, Names: []string{"box"}, Number: 1, TTL: lease}})
	}
	table := replayAll(requeueOptions, log)
	if d := table.Decide(&Request{Op: Ack, Names: []string{"box"}, Number: 1, Token: uint64(len(log))}, 0); d.Status != OK {
		t.Errorf("ack of the leased message: %+v", d)
	}
	if d := table.Decide(request(Receive), 0); d.Number != 2 {
		t.Errorf("received %+v, want message 2", d)
	}
}
