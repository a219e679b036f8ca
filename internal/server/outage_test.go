package server

import (
	"strings"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// binaryOnA returns a binary request with the key "a" and nothing else.
func binaryOnA(opcode byte) string {
	return "\x80" + string([]byte{opcode}) + "\x00\x01\x00\x00\x00\x00\x00\x00\x00\x01" + strings.Repeat("\x00", 12) + "a"
}

func TestOutageEndsAStockConnection(t *testing.T) {
	outages := map[store.Status]string{
		backend.Unavailable: wire.ErrShard, backend.NoLeader: wire.ErrNoLeader, backend.Unsettled: wire.ErrOutcome,
	}
	for _, test := range []struct {
		name, request string
		told          bool // the error precedes the close
	}{
		{"get", "get a\r\n", false},
		{"gat", "gat 0 a\r\n", false},
		{"noreply", setAQuietly, false},
		{"flush with noreply", "flush_all noreply\r\n", false},
		{"send with noreply", "send box 1 noreply\r\nx\r\n", false},
		{"set", setA, true},
		{"quiet meta get", "mg a v q\r\n", true},
		{"quiet meta set", "ms a 1 q\r\n1\r\n", true},
		{"binary get", binaryOnA(0x00), true},
		{"binary getk", binaryOnA(0x0c), false},
		{"binary getkq", binaryOnA(0x0d), false},
		{"binary delete", binaryOnA(0x04), true},
		{"binary deleteq", binaryOnA(0x14), false},
	} {
		for status, line := range outages {
			t.Run(test.name+", "+line, func(t *testing.T) {
				r := newFakeRouter()
				c := r.connect(t)
				c.ask(test.request, "")
				r.take(t, 1).fail(status)
				switch {
				case !test.told:
					c.wantEnd("")
				case c.binary():
					c.wantEnd(string(c.parser.Packet.AppendLine(nil, line)))
				default:
					c.wantEnd(line + "\r\n")
				}
			})
		}
	}
}

// Dalli 5 skips an error line in reply to its get_multi, and reads on until MN.
func TestTimeoutOfAQuietMetaGetIsNoMiss(t *testing.T) {
	for status, line := range map[store.Status]string{store.TimedOut: wire.ErrHeld, backend.ShardBusy: wire.ErrShardBusy} {
		r := newFakeRouter()
		c := r.connect(t)
		c.ask("mg a v q\r\nmn\r\n", "")
		r.take(t, 1).fail(status)
		c.wantEnd(line + "\r\n")
	}
}

func TestUnavailableShardKeepsOtherConnections(t *testing.T) {
	for _, test := range []struct{ before, replies, request, prefix string }{
		{"nowait\r\n", "OK\r\n", "get a\r\n", ""},
		{"nowait\r\n", "OK\r\n", setA, ""},
		{"protocol weensy\r\n", "OK\r\n", "get a\r\n", ""},
		{"begin\r\nget a\r\n", "OK\r\nQUEUED\r\n", "commit\r\n", "ABORTED 1 "},
		{"", "", "mg a v\r\n", ""},
		{"", "", "ms a 1\r\n1\r\n", ""},
		{"", "", "lock l 1000\r\n", ""},
	} {
		r := newFakeRouter()
		c := r.connect(t)
		c.ask(test.before, test.replies)
		c.ask(test.request, "")
		r.take(t, 1).fail(backend.Unavailable)
		c.ask("", test.prefix+wire.ErrShard+"\r\n")
		c.ask("abort\r\n", wire.ErrNoTransaction+"\r\n")
	}
}

func TestHeldKeyDoesNotReadAsAMiss(t *testing.T) {
	for request, next := range map[string]string{"get a\r\n": "", setAQuietly: "mn\r\n", binaryOnA(0x0c): "", binaryOnA(0x14): ""} {
		r := newFakeRouter()
		c := r.connect(t)
		c.ask(request, "")
		r.take(t, 1).fail(store.TimedOut)
		c.ask(next, "")
		if !c.out.ends(c.Step(), c.blocked) {
			t.Errorf("%q: the connection stays open", request)
		}
	}
}

func TestLastLineDependsOnTheNextRequest(t *testing.T) {
	for next, want := range map[string]string{"version\r\n": notLeaderLine, "get a\r\n": "", "ge": ""} {
		c := newFakeRouter().connect(t)
		c.client.dismissed.Store(true)
		c.ask(next, want)
		c.wantEnd("")
	}
}

func TestFailedLogDoesNotReadAsAMiss(t *testing.T) {
	s := newTestSession(fixedStatus{newSlowLog(), store.LogFailed, lock.OK})
	defer s.Close()
	if got := drive(s, setA+"get a\r\nmn\r\n"); got != wire.ErrStorage+"\r\n" {
		t.Errorf("got %q", got)
	}
}

// unavailableStep fails each transaction at its first step.
type unavailableStep struct{ *slowLog }

func (unavailableStep) Execute(req *store.Request, res *store.Result, _ *backend.Ticket) bool {
	req.Tx.Failed = 1
	res.Outcome = store.Outcome{Status: backend.Unavailable}
	return true
}

func TestUnavailableStepOfATransactionKeepsTheConnection(t *testing.T) {
	s := newTestSession(unavailableStep{newSlowLog()})
	wantSent(t, s, "begin\r\n"+setA+"commit\r\nmn\r\n", "OK\r\nQUEUED\r\nABORTED 1 "+wire.ErrShard+"\r\nMN\r\n", "the replies")
}
