package byzantine

import (
	"crypto/ed25519"
	"crypto/sha256"
	"slices"
	"strconv"
	"sync"
	"time"

	"weensydb/machine"
)

const testTimeout = 40 * time.Millisecond

// cache holds keys, signatures and verdicts, which are slow to compute.
var cache sync.Map

func cached[T any](key string, compute func() T) T {
	v, ok := cache.Load(key)
	if !ok {
		v = compute()
		cache.Store(key, v)
	}
	return v.(T)
}

// testConfig returns the configuration of member i among the replicas "0" to n-1 and the client "n".
func testConfig(n, i int) Config {
	c := Config{
		Timeout: testTimeout, Interval: 2,
		Sign: func(key ed25519.PrivateKey, m []byte) []byte {
			return cached("s"+string(key)+string(m), func() []byte { return ed25519.Sign(key, m) })
		},
		Verify: func(key ed25519.PublicKey, m, signature []byte) bool {
			return len(signature) == ed25519.SignatureSize &&
				cached("v"+string(key)+string(signature)+string(m), func() bool { return ed25519.Verify(key, m, signature) })
		},
	}
	for j := range n + 1 {
		id := strconv.Itoa(j)
		key := cached("k"+id, func() ed25519.PrivateKey { seed := sha256.Sum256([]byte(id)); return ed25519.NewKeyFromSeed(seed[:]) })
		c.Replicas = append(c.Replicas, Member{machine.NodeID(id), key.Public().(ed25519.PublicKey)})
		if j == i {
			c.ID, c.Key = machine.NodeID(id), key
		}
	}
	c.Replicas, c.Clients = c.Replicas[:n], c.Replicas[n:]
	return c
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// A forge holds the keys of all members, to make any message.
type forge []*group

func newForge(n int) (f forge) {
	for i := range n + 1 {
		f = append(f, must(newGroup(testConfig(n, i))))
	}
	return f
}

// request returns a request of the client.
func (f forge) request(number uint64, value string) *message {
	return f[len(f)-1].sign(message{header: header{kind: request, number: number}, value: value})
}

func (f forge) vote(k kind, from int, view, seq uint64, r *message) *message {
	return f[from].sign(message{header: header{kind: k, view: view, seq: seq, digest: r.hash()}})
}

func (f forge) prePrepare(view, seq uint64, r *message) *message {
	m := f.vote(prePrepare, f[0].primary(view), view, seq, r)
	m.requests = []*message{r}
	return m
}

// certificate has the votes of the first replicas.
func (f forge) certificate(h header) certificate {
	c := certificate{header: h}
	for from, g := range f[:f[0].quorum] {
		m := message{header: h}
		if h.kind == prepare && from == g.primary(h.view) {
			m.kind = prePrepare
		}
		c.votes = append(c.votes, vote{from, g.sign(m).signature})
	}
	return c
}

func (f forge) prepared(view, seq uint64, r *message) certificate {
	return f.certificate(header{kind: prepare, view: view, seq: seq, digest: r.hash()})
}

func (f forge) committed(seq uint64, r *message) *message {
	m := certified(f.certificate(header{kind: commit, seq: seq, digest: r.hash()}))
	m.requests = []*message{r}
	return f[0].sign(*m)
}

// viewChange has the initial checkpoint, and no requests attached.
func (f forge) viewChange(from int, view uint64, prepared ...certificate) *message {
	certificates := append([]certificate{{header: header{kind: checkpoint}}}, prepared...)
	return f[from].sign(message{header: header{kind: viewChange, view: view}, certificates: certificates})
}

func (f forge) newView(view uint64, parts ...*message) *message {
	return f[f[0].primary(view)].sign(message{header: header{kind: newView, view: view}, parts: parts})
}

// A subject is the last of four replicas, with its log and all that it has sent and decided.
type subject struct {
	forge
	*Replica
	mutate  func(*Replica)
	log     [][]byte
	sent    []*message
	decided []string
	timers  map[string]time.Duration
}

func newSubject(mutate func(*Replica)) *subject {
	s := &subject{forge: newForge(4), mutate: mutate, log: [][]byte{}}
	s.restart()
	return s
}

func (s *subject) restart() {
	s.Replica, s.decided, s.timers = must(NewReplica(testConfig(4, 3))), nil, map[string]time.Duration{}
	if s.mutate != nil {
		s.mutate(s.Replica)
	}
	s.step(machine.Event{Recovered: s.log})
}

func (s *subject) step(e machine.Event) {
	out := s.Step(e)
	s.log = append(s.log, out.Persist...)
	for _, m := range out.Send {
		s.sent = append(s.sent, decode(m.Body))
	}
	for _, t := range out.Timers {
		s.timers[t.Name] = t.After
	}
	for _, notice := range out.Notify {
		if d, ok := notice.(Decided); ok {
			s.decided = append(s.decided, d.Value)
		}
	}
}

// take delivers messages as if their signers had sent them.
func (s *subject) take(messages ...*message) {
	for _, m := range messages {
		s.step(received(m))
	}
}

func received(m *message) machine.Event {
	return machine.Event{Msg: &machine.Msg{From: machine.NodeID(strconv.Itoa(m.from)), Kind: m.kind.String(), Body: m.encode()}}
}

// voted reports whether the subject has sent a vote of this kind for a request.
func (s *subject) voted(k kind, r *message) bool {
	return slices.ContainsFunc(s.sent, func(m *message) bool { return m.kind == k && m.digest == r.hash() })
}

// last returns the latest message of a kind that the subject has sent, or nil.
func (s *subject) last(k kind) *message {
	for _, m := range slices.Backward(s.sent) {
		if m.kind == k {
			return m
		}
	}
	return nil
}
