package byzantine

import (
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"weensydb/internal/protocols/node"
	"weensydb/machine"
)

func smallQuorum(r *Replica)  { r.quorum-- }
func wideWindow(r *Replica)   { r.slots = make([]slot, 100) }
func noSignatures(r *Replica) { r.authentic = func(*message) bool { return true } }

// TestRulesAndMutants: each rule holds, and a replica without it fails the same check.
func TestRulesAndMutants(t *testing.T) {
	f := newForge(4)
	a, b := f.request(1, "a"), f.request(1, "b")
	for _, c := range []struct {
		rule   string
		mutant variant
		holds  func(s *subject) bool
	}{
		{"prepared needs a quorum", altered(smallQuorum), func(s *subject) bool {
			s.take(f.prePrepare(0, 1, a), f.vote(prepare, 0, 0, 1, a), f.vote(prepare, 1, 0, 1, b), f.vote(prepare, 1, 0, 1, a))
			early := s.voted(commit, a)
			s.take(f.vote(prepare, 2, 0, 1, a))
			return !early && s.voted(commit, a)
		}},
		{"committed needs a quorum", altered(smallQuorum), func(s *subject) bool {
			s.take(f.prePrepare(0, 1, a), f.vote(prepare, 1, 0, 1, a), f.vote(commit, 1, 0, 1, a), f.vote(commit, 1, 0, 1, a))
			early := len(s.decided)
			s.take(f.vote(commit, 2, 0, 1, a))
			return early == 0 && len(s.decided) == 1
		}},
		{"a vote needs its sender's signature", altered(noSignatures), func(s *subject) bool {
			forged := f.vote(prepare, 0, 0, 1, a)
			forged.from = 1
			s.take(f.prePrepare(0, 1, a), forged)
			return !s.voted(commit, a)
		}},
		{"a request needs its client's signature", altered(noSignatures), func(s *subject) bool {
			forged := *a
			forged.value = "forged"
			s.take(f.prePrepare(0, 1, &forged))
			return !s.voted(prepare, &forged)
		}},
		{"a signature is bound to its group", altered(noSignatures), func(s *subject) bool {
			m := newForge(5).prePrepare(0, 1, a) // the same keys
			s.take(m)
			return !s.voted(prepare, a)
		}},
		{"sequence numbers stay between the watermarks", altered(wideWindow), func(s *subject) bool {
			s.take(f.prePrepare(0, 0, b), f.prePrepare(0, 5, b), f.prePrepare(0, math.MaxUint64, b), f.prePrepare(0, 4, a))
			return !s.voted(prepare, b) && s.voted(prepare, a)
		}},
		{"a NEW-VIEW needs a quorum", patched("NEW-VIEW without a quorum"), func(s *subject) bool {
			s.take(f.newView(1, f.viewChange(0, 1), f.viewChange(1, 1)))
			return s.view == 0
		}},
		{"a new primary must follow the plan", patched("plan ignored"), func(s *subject) bool {
			s.take(f.newView(1, f.viewChange(0, 1), f.viewChange(1, 1), f.viewChange(2, 1, f.prepared(0, 2, a))))
			s.take(f.prePrepare(1, 1, b), f.prePrepare(1, 2, b), f.prePrepare(1, 2, a))
			return !s.voted(prepare, b) && s.voted(prepare, a)
		}},
		{"the certificate of the highest view wins", patched("oldest certificate wins"), func(s *subject) bool {
			s.take(f.newView(2, f.viewChange(0, 2, f.prepared(0, 1, b)), f.viewChange(1, 2, f.prepared(1, 1, a)), f.viewChange(2, 2, f.prepared(0, 1, b))))
			s.take(f.prePrepare(2, 1, b), f.prePrepare(2, 1, a))
			return !s.voted(prepare, b) && s.voted(prepare, a)
		}},
		{"one replica cannot force a view change", altered(func(r *Replica) { r.f = 0 }), func(s *subject) bool {
			s.take(f.viewChange(0, 5), f.viewChange(0, 9))
			early := s.view
			s.take(f.viewChange(1, 2))
			return early == 0 && s.view == 2 && s.last(viewChange).view == 2
		}},
		{"transferred state must match the checkpoint", patched("unchecked state"), func(s *subject) bool {
			stable := f.certificate(header{kind: checkpoint, seq: 2, number: 1, digest: extend("", a)})
			chunk := func(r *message) *message {
				return f[0].sign(message{header: header{kind: state}, parts: []*message{r}})
			}
			s.take(f[0].sign(*certified(stable)), chunk(b), chunk(a))
			return slices.Equal(s.decided, []string{"a"}) && s.executed == 2
		}},
	} {
		t.Run(c.rule+"/product", func(t *testing.T) {
			if !c.holds(newSubject(nil)) {
				t.Error("the rule is violated")
			}
		})
		t.Run(c.rule+"/mutant", func(t *testing.T) {
			c.mutant(t, func(s *subject) {
				if c.holds(s) {
					t.Error("the mutant is not caught")
				}
			})
		})
	}
}

