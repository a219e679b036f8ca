package backend

import (
	"errors"

	"weensydb/internal/base/errs"
	"weensydb/internal/storage/store"
)

// A Router is the Backend of a member of a cluster. It sends each call to the leader, and follows
// changes of leader. Its Now is Origin, and the barrier of its results is Confirmed.
type Router interface {
	Backend

	// Send is Execute for several requests. It always completes t, through Window.Deliver.
	Send(w *Window, t *Ticket)

	// Term returns the engine of this node while it leads and admits requests, or else nil.
	Term() *Term

	// Connected reports whether there is a channel to a leader, which may be this node.
	Connected() bool

	// Sharded reports whether the node knows that shards are enabled.
	Sharded() bool

	// Clock reads the wall clock of this node, in Unix milliseconds.
	Clock() int64
}

// Confirmed is the barrier of a result that the leader has sent after its round. Rounds have
// higher numbers.
const Confirmed = 1

// The errors of a Query that a change of leader has prevented.
var (
	ErrNoLeader    = errors.New("no leader")
	ErrUnavailable = errors.New("shard unavailable")
	ErrOtherOrder  = errors.New("the leader has changed")
)

// The errors of a Query that shards with leaders have refused. They wrap ErrUnavailable, because callers
// handle them in the same way. A client must get the text of the error itself.
var (
	ErrShardBusy     = errs.Detail(ErrUnavailable, "shard busy")
	ErrShardDiskFull = errs.Detail(ErrUnavailable, "out of disk space")
)

// A Term is the Backend of a leader's own clients, from when it admits requests until it resigns
// or is deposed. It calls the engine directly between Enter and Leave. Whatever has to wait for
// another client, and every call after Stop, goes through the Router. Front ends therefore hold
// nothing of the engine but barriers and pinned values.
type Term struct {
	Router
	*Callers // CutOff is closed when the leader is deposed
	Engine   Backend
	Reader   Reader

	// Completed returns the last completed round of this leadership. A later one confirms nothing.
	Completed func() uint64

	// LastPosition returns the position of the latest record, which need not be committed.
	LastPosition func() uint64

	// FirstLost returns the first position of this leadership that will never be committed, or 0 if that cannot be
	// known. It is called after CutOff, and waits for the next leader.
	FirstLost func() uint64
}

// Try is Execute on the engine, for a caller that has entered. Unless ok is set, nothing has
// happened, and the Router must execute req. proof was obtained after req had arrived.
func (t *Term) Try(proof Proof, req *store.Request, res *store.Result, ticket *Ticket) (done, ok bool) {
	if TryRead(t.Reader, proof, req, res) {
		return true, true
	}
	if req.Lock != nil && req.Lock.Wait > 0 {
		return false, false
	}
	impatient, need := ticket.Impatient, ticket.Need
	ticket.Impatient, ticket.Need = true, 0
	done = t.Engine.Execute(req, res, ticket)
	if ticket.Impatient = impatient; done && res.Status == store.Elsewhere {
		ticket.Need = need // the Router has asked for it
	}
	return done, !done || res.Status != store.LogFailed && res.Status != store.Elsewhere && (res.Status != store.TimedOut || impatient)
}

// Forwards reports whether a request that Try has left to the Router, with res, needs another node.
// Otherwise it waits on this one, as for a key that a prepared transaction holds.
func (t *Term) Forwards(res *store.Result) bool {
	return res.Status == store.Elsewhere || res.Status == store.LogFailed || t.Stopped()
}

// Execute implements Backend.
func (t *Term) Execute(req *store.Request, res *store.Result, ticket *Ticket) bool {
	if ticket.Journey.Place.Await(nil) && t.Enter() {
		done, ok := t.Try(t.Reader.Prove(0), req, res, ticket)
		if t.Leave(); ok {
			return done
		}
	}
	return t.Router.Execute(req, res, ticket)
}

// Query implements Backend.
func (t *Term) Query(q *Query, ticket *Ticket) bool {
	if t.Sharded() && q.Row().Scope != KeyOwners || !t.Enter() {
		return t.Router.Query(q, ticket)
	}
	defer t.Leave()
	if done := t.Engine.Query(q, ticket); !done || q.Err != ErrSharded {
		return done
	}
	return t.Router.Query(q, ticket) // The keys may be on other shards.
}

// Stable implements Backend.
func (t *Term) Stable() uint64 { return t.Completed() }

// WhenStable implements Backend. A later leadership may call wake too, so check Stable again.
func (t *Term) WhenStable(barrier uint64, wake func()) { t.Engine.WhenStable(barrier, wake) }

// Now implements Backend.
func (t *Term) Now() int64 {
	if t.Stopped() {
		return Origin
	}
	return t.Engine.Now()
}
