package shardsim

import (
	"strconv"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/storage/store"
)

// With three shards, each has at least one account and one register.
var (
	accounts  = [...]string{"travel", "rent", "food"}
	registers = [...]string{"r4", "r0", "r3", "r2"}
)

const opening = 1000 // the first balance of each account

// A client is a connection, on a node of its own.
type client struct {
	*run
	number   int
	splitter shard.Splitter
	catalog  *shard.Catalog
	windows  int // that were answered
	values   int // that it has made
	finished bool

	succeeded  map[int]bool    // the windows in which a leader has executed a request successfully
	unanswered []store.Request // that will enter the history, and may have taken effect already

	repeat   *store.Request // a request with an ID, to be sent again
	position uint64         // of its first result, or 0
}

// An operation is a request and its result. Its status is backend.Skipped until then.
type operation struct {
	store.Request
	store.Outcome
	client, window int
	call, back     int64
}

func (r *run) startClients() {
	catalog := r.groups[0].catalog
	if catalog == nil || r.Lesson == Transaction && (len(catalog.Serving()) < r.Shards || r.groups[0].term.leader.Progress().Moving) {
		r.front().after(5*roundTime, r.startClients)
		return
	}
	clients := 1
	if r.Lesson == Stress {
		clients = 4
		r.watch(catalog, "")
		r.watch(catalog, registers[r.random.IntN(len(registers))])
	}
	for i := range clients {
		c := &client{run: r, number: i, catalog: catalog, succeeded: map[int]bool{}}
		c.splitter = shard.Splitter{
			Catalog: func() *shard.Catalog { return c.catalog }, Route: c.route, Isolated: func() bool { return false },
			ReachesAll: func() bool { return false },
			Now:        r.world.Now, After: r.front().after, Wait: wait,
		}
		r.clients = append(r.clients, c)
		c.next()
	}
	r.front().after(r.Calm-r.world.Now(), r.awaitEnd)
}

// pipeline executes requests as a session does, and passes their results to done.
func (c *client) pipeline(requests []store.Request, done func([]operation)) {
	ops := make([]operation, len(requests))
	c.instant++
	for i := range ops {
		ops[i] = operation{Request: requests[i], Outcome: store.Outcome{Status: backend.Skipped}, client: c.number, call: c.instant}
	}
	allowance := 1 << 10
	if c.chance(4) {
		allowance = 4
	}
	c.submit(ops, ops, allowance, done)
}

// submit sends some of ops as a window, and then each that is left over by itself.
func (c *client) submit(ops, some []operation, allowance int, done func([]operation)) {
	w, t := &backend.Window{Allowance: allowance}, new(backend.Ticket)
	for i := range some {
		w.Add(&some[i].Request)
		some[i].window = c.windows
	}
	t.SetWake(func() {
		c.windows++
		c.instant++
		res := new(store.Result)
		_, failure := w.Answer()
		for i := 0; i < len(some) && (i == 0 || w.Left() > 0 || failure != store.OK); i++ {
			if i == 0 {
				t.Collect(&some[i].Request, res)
			} else {
				w.Next(&some[i].Request, res)
			}
			some[i].Outcome, some[i].back = res.Outcome, c.instant
		}
		for i := range ops {
			if backend.Again(ops[i].Status) {
				c.counts["request skipped"]++
				c.submit(ops, ops[i:i+1], 1<<20, done)
				return
			}
		}
		done(ops)
	})
	c.splitter.Send(w, t, false)
}

func (c *client) do(req store.Request, done func(*operation)) {
	c.pipeline([]store.Request{req}, func(ops []operation) { done(&ops[0]) })
}

func transaction(steps ...store.Request) store.Request {
	return store.Request{Op: store.Transact, Tx: &store.Transaction{Requests: steps, Outcomes: make([]store.Outcome, len(steps))}}
}

// next begins the next request, after a pause.
func (c *client) next() {
	c.front().after(c.about(6*time.Millisecond)*c.slowdown(), func() {
		switch choice := c.random.IntN(100); {
		case c.calm():
			c.finished = true
		case c.workload != nil:
			c.workload(c)
		case !c.filled:
			c.openAccounts()
		case c.Lesson != Stress && c.windows%3 == 0, c.Lesson == Stress && choice < 12:
			c.audit()
		case c.Lesson != Stress || choice < 30:
			c.transfer()
		case choice < 36:
			c.sendWithID()
		case choice < 42:
			c.readOwnWrites()
		case choice == 42 && c.counts["flush"] < 2:
			c.counts["flush"]++
			c.record(store.Request{Op: store.Flush})
		default:
			c.useRegisters()
		}
	})
}

func (c *client) value() []byte {
	c.values++
	return strconv.AppendInt([]byte{'a' + byte(c.number)}, int64(c.values), 10)
}

func eachAccount(op store.Op, value []byte) store.Request {
	var steps []store.Request
	for _, key := range accounts {
		steps = append(steps, store.Request{Op: op, Key: []byte(key), Value: value})
	}
	return transaction(steps...)
}