// TestPersistence: each promise survives a restart, also from a compacted log. A mutant that loses
// the last record breaks it.
func TestPersistence(t *testing.T) {
	f := newForge(4)
	a, b := f.request(1, "a"), f.request(1, "b")
	for _, c := range []struct {
		promise string
		before  []*message
		holds   func(s *subject) bool
	}{
		{"one PREPARE per view and sequence number", []*message{f.prePrepare(0, 1, a)}, func(s *subject) bool {
			s.take(f.prePrepare(0, 1, b))
			return !s.voted(prepare, b)
		}},
		{"a prepared certificate", []*message{f.prePrepare(0, 1, a), f.vote(prepare, 1, 0, 1, a)}, func(s *subject) bool {
			s.take(f.viewChange(0, 1), f.viewChange(1, 1))
			return s.last(viewChange).attached(a.hash()) != nil
		}},
		{"no vote in a view that it has left", []*message{f.viewChange(0, 1), f.viewChange(1, 1)}, func(s *subject) bool {
			s.take(f.prePrepare(0, 1, a))
			return !s.voted(prepare, a)
		}},
		{"a decision", []*message{f.committed(1, a)}, func(s *subject) bool { return slices.Equal(s.decided, []string{"a"}) }},
	} {
		for _, how := range []string{"log", "compacted", "mutant"} {
			s := newSubject(nil)
			s.take(c.before...)
			s.log = map[string][][]byte{"log": s.log, "compacted": s.Compact(), "mutant": s.log[:len(s.log)-1]}[how]
			if s.restart(); c.holds(s) == (how == "mutant") {
				t.Errorf("%s: wrong result from the %s", c.promise, how)
			}
		}
	}
}

func TestInvalidNewViews(t *testing.T) {
	f := newForge(4)
	a := f.request(1, "a")
	with := func(third *message) *message { return f.newView(1, f.viewChange(0, 1), f.viewChange(1, 1), third) }
	altered := func(change func(*certificate)) *message {
		c := f.prepared(0, 1, a)
		change(&c)
		return with(f.viewChange(2, 1, c))
	}
	stripped := f.viewChange(2, 1, f.prepared(0, 1, a))
	stripped.certificates = stripped.certificates[:1]
	unproven := certificate{header: header{kind: checkpoint, seq: 2}}
	for name, m := range map[string]*message{
		"":                          with(f.viewChange(2, 1, f.prepared(0, 1, a))),
		"not from the primary":      f[2].sign(*with(f.viewChange(2, 1))),
		"one replica twice":         with(f.viewChange(1, 1)),
		"a client's VIEW-CHANGE":    with(f.viewChange(4, 1)),
		"another view":              with(f.viewChange(2, 2)),
		"a certificate removed":     with(stripped),
		"no checkpoint":             with(f[2].sign(message{header: header{kind: viewChange, view: 1}})),
		"an unproven checkpoint":    with(f[2].sign(message{header: header{kind: viewChange, view: 1}, certificates: []certificate{unproven}})),
		"prepared in the new view":  with(f.viewChange(2, 1, f.prepared(1, 1, a))),
		"prepared above the window": with(f.viewChange(2, 1, f.prepared(0, 5, a))),
		"prepared twice":            with(f.viewChange(2, 1, f.prepared(0, 1, a), f.prepared(0, 1, a))),
		"too few votes":             altered(func(c *certificate) { c.votes = c.votes[:2] }),
		"one vote twice":            altered(func(c *certificate) { c.votes[2] = c.votes[1] }),
		"a client's vote":           altered(func(c *certificate) { c.votes[2] = vote{4, f.vote(prepare, 4, 0, 1, a).signature} }),
		"votes for another request": altered(func(c *certificate) { c.digest = f.request(1, "b").hash() }),
	} {
		s := newSubject(nil)
		if s.take(m); (s.view == 1) != (name == "") {
			t.Errorf("%q: the replica is in view %d", name, s.view)
		}
	}
}

