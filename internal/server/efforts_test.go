package server

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
)

// TestEfforts: however a client asks for much work at once, it has to let others go first.
func TestEfforts(t *testing.T) {
	l := newSlowLog()
	l.lying = true
	l.table = store.New(store.Options{Log: store.NewCounter(0), Arena: store.NewArena(32<<20, 1<<20), MaxItemSize: 1 << 20})
	s := newTestSession(l)
	s.parser.MaxItemSize, s.rules.MaxItemSize = 1<<20, 1<<20
	for _, key := range []string{"big", "bigger"} {
		drive(s, fmt.Sprintf("set %s 0 0 %d noreply\r\n%s\r\n", key, 400_000, strings.Repeat("x", 400_000)))
	}
	for _, test := range []struct {
		name, request string
		most          int // that are executed in a turn
	}{
		{"small", "get none\r\n", workPerTurn},
		{"keys", "get" + strings.Repeat(" none", 50) + "\r\n", workPerTurn/50 + 1},
		{"list", "locks none\r\n", workPerTurn},
		{"append", "append big 0 0 1 noreply\r\nx\r\n", 2},
		{"touch", "touch big 100 noreply\r\n", 2},
		{"exchange", "exch big bigger noreply\r\n", 1},
		{"transaction", "begin\r\nappend big 0 0 1\r\nx\r\ncommit\r\n", 1},
		{"transaction that fails", "begin\r\nappend big 0 0 1\r\nx\r\nadd big 0 0 1\r\nx\r\ncommit\r\n", 1},
	} {
		many := strings.Repeat(test.request, 1+1500/len(test.request))
		s.Received(copy(s.Room(), many))
		want := s.Step()
		done := (len(many) - (s.in.size())) / len(test.request)
		if s.in.size() == 0 { // all of them
			done = len(many) / len(test.request)
		}
		if done < 1 || done > test.most || want != WantTurn && done == test.most {
			t.Errorf("%s: %d in a turn, want %d at most; it wants %d", test.name, done, test.most, want)
		}
		for s.in.size() > 0 || s.pending {
			s.Step()
			s.Sent(len(s.Output()))
		}
		s.Sent(len(s.Output()))
	}
	s.Received(copy(s.Room(), "touch big 100\r\n"))
	if want := s.Step(); want == WantTurn {
		t.Error("there is nothing more to do, and the reply waits for another turn")
	}
}

// A scannedLog has keysPerBucket keys in every bucket, and counts those that are examined.
type scannedLog struct {
	backend.Backend
	examined int
}

const keysPerBucket = 50

func (l *scannedLog) Query(q *backend.Query, _ *backend.Ticket) bool {
	collect := q.Collector()
	for range keysPerBucket {
		collect([]byte("key"), &store.Item{}, 1)
	}
	l.examined += keysPerBucket
	return true
}

func TestScansTakeTurns(t *testing.T) {
	for _, request := range []string{
		"keys prefix none", "keys all", "lru_crawler metadump all", "lru_crawler mgdump all", "stats cachedump 1 0",
	} {
		s := newTestSession(newSlowLog())
		l := &scannedLog{Backend: s.env.Backend}
		s.env.Backend = l
		s.Received(copy(s.Room(), request+"\r\n"))
		for want := WantTurn; want != WantInput; {
			before := l.examined
			want = s.Step()
			work := l.examined - before + bytes.Count(s.Output(), []byte("\n"))
			if work > workPerTurn+keysPerBucket {
				t.Fatalf("%s: one turn has examined or listed %d keys", request, work)
			}
			s.Sent(len(s.Output()))
		}
		if l.examined != keysPerBucket*store.Buckets {
			t.Errorf("%s has examined %d keys", request, l.examined)
		}
	}
}

// sortingLog is a backend that never finishes sorting its keys.
type sortingLog struct {
	backend.Backend
	steps int
}

func (l *sortingLog) Query(q *backend.Query, _ *backend.Ticket) bool {
	l.steps++
	q.Examined = store.PageItems
	return true
}

func TestListAnswersWhileKeysAreSorted(t *testing.T) {
	for request, want := range map[string]string{"list k": "MORE\r\n", "list k after k5 limit 9": "MORE k5\r\n"} {
		s := newTestSession(newSlowLog())
		l := &sortingLog{Backend: s.env.Backend}
		s.env.Backend = l
		s.Received(copy(s.Room(), request+"\r\n"))
		for turns := 1; s.Step() == WantTurn; turns++ {
			if l.steps > turns {
				t.Fatalf("%s: %d steps in %d turns", request, l.steps, turns)
			}
		}
		if got := string(s.Output()); got != want || l.steps*store.PageItems != maxExamined {
			t.Errorf("%s: got %q after %d steps", request, got, l.steps)
		}
	}
}