func (c *client) openAccounts() {
	c.do(eachAccount(store.Add, []byte(strconv.Itoa(opening))), func(o *operation) {
		c.filled = o.Status == store.OK || o.Status == store.NotStored
		c.next()
	})
}

func (c *client) audit() {
	c.do(eachAccount(store.Get, nil), func(o *operation) {
		if o.Status == store.OK {
			c.checkTotal("a read", func(i int) string { return string(o.Tx.Outcomes[i].Value) })
			c.filled = o.Tx.Outcomes[0].Status == store.OK
		}
		c.next()
	})
}

func (c *client) transfer() {
	from, to := accounts[1], accounts[2]
	if c.Lesson == Stress {
		from, to = accounts[c.random.IntN(len(accounts))], accounts[c.random.IntN(len(accounts))]
	}
	req := transaction(store.Request{Op: store.Decr, Key: []byte(from), Delta: 1}, store.Request{Op: store.Incr, Key: []byte(to), Delta: 1})
	if c.chance(4) {
		req.Tx.Name = string(c.value())
	}
	c.note("transfers 1 from %s to %s", from, to)
	c.do(req, func(o *operation) {
		if o.Status == store.OK {
			c.note("the transfer is committed")
		} else {
			c.note("the transfer gets %s", backend.StatusOf(&req, o.Status).Reply)
		}
		switch {
		case req.Tx.Name == "":
			c.next()
		case c.chance(4):
			c.settle(store.Abort, req.Tx.Name)
		default:
			c.front().after(c.about(wait/20), func() { c.settle(store.Commit, req.Tx.Name) })
		}
	})
}

// settle repeats a commit or an abort until it has a result.
func (c *client) settle(op store.Op, name string) {
	c.do(store.Request{Op: op, Key: []byte(name)}, func(o *operation) {
		if o.Status >= backend.Unavailable {
			c.settle(op, name)
			return
		}
		c.counts["prepared transaction"]++
		c.next()
	})
}

// sendWithID sends the same request again and again.
func (c *client) sendWithID() {
	if c.repeat == nil {
		c.repeat = new(transaction(store.Request{Op: store.Set, Key: c.ownKey(1), Value: c.value()}))
		c.repeat.Tx.Receipt = &store.Receipt{ID: [16]byte{byte(c.number)}}
	}
	c.do(*c.repeat, func(o *operation) {
		if o.Status == store.OK && c.position == 0 {
			c.position = o.Tx.Number
		} else if o.Status == store.OK && c.position != o.Tx.Number {
			c.fail(AtMostOnce, "a request was committed at %d and at %d", c.position, o.Tx.Number)
		}
		c.next()
	})
}

// ownKey returns a key that no other client uses, in the slot of an account.
func (c *client) ownKey(account int) []byte {
	return []byte("{" + accounts[account] + "}" + strconv.Itoa(c.number))
}

// readOwnWrites alternates between two slots in one window.
func (c *client) readOwnWrites() {
	var requests []store.Request
	for i := range 4 {
		key := c.ownKey(i % 2 * 2)
		requests = append(requests, store.Request{Op: store.Set, Key: key, Value: c.value()}, store.Request{Op: store.Get, Key: key})
	}
	c.pipeline(requests, func(ops []operation) {
		for i := 0; i < len(ops); i += 2 {
			if set, get := &ops[i], &ops[i+1]; set.Status == store.OK && get.Status == store.OK && string(get.Outcome.Value) != string(set.Request.Value) {
				c.fail(InOrder, "a get after the set of %s returns %s", set.Request.Value, get.Outcome.Value)
			}
		}
		c.next()
	})
}

// useRegisters sends a pipeline, an exchange or a transaction, which writes each key at most once.
func (c *client) useRegisters() {
	verbs := [...]store.Op{store.Get, store.Get, store.Get, store.Set, store.Set, store.Set, store.Add, store.Append, store.Delete}
	order := c.random.Perm(len(registers))
	key := func(i int) []byte { return []byte(registers[order[i]]) }
	var requests []store.Request
	for i := range 1 + c.random.IntN(3) {
		requests = append(requests, store.Request{Op: verbs[c.random.IntN(len(verbs))], Key: key(i), Value: c.value()})
	}
	switch exchange := (store.Request{Op: store.Exchange, Key: key(2), Key2: key(3)}); c.random.IntN(8) {
	case 0:
		c.record(exchange)
	case 1:
		c.record(transaction(requests[0], exchange, store.Request{Op: store.Get, Key: key(3)}))
	case 2, 3:
		c.record(transaction(requests...))
	default:
		c.record(requests...)
	}
}

func (c *client) record(requests ...store.Request) {
	c.unanswered = requests
	c.pipeline(requests, func(ops []operation) {
		c.unanswered = nil
		c.history = append(c.history, ops...)
		c.next()
	})
}
