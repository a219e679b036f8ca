package linear

import (
	"testing"
)

// An event is one request of a history made by hand. Those that stand
// together follow one another, but for those that are cut off: they are under
// way until the next death.
type event struct {
	op    Op
	reply string // "": none
}

// death is the end of the server.
var death = event{op: Op{Verb: -1}}

func opAtomic(parts ...Op) Op {
	return Op{Verb: Transact, Dialect: Weensy, Parts: &parts}
}

var opFlush = Op{Verb: Flush}

// in puts the operation into another group, where keys are named otherwise.
func in(group int, op Op) Op {
	op.Group = group
	return op
}

// TestHistories holds the model and the checker against histories made by hand:
// what a crash must not do must be found, and nothing else.
func TestHistories(t *testing.T) {
	initial := []event{{opSet(0, "a"), "STORED #1\r\n"}, {opSet(1, "b"), "STORED #2\r\n"}, {in(1, opSet(0, "c")), "STORED #3\r\n"}}
	const (
		isA = "VALUE g0k0 1 #1\r\na\r\nEND\r\n"
		isB = "VALUE g0k0 1 #1\r\nb\r\nEND\r\n"
		isN = "VALUE g0k0 1 #1\r\nn\r\nEND\r\n"
		isC = "VALUE g1k0 1 #3\r\nc\r\nEND\r\n"
	)
	for _, test := range []struct {
		name   string
		legal  bool
		events []event
	}{
		{"all is there", true, []event{death, {opGet(0), isA}}},
		{"an acknowledged write is lost", false, []event{{opSet(0, "n"), "STORED #1\r\n"}, death, {opGet(0), isA}}},
		{"an acknowledged delete is lost", false, []event{{opDelete(0), "DELETED #1\r\n"}, death, {opGet(0), isA}}},
		{"what was cut off has happened", true, []event{{opSet(0, "n"), ""}, death, {opGet(0), isN}}},
		{"what was cut off has not happened", true, []event{{opSet(0, "n"), ""}, death, {opGet(0), isA}}},
		{"what was cut off happens later", false, []event{{opSet(0, "n"), ""}, death, {opGet(0), isA}, {opGet(0), isN}}},
		{"it comes with the next death", false, []event{{opSet(0, "n"), ""}, death, {opGet(0), isA}, death, {opGet(0), isN}}},
		{"it goes with the next death", false, []event{{opSet(0, "n"), ""}, death, {opGet(0), isN}, death, {opGet(0), isA}}},
		{"it happened, as another saw", true, []event{{opSet(0, "n"), ""}, {opGet(0), isA}, {opGet(0), isN}, death, {opGet(0), isN}}},
		{"another saw what is lost", false, []event{{opSet(0, "n"), ""}, {opGet(0), isN}, death, {opGet(0), isA}}},
		{"a miss contradicts what survives", false, []event{{opDelete(0), ""}, {opGet(0), miss}, death, {opGet(0), isA}}},
		{"a refusal contradicts what survives", false, []event{
			{opDelete(0), "DELETED #1\r\n"},
			{opSet(0, "n"), ""},
			{Op{Verb: Store, Mode: ModeAdd, Key: 0, Value: "x"}, "NOT_STORED\r\n"},
			death,
			{opGet(0), miss},
		}},
		{"half an exchange", false, []event{{opExch(0, 1), ""}, death, {opGet(0), isB}, {opGet(1), "VALUE g0k1 1 #2\r\nb\r\nEND\r\n"}}},
		{"a whole exchange", true, []event{{opExch(0, 1), ""}, death, {opGet(0), isB}, {opGet(1), "VALUE g0k1 1 #2\r\na\r\nEND\r\n"}}},
		{"a whole transaction", true, []event{{opAtomic(opSet(0, "n"), opDelete(1)), ""}, death, {opGet(0), isN}, {opGet(1), miss}}},
		{"nothing of a transaction", true, []event{{opAtomic(opSet(0, "n"), opDelete(1)), ""}, death, {opGet(0), isA}, {opDelete(1), "DELETED #2\r\n"}}},
		{"half a transaction", false, []event{{opAtomic(opSet(0, "n"), opDelete(1)), ""}, death, {opGet(0), isN}, {opDelete(1), "DELETED #2\r\n"}}},
		{"the other half", false, []event{{opAtomic(opSet(0, "n"), opDelete(1)), ""}, death, {opGet(0), isA}, {opGet(1), miss}}},
		{"half of an acknowledged transaction", false, []event{
			{opAtomic(opSet(0, "n"), opDelete(1)), "OK\r\nQUEUED\r\nQUEUED\r\nSTORED #1\r\nDELETED #2\r\nCOMMITTED #9\r\n"},
			death, {opGet(0), isN}, {opDelete(1), "DELETED #2\r\n"},
		}},
		{"an aborted transaction has happened", false, []event{
			{opAtomic(opSet(0, "n"), opDelete(2)), "OK\r\nQUEUED\r\nQUEUED\r\nABORTED 2 NOT_FOUND\r\n"}, death, {opGet(0), isN},
		}},
		{"part of a value", false, []event{{opSet(0, "n*20;"), ""}, death, {opGet(0), "VALUE g0k0 10 #1\r\nn*20;n*20;\r\nEND\r\n"}}},
		{"a whole value", true, []event{{opSet(0, "n*10;"), ""}, death, {opGet(0), "VALUE g0k0 10 #1\r\nn*10;n*10;\r\nEND\r\n"}}},
		{"a flush happened to all", true, []event{{opFlush, ""}, death, {opGet(0), miss}, {in(1, opGet(0)), miss}}},
		{"a flush happened to none", true, []event{{opFlush, ""}, death, {opGet(0), isA}, {in(1, opGet(0)), isC}}},
		{"a flush happened to some", false, []event{{opFlush, ""}, death, {opGet(0), miss}, {in(1, opGet(0)), isC}}},
		{"an ID is given again", false, []event{{opDelete(0), "DELETED #1\r\n"}, death, {opSet(0, "n"), "STORED #1\r\n"}}},
		{"an ID changes", false, []event{death, {opGet(0), "VALUE g0k0 1 #9\r\na\r\nEND\r\n"}}},
		{"a token stays", true, []event{{opGets(0), "VALUE g0k0 0 1 7\r\na\r\nEND\r\n"}, death, {opGets(0), "VALUE g0k0 0 1 7\r\na\r\nEND\r\n"}}},
		{"a token changes", false, []event{{opGets(0), "VALUE g0k0 0 1 7\r\na\r\nEND\r\n"}, death, {opGets(0), "VALUE g0k0 0 1 8\r\na\r\nEND\r\n"}}},
		{"a token is given again", false, []event{
			{opGets(0), "VALUE g0k0 0 1 7\r\na\r\nEND\r\n"},
			death,
			{opSet(0, "n"), "STORED #1\r\n"},
			{opGets(0), "VALUE g0k0 0 1 7\r\nn\r\nEND\r\n"},
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			err := playCrashes(t, append(initial[:len(initial):len(initial)], test.events...)).Check()
			if (err == nil) != test.legal {
				t.Errorf("legal: %v, but the checker says %v", test.legal, err)
			}
		})
	}
}

// playCrashes makes a history of the events.
func playCrashes(t *testing.T, events []event) *History {
	h := NewHistory(make([]Group, 2))
	clock := int64(0)
	tick := func() int64 { clock++; return clock }
	for i, e := range events {
		switch {
		case e == death:
			h.crashedAt(tick())
		case e.reply == "":
			h.AddLost(i, e.op, tick())
		default:
			h.add(i, e.op, tick(), parse(t, e.op, e.reply), tick())
		}
	}
	h.crashedAt(tick())
	return h
}
