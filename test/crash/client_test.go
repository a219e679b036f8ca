package crash_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"

	"weensydb/internal/testutil/linear"
)

// A groupKind says which requests a group of keys gets.
type groupKind struct {
	keys     int
	counters bool // decimal numbers, else text
}

// groups are the keys of the histories, with clientsPerGroup clients each.
var groups = []groupKind{{keys: 4}, {keys: 3}, {keys: 2, counters: true}}

const clientsPerGroup = 3

var loadClients = len(groups) * clientsPerGroup

// A sighting is what a client last saw of a key, for requests that compare.
type sighting struct {
	value string
	token uint64
}

// A client sends random requests on one group of keys, one at a time, each to
// one of the listeners. It lives as long as the server.
type client struct {
	load  *load
	id    int
	group int
	kind  groupKind
	line  *line
	rng   *rand.Rand
	flush bool // it sends flush_all now and then
	lie   liar // nil: it tells the truth
	seen  [linear.GroupSize]sighting
}

// A load is all clients of one life of a server.
type load struct {
	history *linear.History
	stopped atomic.Bool   // clients end after the request under way
	replies atomic.Int64  // that have come
	enough  int64         // replies
	reached chan struct{} // closed when there are enough
	done    chan error    // a client has ended; nil: as it should
}

// A liar tells an untruth about one request: the history gets what it returns.
type liar func(c *client, op linear.Op) (got linear.Answer, lied bool, err error)

// startLoad starts the clients.
func startLoad(h *linear.History, at addresses, rng *rand.Rand, enough int64, lie liar) (*load, error) {
	l := &load{history: h, enough: enough, reached: make(chan struct{}), done: make(chan error, loadClients)}
	var clients []*client
	for range clientsPerGroup {
		for group, kind := range groups {
			line, err := at.dial()
			if err != nil {
				return nil, err
			}
			clients = append(clients, &client{
				load: l, id: h.NewClient(), group: group, kind: kind, line: line,
				lie: lie, flush: len(clients) == 0,
				rng: rand.New(rand.NewPCG(rng.Uint64(), rng.Uint64())),
			})
		}
	}
	for _, c := range clients {
		go func() { l.done <- c.run() }()
	}
	return l, nil
}

func (c *client) chance(percent int) bool { return c.rng.IntN(100) < percent }

// run ends when the load is stopped or the connection fails.
func (c *client) run() error {
	defer c.line.hangUp()
	for !c.load.stopped.Load() {
		if err := c.perform(c.compose()); err != nil {
			return fmt.Errorf("client %d: %w", c.id, err)
		}
	}
	return nil
}

// perform sends the request, reads its reply, and writes down both. Without a
// reply nobody knows what became of it.
func (c *client) perform(op linear.Op) error {
	h := c.load.history
	call := h.Now()
	got, lied, err := linear.Answer{}, false, error(nil)
	if c.lie != nil {
		got, lied, err = c.lie(c, op)
	}
	if !lied && err == nil {
		got, err = c.line.ask(op)
	}
	if errors.Is(err, linear.ErrUnexpected) {
		return err
	}
	if err != nil {
		h.AddLost(c.id, op, call)
		return err
	}
	h.Add(c.id, op, call, got)
	for part, got := range op.Replies(got) {
		c.notice(part, got)
	}
	if c.load.replies.Add(1) == c.load.enough {
		close(c.load.reached)
	}
	return nil
}

// notice remembers what an answer shows.
func (c *client) notice(op linear.Op, got linear.Answer) {
	if got.Status != linear.Done || op.Verb == linear.Flush {
		return
	}
	s := &c.seen[op.Key]
	switch {
	case got.Value != nil:
		s.value = *got.Value
	case op.Value != "":
		s.value = op.Value
	}
	if got.Token != 0 {
		s.token = got.Token
	}
}

// authored numbers the values, which are all different.
var authored atomic.Uint64

// newValue makes up a value that nobody else writes: mostly short, some of
// several sectors, a few of many. Numbers leave room between them for counting.
func (c *client) newValue() string {
	n := authored.Add(1)
	switch p := c.rng.IntN(100); {
	case c.kind.counters:
		return fmt.Sprint(100_000_000_000 + 10_000*n)
	case p < 80:
		return fmt.Sprintf("%d;", n)
	case p < 95:
		return fmt.Sprintf("%d*%d;", n, 100+c.rng.IntN(10_000))
	}
	return fmt.Sprintf("%d*%d;", n, 100+c.rng.IntN(200_000))
}

// compose makes up a request, or a transaction.
func (c *client) compose() linear.Op {
	switch n := c.rng.IntN(1000); {
	case n < 40 && c.flush:
		return linear.Op{Verb: linear.Flush}
	case n < 200:
		onWeensy := c.chance(40)
		return linear.ComposeTransaction(c.rng, func() linear.Op { return c.composeSingle(onWeensy) })
	}
	return c.composeSingle(c.chance(40))
}

// dialect chooses a dialect of one listener or the other.
func dialect(onWeensy, meta bool) linear.Dialect {
	switch {
	case onWeensy:
		return linear.Weensy
	case meta:
		return linear.Meta
	}
	return linear.Classic
}

// composeSingle makes up a request on one key, or an exch.
func (c *client) composeSingle(onWeensy bool) linear.Op {
	op := linear.Op{Dialect: dialect(onWeensy, false), Group: c.group, Key: c.rng.IntN(c.kind.keys)}
	switch {
	case c.chance(15):
		op.Verb, op.Other = linear.Exch, c.rng.IntN(c.kind.keys)
	case onWeensy:
		c.composeWeensy(&op)
	default:
		c.composeMemcache(&op)
	}
	return op
}

func (c *client) composeWeensy(op *linear.Op) {
	switch n := c.rng.IntN(100); {
	case n < 30:
		op.Verb = linear.Get
	case n < 65:
		op.Verb, op.Value = linear.Store, c.newValue()
	case n < 80:
		op.Verb = linear.Remove
	default:
		op.Verb, op.Value, op.Old = linear.SwapValue, c.newValue(), c.seen[op.Key].value
	}
}

func (c *client) composeMemcache(op *linear.Op) {
	op.Dialect = dialect(false, c.chance(50))
	ttl := c.rng.Int64N(3) * linear.LongTTL
	write := func() {
		op.Verb, op.Value, op.Flags, op.TTL = linear.Store, c.newValue(), c.rng.Uint32(), ttl
	}
	counting := c.kind.counters || c.chance(20)
	switch n := c.rng.IntN(100); {
	case n < 25:
		op.Verb, op.ShowToken = linear.Get, true
	case n < 40:
		write()
	case n < 50:
		write()
		op.Dialect, op.Mode = linear.Classic, linear.ModeAdd
	case n < 65 && c.seen[op.Key].token != 0:
		write()
		op.Token = c.seen[op.Key].token
	case n < 72:
		op.Verb, op.Dialect = linear.Remove, linear.Classic
	case n < 82:
		op.Verb, op.Dialect, op.TTL = linear.Touch, linear.Classic, ttl
		if c.chance(10) {
			op.TTL = -1
		}
	case counting:
		op.Verb, op.Delta, op.Down = linear.Count, 1+c.rng.Uint64N(9), c.chance(30)
	default:
		write()
	}
}