// TestNewPrimary: it proposes prepared requests again, fills gaps, and continues after them.
func TestNewPrimary(t *testing.T) {
	s := newSubject(nil)
	f, a := s.forge, s.request(1, "a")
	withRequest := f.viewChange(0, 3, f.prepared(0, 2, a))
	s.take(withRequest, f.viewChange(1, 3))
	if s.view != 0 {
		t.Error("a VIEW-CHANGE without its request counts")
	}
	withRequest.requests = []*message{a}
	s.take(withRequest)
	var digests []string
	for _, slot := range s.slots[:2] {
		digests = append(digests, slot.proposal.digest)
	}
	if !slices.Equal(digests, []string{nullDigest, a.hash()}) || !f[0].valid(s.last(newView)) || !f[0].valid(s.last(prePrepare)) {
		t.Errorf("%+v", s.State())
	}
}

func TestExecutedOnce(t *testing.T) {
	s := newSubject(nil)
	a, b := s.request(1, "a"), s.request(2, "b")
	s.take(s.committed(1, a), s.committed(2, a), s.committed(4, a), s.committed(3, b))
	s.sent = nil
	if s.take(a, b); !slices.Equal(s.decided, []string{"a", "b"}) || s.executed != 4 || len(s.sent) != 1 || s.last(reply).number != 2 {
		t.Errorf("decided %q, sent %d messages", s.decided, len(s.sent))
	}
}

func TestTimeouts(t *testing.T) {
	s := newSubject(nil)
	other := func(n uint64) *message { return s.forge[1].sign(message{header: header{kind: request, number: n}}) }
	s.take(s.request(1, "a"), other(1))
	if s.timers[viewTimer] != testTimeout {
		t.Fatal(s.timers)
	}
	clear(s.timers)
	if s.take(s.committed(1, other(1))); len(s.timers) > 0 {
		t.Error("serving another member restarts the timer")
	}
	for view := uint64(1); view <= 2; view++ {
		if s.step(machine.Event{Timer: viewTimer}); s.timers[viewTimer] >= 0 {
			t.Error("the timer runs before a quorum has asked for the view")
		}
		if s.take(s.viewChange(0, view), s.viewChange(1, view)); s.view != view || s.timers[viewTimer] != testTimeout<<view {
			t.Errorf("view %d: %v", s.view, s.timers)
		}
	}
}

func TestClientNeedsEqualReplies(t *testing.T) {
	f := newForge(4)
	for needed := 1; needed <= 2; needed++ { // 1 is the mutant
		c := must(NewClient(testConfig(4, 4)))
		c.f = needed - 1
		c.Step(machine.Event{Cmd: Propose{"a"}})
		var notices []any
		for _, r := range []struct {
			from     int
			decision uint64
			value    string
		}{{0, 9, "a"}, {0, 9, "a"}, {4, 9, "a"}, {3, 9, "b"}, {1, 1, "a"}, {2, 1, "a"}} {
			m := f[r.from].sign(message{header: header{kind: reply, number: r.decision, digest: f.request(1, r.value).hash()}})
			notices = append(notices, c.Step(received(m)).Notify...)
		}
		if right := slices.Equal(notices, []any{Accepted{1, "a"}}); right != (needed == 2) {
			t.Errorf("%d replies: %v", needed, notices)
		}
	}
}

// TestLongTransfer: the history takes several chunks, and the checkpoint advances meanwhile.
func TestLongTransfer(t *testing.T) {
	source, s := newSubject(nil), newSubject(nil)
	f := s.forge
	grow := func(count int, padding int) {
		for range count {
			n := source.executed + 1
			source.take(f.committed(n, f.request(n, itoa(n)+strings.Repeat("x", padding))))
			if n%2 == 0 {
				source.take(f[0].sign(*certified(f.certificate(source.last(checkpoint).header))))
			}
		}
		s.take(f[0].sign(*certified(source.stable)))
	}
	grow(30, MaxValue-2)
	chunks := 0
	for ; s.transfer.target != 0 && chunks < 10; chunks++ {
		source.take(f[0].sign(*s.last(fetch)))
		if s.take(f[0].sign(*source.last(state))); chunks == 1 {
			grow(2, 0)
		}
	}
	s.log = s.Compact()
	if s.restart(); chunks != 5 || s.executed != 32 || !slices.Equal(s.decided, source.decided) {
		t.Errorf("%d chunks, %+v", chunks, s.State())
	}
}

// TestBoundedMemory: a flood of correctly signed messages from one replica leaves few behind.
func TestBoundedMemory(t *testing.T) {
	s := newSubject(noSignatures)
	g := *s.forge[0]
	g.signature = func(*message) string { return "" }
	f := forge{&g, &g, &g, &g, &g}
	for i := uint64(1); i <= 2000; i++ {
		r := f.request(i, strconv.Itoa(int(i)))
		s.take(r, f.prePrepare(0, i%50, r), f.viewChange(0, i))
		for _, k := range []kind{prepare, commit, checkpoint, state} {
			s.take(f.vote(k, 0, i, i%7, r), f.vote(k, 0, i, i, r))
		}
	}
	votes := 0
	for _, slot := range s.slots {
		votes += len(slot.votes)
	}
	if len(s.slots) != 4 || votes > 4*4 || len(s.pending) != 1 || len(s.transfer.chunks) > 0 || len(s.log) > 1+4 || s.view != 0 {
		t.Errorf("%d slots, %d votes, %d requests, %d records", len(s.slots), votes, len(s.pending), len(s.log))
	}
}

