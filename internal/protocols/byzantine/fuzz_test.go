package byzantine

import (
	"bytes"
	"encoding/json"
	"reflect"
	"slices"
	"testing"

	"weensydb/machine"
)

// samples returns a valid message of every kind.
func samples(f forge) []*message {
	a := f.request(1, "a")
	stable := f.certificate(header{kind: checkpoint, seq: 2, number: 1, digest: extend("", a)})
	change := f.viewChange(0, 1, f.prepared(0, 1, a))
	whole := *change
	whole.requests = []*message{a}
	return []*message{
		a, f.prePrepare(0, 1, a), f.vote(prepare, 1, 0, 1, a), f.vote(commit, 1, 0, 1, a), f.vote(reply, 1, 0, 0, a),
		f[0].sign(message{header: stable.header}), &whole, f.newView(1, change, f.viewChange(1, 1), f.viewChange(2, 1)),
		f[0].sign(message{header: header{kind: status}}), f.committed(1, a), f[0].sign(*certified(stable)),
		f[0].sign(message{header: header{kind: fetch, number: 1}}), f[0].sign(message{header: header{kind: state}, parts: []*message{a}}),
	}
}

// TestEveryByteIsProtected: a message is rejected after any change of one byte, and any truncation.
func TestEveryByteIsProtected(t *testing.T) {
	f := newForge(4)
	for _, m := range samples(f) {
		e := received(m).Msg
		if !reflect.DeepEqual(f[3].open(e), m) {
			t.Fatalf("%v is rejected", m.kind)
		}
		body := e.Body
		for i := range body {
			changed := bytes.Clone(body)
			changed[i] ^= 1
			for _, e.Body = range [][]byte{changed, body[:i]} {
				if f[3].open(e) != nil {
					t.Errorf("%v is accepted after a change at byte %d", m.kind, i)
				}
			}
		}
	}
}

// FuzzForgedMessage: without a key, nothing but a copy of a signed message is accepted.
func FuzzForgedMessage(f *testing.F) {
	signed := samples(newForge(4))
	for _, m := range signed {
		f.Add(m.encode())
	}
	c := testConfig(4, 3)
	c.Sign, c.Verify = nil, nil
	g := must(newGroup(c))
	f.Fuzz(func(t *testing.T, b []byte) {
		if !json.Valid([]byte(Describe(b))) {
			t.Error(Describe(b))
		}
		m := decode(b)
		if m == nil {
			return
		}
		if !reflect.DeepEqual(decode(m.encode()), m) {
			t.Errorf("%+v changes when it is encoded", m)
		}
		if g.valid(m) && !slices.ContainsFunc(signed, func(s *message) bool { return reflect.DeepEqual(s, m) }) {
			t.Errorf("accepted %+v", m)
		}
	})
}

// FuzzFaultyReplica: the primary signs arbitrary messages. Alone, it cannot make a replica panic,
// decide, change views or write a log from which it cannot recover.
func FuzzFaultyReplica(f *testing.F) {
	for all := samples(newForge(4)); len(all) > 1; all = all[1:] {
		f.Add(all[0].encode(), all[1].encode())
	}
	f.Fuzz(func(t *testing.T, first, second []byte) {
		s := newSubject(func(r *Replica) {
			r.signature = func(*message) string { return "" }
			r.authentic = func(m *message) bool { return m.from == 0 || m.from == 4 } // it has the client's key too
		})
		for _, b := range [][]byte{first, second, first} {
			if m := decode(b); m != nil {
				s.take(m)
			}
		}
		s.step(machine.Event{Timer: retransmitTimer})
		if s.restart(); s.executed+s.view+s.stable.seq > 0 || s.last(commit) != nil || s.foreign {
			t.Errorf("%+v", s.State())
		}
	})
}
