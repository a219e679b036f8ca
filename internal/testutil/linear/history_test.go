package linear

import (
	"bufio"
	"errors"
	"strings"
	"testing"
)

// An episode is one request of a history made by hand, and the time that it
// took. A reply of "" was lost.
type episode struct {
	call, back int64
	op         Op
	reply      string
}

// after is an episode that follows all before it.
func after(op Op, reply string) episode { return episode{op: op, reply: reply} }

// during is one that is under way from call to back.
func during(call, back int64, op Op, reply string) episode {
	return episode{call: call, back: back, op: op, reply: reply}
}

// duringTransaction is during for a transaction.
func duringTransaction(call, back int64, reply string, parts ...Op) episode {
	op, reply := opTransact(reply, parts...)
	return during(call, back, op, reply)
}

func opSet(key int, value string) Op {
	return Op{Verb: Store, Dialect: Weensy, Key: key, Value: value}
}

func opMetaSet(key int, value string) Op {
	return Op{Verb: Store, Dialect: Meta, Key: key, Value: value}
}

func opGet(key int) Op { return Op{Verb: Get, Dialect: Weensy, Key: key} }

func opGets(key int) Op {
	return Op{Verb: Get, Dialect: Classic, Key: key, ShowToken: true}
}

func opDelete(key int) Op { return Op{Verb: Remove, Dialect: Weensy, Key: key} }

func opIncr(delta uint64) Op {
	return Op{Verb: Count, Dialect: Classic, Delta: delta}
}

func opExch(key, other int) Op {
	return Op{Verb: Exch, Dialect: Weensy, Key: key, Other: other}
}

// opTransact is a transaction with what commit is answered.
func opTransact(reply string, parts ...Op) (Op, string) {
	return Op{Verb: Transact, Parts: &parts}, "OK\r\n" + strings.Repeat("QUEUED\r\n", len(parts)) + reply
}

const miss = "END\r\n"