// TestReplayedStatus: only its signer can make a replica answer a STATUS.
func TestReplayedStatus(t *testing.T) {
	s := newSubject(nil)
	s.take(s.committed(1, s.request(1, "a")))
	e := received(s.forge[1].sign(message{header: header{kind: status}}))
	for _, from := range []machine.NodeID{"2", "1"} {
		e.Msg.From = from
		if s.step(e); (s.last(proof) != nil) != (from == "1") {
			t.Errorf("delivered by %s: %v", from, s.last(proof))
		}
	}
}

// TestLostLog: a replica that starts over reuses a request number, and its value is still decided.
func TestLostLog(t *testing.T) {
	s := newSubject(nil)
	s.step(machine.Event{Cmd: Propose{"new"}})
	s.take(s.committed(1, s.sign(message{header: header{kind: request, number: 1}, value: "old"})))
	if m := s.last(request); m.number != 2 || m.value != "new" {
		t.Errorf("%+v", m)
	}
}

func TestQuorums(t *testing.T) {
	for n := 4; n <= 40; n++ {
		g := must(newGroup(testConfig(n, 0)))
		if shared := 2*g.quorum - n; shared <= g.f || shared > g.f+2 || g.quorum > n-g.f || n <= 3*g.f || n > 3*g.f+3 {
			t.Errorf("n = %d: f = %d, quorum %d", n, g.f, g.quorum)
		}
	}
}

// TestMessagesFitInFrames builds the largest messages of 13 replicas at the default interval.
func TestMessagesFitInFrames(t *testing.T) {
	const big = math.MaxUint64
	g := must(newGroup(testConfig(13, 0)))
	signature := strings.Repeat("s", 64)
	h := header{view: big, seq: big, number: big, digest: hash(nil)}
	c := certificate{h, slices.Repeat([]vote{{0, signature}}, g.quorum)}
	r := &message{header: header{number: big}, value: strings.Repeat("v", MaxValue), signature: signature}
	part := message{header: h, certificates: slices.Repeat([]certificate{c}, 1+2*defaultInterval), signature: signature}
	whole := part
	whole.requests = slices.Repeat([]*message{r}, 2*defaultInterval)
	source := &Replica{history: []decision{{request: &message{header: r.header, value: r.value}}}}
	for range maxList {
		source.history = append(source.history, decision{request: &message{header: r.header, value: r.value[:maxChunk/maxList]}})
	}
	for _, m := range []*message{&whole, {header: h, parts: slices.Repeat([]*message{&part}, g.quorum)}, source.chunk(0, maxList)} {
		if size := len(m.encode()) + len(signature); size > node.MaxBody {
			t.Errorf("a message has %d bytes", size)
		}
	}
}

func TestBadInput(t *testing.T) {
	for want, change := range map[string]func(*Config){
		"at least 4":      func(c *Config) { c.Replicas = c.Replicas[:3] },
		"not a member":    func(c *Config) { c.ID = "x" },
		"not a replica":   func(c *Config) { *c = testConfig(4, 4) },
		"does not belong": func(c *Config) { c.Key = nil },
		"same ID or key":  func(c *Config) { c.Replicas[1].Key = c.Replicas[2].Key },
		"public key":      func(c *Config) { c.Replicas[1].Key = nil },
		"timeout":         func(c *Config) { c.Timeout = -1 },
		"interval":        func(c *Config) { c.Interval = -1 },
	} {
		c := testConfig(4, 0)
		change(&c)
		if _, err := NewReplica(c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
	for _, m := range []machine.Machine{must(NewReplica(testConfig(4, 0))), must(NewClient(testConfig(4, 4)))} {
		tooLong := m.Step(machine.Event{Cmd: Propose{strings.Repeat("x", MaxValue+1)}})
		foreign := m.Step(machine.Event{Recovered: newSubject(nil).log})
		later := m.Step(machine.Event{Cmd: Propose{"a"}})
		want := []machine.Effects{{Notify: []any{ErrTooLong}}, {Notify: []any{ErrForeignLog}}, {}}
		if got := []machine.Effects{tooLong, foreign, later}; !reflect.DeepEqual(got, want) {
			t.Errorf("%T: %+v", m, got)
		}
	}
}
