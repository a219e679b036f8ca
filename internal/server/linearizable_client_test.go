package server_test

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"weensydb/internal/testutil/linear"
)

// A sighting is what a client last saw of a key, for requests that compare.
type sighting struct {
	value string
	token uint64
}

// A historian is one client of a history. Over its life it uses several
// connections, each to one of the listeners.
type historian struct {
	history *linear.History
	at      addresses
	kinds   []groupKind
	author  int // of its values

	rng      *rand.Rand
	id       int
	conn     *conn // nil: none
	steady   bool  // as shape.steady
	onWeensy bool
	written  int // values made up so far
	seen     map[string]sighting
}

func (c *historian) chance(percent int) bool { return c.rng.IntN(100) < percent }

func (c *historian) run(steps int) error {
	defer c.hangUp()
	for range steps {
		if c.conn == nil || !c.steady && c.chance(3) {
			if err := c.reconnect(); err != nil {
				return err
			}
		}
		var err error
		if !c.steady && c.chance(2) {
			c.vanish(c.compose())
		} else {
			err = c.perform(c.compose())
		}
		if err != nil {
			return fmt.Errorf("client %d: %w", c.id, err)
		}
	}
	return nil
}

func (c *historian) hangUp() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

func (c *historian) reconnect() (err error) {
	c.hangUp()
	addr := c.at.memcache
	if c.onWeensy = c.chance(40); c.onWeensy {
		addr = c.at.weensy
	}
	c.conn, err = connect(addr)
	return err
}

// perform sends the request and reads its reply. One that has none is over when
// the reply to a later mn has come.
func (c *historian) perform(op linear.Op) (err error) {
	request := op.Encode()
	if op.NoReply {
		request += "mn\r\n"
	}
	call, got := c.history.Now(), linear.Answer{Unknown: op.NoReply}
	if _, err := c.conn.Write([]byte(request)); err != nil {
		return err
	}
	if !op.NoReply {
		got, err = op.ReadAnswer(c.conn.in)
	} else if line, err := readLine(c.conn.in); err != nil || line != "MN" {
		return fmt.Errorf("%q (%v) for MN", line, err)
	}
	if err != nil {
		return err
	}
	c.history.Add(c.id, op, call, got)
	for part, got := range op.Replies(got) {
		c.notice(part, got)
	}
	return nil
}

// vanish loses the connection while op is under way: the client goes on
// without knowing what became of it. If not all of it was sent, nothing did:
// then the history has no such request, and any effect of it is a violation.
func (c *historian) vanish(op linear.Op) {
	request := op.Encode()
	cut := c.chance(50)
	if cut {
		request = request[:1+c.rng.IntN(len(request)-1)]
	} else if slices.ContainsFunc(op.Requests(), func(part linear.Op) bool { return part.Token != 0 }) {
		return // the model must know whether a comparison succeeded
	}
	call := c.history.Now()
	_, _ = c.conn.Write([]byte(request)) // whether it arrives is left open either way
	c.hangUp()
	if !cut {
		c.history.AddLost(c.id, op, call)
		c.id = c.history.NewClient()
	}
}

// notice remembers what an answer shows, for later comparisons.
func (c *historian) notice(op linear.Op, got linear.Answer) {
	if got.Status != linear.Done || got.Unknown {
		return
	}
	s := c.seen[op.KeyName()]
	switch {
	case got.Value != nil && op.Verb == linear.Get:
		s.value = *got.Value
	case op.Verb == linear.Store && op.Mode == linear.ModeSet, op.Verb == linear.SwapValue:
		s.value = op.Value
	}
	if got.Token != 0 {
		s.token = got.Token
	}
	c.seen[op.KeyName()] = s
}

// compose makes up a request that the connection's listener takes, or a transaction.
func (c *historian) compose() linear.Op {
	group := c.rng.IntN(len(c.kinds))
	kind := c.kinds[group]
	if kind.joined && c.chance(25) {
		return linear.ComposeTransaction(c.rng, func() linear.Op { return c.composeSingle(group) })
	}
	op := c.composeSingle(group)
	if kind.flush && !c.onWeensy && c.chance(4) {
		op = linear.Op{Verb: linear.Flush, Dialect: linear.Classic, Group: group}
	}
	if op.Dialect == linear.Classic && op.Token == 0 && op.Verb != linear.Get {
		op.NoReply = c.chance(5)
	}
	return op
}