// TestModel holds the model and the checker against histories made by hand: the
// violations must be found, and nothing else.
func TestModel(t *testing.T) {
	initial := []episode{
		after(opSet(0, "1"), "STORED #1\r\n"),
		after(opSet(1, "b"), "STORED #2\r\n"),
	}
	for _, test := range []struct {
		name     string
		legal    bool
		episodes []episode
	}{
		{"a plain read", true, []episode{after(opGet(0), "VALUE g0k0 1 #1\r\n1\r\nEND\r\n")}},
		{"a stale read", false, []episode{
			after(opSet(0, "2"), "STORED #1\r\n"),
			after(opGet(0), "VALUE g0k0 1 #1\r\n1\r\nEND\r\n"),
		}},
		{"an old value read during a write", true, []episode{
			during(10, 20, opSet(0, "2"), "STORED #1\r\n"),
			during(12, 14, opGet(0), "VALUE g0k0 1 #1\r\n1\r\nEND\r\n"),
			during(15, 16, opGet(0), "VALUE g0k0 1 #1\r\n2\r\nEND\r\n"),
		}},
		{"new, then old", false, []episode{
			during(10, 20, opSet(0, "2"), "STORED #1\r\n"),
			during(12, 14, opGet(0), "VALUE g0k0 1 #1\r\n2\r\nEND\r\n"),
			during(15, 16, opGet(0), "VALUE g0k0 1 #1\r\n1\r\nEND\r\n"),
		}},
		{"two counted", true, []episode{during(10, 20, opIncr(1), "2\r\n"), during(10, 20, opIncr(1), "3\r\n")}},
		{"a lost count", false, []episode{during(10, 20, opIncr(1), "2\r\n"), during(10, 20, opIncr(1), "2\r\n")}},
		{"a write that nobody made", false, []episode{after(opGet(1), "VALUE g0k1 1 #2\r\nx\r\nEND\r\n")}},
		{"exchanged", true, []episode{
			after(opExch(0, 1), "EXCHANGED #1 #2\r\n"),
			after(opGet(0), "VALUE g0k0 1 #1\r\nb\r\nEND\r\n"),
			after(opGet(1), "VALUE g0k1 1 #2\r\n1\r\nEND\r\n"),
		}},
		{"half exchanged", false, []episode{
			during(10, 20, opExch(0, 1), "EXCHANGED #1 #2\r\n"),
			during(12, 13, opGet(0), "VALUE g0k0 1 #1\r\nb\r\nEND\r\n"),
			during(14, 15, opGet(1), "VALUE g0k1 1 #2\r\nb\r\nEND\r\n"),
		}},
		{"an ID that went with the value", false, []episode{after(opExch(0, 1), "EXCHANGED #2 #1\r\n")}},
		{"a new ID after a delete", true, []episode{
			after(opDelete(0), "DELETED #1\r\n"),
			after(opSet(0, "2"), "STORED #3\r\n"),
		}},
		{"an ID issued again", false, []episode{
			after(opDelete(0), "DELETED #1\r\n"),
			after(opSet(0, "2"), "STORED #1\r\n"),
		}},
		{"an ID that changes on overwriting", false, []episode{after(opSet(0, "2"), "STORED #3\r\n")}},
		{"an ID of another key", false, []episode{
			after(opDelete(0), "DELETED #1\r\n"),
			after(opSet(0, "3"), "STORED #2\r\n"),
		}},
		{"deleted twice", false, []episode{
			during(10, 20, opDelete(0), "DELETED #1\r\n"),
			during(10, 20, opDelete(0), "DELETED #1\r\n"),
		}},
		{"a token for each write", true, []episode{
			after(opGets(0), "VALUE g0k0 0 1 100\r\n1\r\nEND\r\n"),
			after(opMetaSet(0, "2"), "HD c101 kg0k0\r\n"),
			after(opGets(0), "VALUE g0k0 0 1 101\r\n2\r\nEND\r\n"),
		}},
		{"a token that stays", false, []episode{
			after(opGets(0), "VALUE g0k0 0 1 100\r\n1\r\nEND\r\n"),
			after(opMetaSet(0, "2"), "HD c100 kg0k0\r\n"),
		}},
		{"a token that goes back", false, []episode{
			after(opGets(0), "VALUE g0k0 0 1 100\r\n1\r\nEND\r\n"),
			after(opMetaSet(0, "2"), "HD c99 kg0k0\r\n"),
		}},
		{"nothing of a lost request", true, []episode{
			during(10, never, opSet(0, "2"), ""),
			after(opGet(0), "VALUE g0k0 1 #1\r\n1\r\nEND\r\n"),
		}},
		{"an effect of a lost request, later", true, []episode{
			during(10, never, opSet(0, "2"), ""),
			during(11, 12, opGet(0), "VALUE g0k0 1 #1\r\n1\r\nEND\r\n"),
			during(13, 14, opGet(0), "VALUE g0k0 1 #1\r\n2\r\nEND\r\n"),
		}},
		{"two effects of a lost request", false, []episode{
			during(10, never, opDelete(0), ""),
			during(11, 12, opGet(0), miss),
			during(13, 14, opSet(0, "2"), "STORED #3\r\n"),
			during(15, 16, opGet(0), miss),
		}},
		{"a transaction whose reads see its writes", true, []episode{after(opTransact(
			"STORED #1\r\nEXCHANGED #2 #1\r\nVALUE g0k0 1 #1\r\nb\r\nEND\r\nCOMMITTED #9\r\n", opSet(0, "2"), opExch(1, 0), opGet(0)))}},
		{"a transaction whose reads do not", false, []episode{after(opTransact(
			"STORED #1\r\nVALUE g0k0 1 #1\r\n1\r\nEND\r\nCOMMITTED #9\r\n", opSet(0, "2"), opGet(0)))}},
		{"half a transaction", false, []episode{
			after(opTransact("STORED #1\r\nSTORED #2\r\nCOMMITTED #9\r\n", opSet(0, "2"), opSet(1, "c"))),
			after(opGet(1), "VALUE g0k1 1 #2\r\nb\r\nEND\r\n"),
		}},
		{"reads of two instants", false, []episode{
			during(10, 20, opSet(0, "2"), "STORED #1\r\n"),
			during(21, 30, opSet(1, "c"), "STORED #2\r\n"),
			duringTransaction(10, 30, "VALUE g0k0 1 #1\r\n1\r\nEND\r\nVALUE g0k1 1 #2\r\nc\r\nEND\r\nCOMMITTED #9\r\n", opGet(0), opGet(1)),
		}},
		{"aborted, and nothing has changed", true, []episode{
			after(opTransact("ABORTED 3 NOT_FOUND\r\n", opSet(0, "2"), opDelete(1), opDelete(1))),
			after(opGet(0), "VALUE g0k0 1 #1\r\n1\r\nEND\r\n"),
		}},
		{"aborted, and something has changed", false, []episode{
			after(opTransact("ABORTED 2 NOT_FOUND\r\n", opSet(0, "2"), opDelete(2))),
			after(opGet(0), "VALUE g0k0 1 #1\r\n2\r\nEND\r\n"),
		}},
		{"aborted without a cause", false, []episode{after(opTransact("ABORTED 2 NOT_FOUND\r\n", opSet(0, "2"), opDelete(1)))}},
		{"aborted by another request", false, []episode{after(opTransact("ABORTED 1 NOT_FOUND\r\n", opDelete(1), opDelete(1)))}},
		{"not aborted", false, []episode{after(opTransact("DELETED #2\r\nNOT_FOUND\r\nCOMMITTED #9\r\n", opDelete(1), opDelete(1)))}},
		{"numbers that go back", false, []episode{
			after(opTransact("VALUE g0k0 1 #1\r\n1\r\nEND\r\nCOMMITTED #9\r\n", opGet(0))),
			after(opTransact("VALUE g0k0 1 #1\r\n1\r\nEND\r\nCOMMITTED #8\r\n", opGet(0))),
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			var found *Violation
			err := play(t, append(initial[:2:2], test.episodes...)).Check()
			switch {
			case test.legal && err != nil:
				t.Error(err)
			case !test.legal && (err == nil || errors.As(err, &found) && found.Undecided()):
				t.Errorf("want a violation, got %v", err)
			}
		})
	}
}

