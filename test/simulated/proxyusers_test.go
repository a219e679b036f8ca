//go:build integration

package simulated

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/testutil/linear"
)

// The groups of keys below firstSharedGroup have one user each. The first key is its counter.
const firstSharedGroup = 100

// A proxyUser is a stock client of a proxy. It never repeats a request.
type proxyUser struct {
	*proxyRun
	name    string
	number  int
	rng     *rand.Rand
	sidecar *sidecar
	codec   codec
	dialect linear.Dialect // of its text requests
	keeps   bool           // it keeps its connection between requests
	timeout time.Duration  // after which it closes its connection

	conn   textConn
	bounds counterBounds
}

// counterBounds are the values that a counter with one writer can have.
type counterBounds struct {
	least, most uint64
	unawaited   uint64 // increments whose client has left, and that may happen at any time
}

func (b *counterBounds) observe(text string) (err error) {
	value, _ := strconv.ParseUint(strings.TrimSpace(text), 10, 64)
	if value > b.most {
		err = fmt.Errorf("an increment has happened twice, or late: %d exceeds %d", value, b.most)
	} else if value < b.least {
		err = fmt.Errorf("an increment is lost: %d is below %d", value, b.least)
	}
	b.least, b.most = value, min(b.most, value+b.unawaited)
	return err
}

// longTimeout outlasts every wait of a proxy.
const longTimeout = time.Minute

func (r *proxyRun) newUser(number int) *proxyUser {
	u := &proxyUser{proxyRun: r, name: fmt.Sprint("user", number), number: number, rng: fork(r.rng)}
	u.sidecar, u.keeps = r.sidecars[number%2], u.rng.IntN(3) > 0
	u.codec, u.timeout = textCodec{}, longTimeout
	switch number % 3 {
	case 1:
		u.dialect = linear.Meta
	case 2:
		u.codec = binaryCodec{}
	}
	if number >= patientUsers {
		u.timeout = pick(u.rng, 100*time.Millisecond, time.Second)
	}
	return u
}

func (u *proxyUser) counter() linear.Op {
	return linear.Op{Verb: linear.Get, Group: u.number, Dialect: u.dialect}
}

func (u *proxyUser) run(ctx context.Context) {
	defer u.close()
	for ctx.Err() == nil {
		if u.rng.IntN(5) == 0 {
			u.count()
		} else {
			u.useSharedKeys()
		}
		if !u.busy() {
			chans.Sleep(ctx, upTo(u.rng, thinkTime))
		}
	}
}

func (u *proxyUser) close() {
	if u.conn.Conn != nil {
		u.conn.Close()
		u.conn = textConn{}
	}
}

// execute sends a pipeline.
func (u *proxyUser) execute(ops ...linear.Op) (requests []request) {
	if u.conn.Conn == nil {
		u.conn = u.connect(u.sidecar)
	}
	call := u.now()
	u.conn.SetDeadline(time.Now().Add(u.timeout))
	u.conn.Write(u.codec.encode(ops))
	var broken error
	for i, op := range ops {
		r, err := request{op: op, call: call}, broken
		if err == nil {
			r.got, err = u.codec.read(u.conn.replies, ops, i)
		}
		r.back, r.outcome = u.now(), u.judge(u.name, op.String(), err, u.timeout < longTimeout)
		if r.outcome != answered && r.outcome != refused {
			broken = err
		}
		requests = append(requests, r)
	}
	if broken != nil || !u.keeps {
		u.close()
	}
	return requests
}

// count increments the user's counter, or only reads it. The counter always exists.
func (u *proxyUser) count() {
	ops := []linear.Op{u.counter()}
	if u.rng.IntN(3) > 0 {
		increment := linear.Op{Verb: linear.Count, Group: u.number, Dialect: u.dialect, Delta: 1}
		increment.NoReply = u.dialect == linear.Classic && u.rng.IntN(2) == 0
		ops = []linear.Op{increment, u.counter()}
	}
	for _, r := range u.execute(ops...) {
		u.checkCounter(r)
	}
}

func (u *proxyUser) checkCounter(r request) {
	if r.op.Verb == linear.Count && r.outcome != refused {
		u.bounds.most++
	}
	if r.op.Verb == linear.Count && r.outcome == unknown {
		u.bounds.unawaited++
	}
	if r.outcome != answered {
		return
	}
	if r.op.Verb == linear.Count {
		u.bounds.least++
	}
	if r.got.Status != linear.Done {
		u.t.Errorf("%v: %s: an outage reads as a miss", u.now(), u.name)
	}
	if r.got.Value == nil {
		return
	}
	if err := u.bounds.observe(*r.got.Value); err != nil {
		u.t.Errorf("%v: %s: %v", u.now(), u.name, err)
	}
}

func (u *proxyUser) useSharedKeys() {
	n := pick(u.rng, 1, 1, 2, 4)
	g := u.history.open(n)
	var ops []linear.Op
	for range n {
		ops = append(ops, u.compose(g))
	}
	requests := u.execute(ops...)
	u.history.record(g, n, requests)
	if requests[n-1].outcome == abandoned {
		// A late write would contradict these reads, which another proxy does not make wait.
		u.sidecar = u.sidecars[u.rng.IntN(len(u.sidecars))]
		u.readGroup(g)
	}
}

func (u *proxyUser) readGroup(g *keyGroup) {
	var ops []linear.Op
	for key := range groupKeys {
		ops = append(ops, linear.Op{Verb: linear.Get, Group: g.number, Key: key, Dialect: u.dialect, ShowToken: true})
	}
	u.history.record(g, 0, u.execute(ops...))
}

func (u *proxyUser) compose(g *keyGroup) linear.Op {
	op := linear.Op{Verb: linear.Store, Group: g.number, Key: u.rng.IntN(groupKeys), Dialect: u.dialect}
	value := fmt.Sprint(100_000_000_000 + 10_000*u.numbers.Add(1)) // nobody else writes it, or reaches it by counting
	_, inBinary := u.codec.(binaryCodec)
	canBeQuiet := u.dialect == linear.Classic
	switch n := u.rng.IntN(100); {
	case n < 35:
		op.Verb, op.ShowToken, canBeQuiet = linear.Get, true, inBinary
	case n < 52:
		op.Verb, op.Delta = linear.Count, 1+u.rng.Uint64N(9)
	case n < 75:
		op.Value, canBeQuiet = value, true
	case n < 82:
		op.Value, op.Mode = value, linear.ModeAdd
	case n < 93:
		op.Value, op.Token = value, u.history.token(g, op.Key)
	default:
		op.Verb = linear.Remove
	}
	op.NoReply = canBeQuiet && u.rng.IntN(3) == 0
	return op
}