// composeSingle makes up a request on one key, or an exch.
func (c *historian) composeSingle(group int) linear.Op {
	op := linear.Op{Group: group}
	kind := c.kinds[group]
	op.Key, op.Other = c.rng.IntN(kind.keys), c.rng.IntN(kind.keys)
	switch {
	case kind.joined && c.chance(20):
		op.Verb, op.Dialect = linear.Exch, linear.Classic
		if c.onWeensy {
			op.Dialect = linear.Weensy
		}
	case c.onWeensy:
		c.composeWeensy(&op)
	case c.chance(50):
		c.composeClassic(&op)
	default:
		c.composeMeta(&op)
	}
	return op
}

// newValue makes up a value that nobody else writes. Numbers leave room
// between them for counting.
func (c *historian) newValue(kind groupKind) string {
	c.written++
	if kind.counters {
		return fmt.Sprint(1_000_000*(c.author+1) + 1000*c.written)
	}
	return fmt.Sprintf("v%d.%d", c.author, c.written)
}

func (c *historian) composeWeensy(op *linear.Op) {
	op.Dialect = linear.Weensy
	op.Value = c.newValue(c.kinds[op.Group])
	switch n := c.rng.IntN(100); {
	case n < 35:
		op.Verb = linear.Get
	case n < 60:
		op.Verb, op.Mode = linear.Store, linear.ModeSet
	case n < 75:
		op.Verb = linear.Remove
	default:
		op.Verb = linear.SwapValue
		op.Old = c.seen[op.KeyName()].value
	}
}

// ttl is a time to live: mostly for ever, sometimes over at once.
func (c *historian) ttl() int64 {
	switch {
	case c.chance(60):
		return 0
	case c.chance(10):
		return -1
	}
	return 100 + c.rng.Int64N(100_000)
}

func (c *historian) composeClassic(op *linear.Op) {
	kind := c.kinds[op.Group]
	op.Dialect = linear.Classic
	op.Value, op.Flags, op.TTL = c.newValue(kind), c.rng.Uint32(), c.ttl()
	switch n := c.rng.IntN(100); {
	case n < 30:
		op.Verb, op.ShowToken, op.Touch = linear.Get, c.chance(70), c.chance(20)
	case n < 45:
		op.Verb, op.Mode, op.Token = linear.Store, linear.ModeSet, c.seen[op.KeyName()].token
	case n < 65:
		op.Verb, op.Mode = linear.Store, c.storeMode(kind)
	case n < 72:
		op.Verb = linear.Remove
	case n < 80:
		op.Verb = linear.Touch
	default:
		op.Verb, op.Delta, op.Down = linear.Count, 1+c.rng.Uint64N(9), c.chance(30)
	}
}

// storeMode is one of the five, as ms has them. Text is not attached to
// counters: digits that follow digits would no longer be unique.
func (c *historian) storeMode(kind groupKind) linear.Mode {
	if kind.counters {
		return linear.Mode(c.rng.IntN(int(linear.ModeAppend)))
	}
	return linear.Mode(c.rng.IntN(int(linear.ModePrepend) + 1))
}

func (c *historian) composeMeta(op *linear.Op) {
	kind := c.kinds[op.Group]
	op.Dialect = linear.Meta
	op.Value, op.Flags, op.TTL = c.newValue(kind), c.rng.Uint32(), max(c.ttl(), 0)
	if c.chance(40) {
		op.Token = c.seen[op.KeyName()].token
	}
	if c.chance(20) {
		op.NewToken = linear.ClientTokens + uint64(c.author)<<32 + uint64(c.written)
	}
	switch n := c.rng.IntN(100); {
	case n < 35:
		op.Verb, op.Token = linear.Get, 0
		c.composeMetaGet(op, kind)
	case n < 60:
		op.Verb, op.Mode = linear.Store, c.storeMode(kind)
		op.Stale = kind.marks && c.chance(30)
		if (op.Mode == linear.ModeAppend || op.Mode == linear.ModePrepend) && c.chance(30) {
			op.Create = 1000
		}
	case n < 80:
		op.Verb = linear.Remove
		op.Drop = !kind.counters && c.chance(20)
		op.Stale = kind.marks && c.chance(50)
		op.Touch = op.Stale && c.chance(50)
	default:
		op.Verb, op.Delta, op.Down = linear.Count, 1+c.rng.Uint64N(9), c.chance(30)
		if kind.counters && c.chance(40) {
			op.Create, op.Initial = 500, 1_000_000_000*uint64(c.author+1)+1000*uint64(c.written)
		}
	}
}

// composeMetaGet adds at most one of the flags that change the item: how they
// combine is left to the conversations.
func (c *historian) composeMetaGet(op *linear.Op, kind groupKind) {
	switch n := c.rng.IntN(100); {
	case n < 20:
		op.Touch = true
	case kind.marks && n < 40:
		op.Create = 700
	case kind.marks && n < 60:
		op.Recache = 50_000
	}
	if op.Create == 0 {
		op.NewToken = 0
	}
}