// play makes a history of the episodes. Those without a time follow one another,
// episode i at 100 i; the times of the others count from 200, when both keys are set.
func play(t *testing.T, episodes []episode) *History {
	h := NewHistory(make([]Group, 1))
	for i, e := range episodes {
		call, back := 200+e.call, e.back
		switch back {
		case 0:
			call, back = int64(100*i), int64(100*i+1)
		case never:
		default:
			back += 200
		}
		h.add(i, e.op, call, parse(t, e.op, e.reply), back)
	}
	return h
}

// parse reads a reply. One that is empty was lost.
func parse(t *testing.T, op Op, reply string) Answer {
	if reply == "" {
		return Answer{Unknown: true}
	}
	got, err := op.ReadAnswer(bufio.NewReader(strings.NewReader(reply)))
	if err != nil {
		t.Fatal(err)
	}
	return got
}

// TestTruncatedReplies: a reply that a crash cuts off is a connection error, so that
// crash tests can tell it from a wrong reply.
func TestTruncatedReplies(t *testing.T) {
	op, reply := opTransact("VALUE g0k0 0 1 7\r\na\r\nEND\r\nHD c8 kg0k1\r\nCOMMITTED #9\r\n", opGets(0), opMetaSet(1, "b"))
	read := func(reply string) error {
		_, err := op.ReadAnswer(bufio.NewReader(strings.NewReader(reply)))
		return err
	}
	for n := range len(reply) {
		if err := read(reply[:n]); err == nil || errors.Is(err, ErrUnexpected) {
			t.Errorf("%q: got %v, want a connection error", reply[:n], err)
		}
	}
	for right, wrong := range map[string]string{"OK": "QUEUED", " 1 7": " x 7", " 7": " 0", "END": "EN", "c8": "c", "#9": "9"} {
		if err := read(strings.Replace(reply, right, wrong, 1)); !errors.Is(err, ErrUnexpected) {
			t.Errorf("%q for %q: got %v, want ErrUnexpected", wrong, right, err)
		}
	}
}
