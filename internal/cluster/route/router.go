package route

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"weensydb/internal/backend"
	"weensydb/internal/backend/admission"
	"weensydb/internal/backend/admission/overload"
	"weensydb/internal/backend/watch"
	"weensydb/internal/base/chans"
	"weensydb/internal/base/sys/netconn"
	"weensydb/internal/base/textio"
	"weensydb/internal/storage/store"
)

// Config configures a Router.
type Config struct {
	Node        uint64
	Timeout     time.Duration // the election timeout, and so the lease of a channel
	MaxItemSize int
	Users       bool // this node has users
	ClientCA    bool // see auth.Guard.HasClientCA

	// Dial opens a connection to the Accept of another node.
	Dial func(ctx context.Context, node uint64) (net.Conn, error)

	Commit  func() uint64 // see SenderConfig
	Term    func() uint64
	Entries func(from uint64) []Entry
	Catalog func([]byte)
	Signals *overload.Signals
	Force   func() // see LeaderConfig
	Limit   int
	Budget  *admission.Budget

	Indexed     func() []string // see LeaderConfig
	KeepIndexed func([]string)  // see SenderConfig

	LastPosition func() uint64 // see backend.Term

	// Events holds the large events of watches. All Routers of a node share it.
	Events *watch.Cache

	// Gateway is the Router of each backend.Term. If it is nil, that is this Router.
	Gateway backend.Router

	Clock  func() time.Time
	Logger *slog.Logger
}

// A Router is the backend.Router of a node. It is safe for concurrent use.
type Router struct {
	config Config
	logID  uint64 // see watch.StubID.Log
	began  time.Time
	sender *Sender
	wakeup chan struct{} // holds one token, for the Sender
	redial chan struct{} // likewise, for connect

	term     atomic.Pointer[backend.Term]
	service  atomic.Pointer[service] // from Lead until the next, since an entry may still need its notes
	channels atomic.Uint64           // that were accepted
	streams  atomic.Uint64           // that were opened
	sorting  atomic.Int32            // see Sorting

	life    context.Context
	end     context.CancelFunc
	running sync.WaitGroup // added to under mu, and only until life ends

	announcing sync.Mutex // guards catalog, and orders it with changes of service
	catalog    []byte

	mu        sync.Mutex // guards the rest
	addresses []string   // of a foreign group, in place of target
	target    target
	changed   context.Context // ends when target is replaced, or this node begins to lead
	change    context.CancelFunc
	refusal   string // of the last attempt to connect
}

// A target is the leader of a term. The zero value means that there is none.
type target struct{ node, term uint64 }

// New returns a Router without a leader, whose requests do not wait for one until SetWait.
func New(c Config) *Router {
	r := newRouter(c)
	r.running.Go(r.connect)
	return r
}

// routers counts those that were created.
var routers atomic.Uint64

// newRouter starts the Sender of a Router, which opens no channel yet.
func newRouter(c Config) *Router {
	r := &Router{config: c, logID: routers.Add(1), began: time.Now(), wakeup: make(chan struct{}, 1), redial: make(chan struct{}, 1)}
	r.life, r.end = context.WithCancel(context.Background())
	r.changed, r.change = context.WithCancel(r.life)
	r.sender = NewSender(SenderConfig{
		Now: r.elapsed, Wake: func() { chans.Signal(r.wakeup) }, Commit: c.Commit, Term: c.Term, Entries: c.Entries,
		Catalog: c.Catalog, KeepIndexed: c.KeepIndexed, Overloaded: r.overloaded, Signals: c.Signals,
	}, 0)
	r.running.Go(r.advance)
	return r
}

func (r *Router) elapsed() time.Duration { return time.Since(r.began) }

// spawn runs f in the background, unless the Router is closed.
func (r *Router) spawn(f func()) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.life.Err() != nil {
		return false
	}
	r.running.Go(f)
	return true
}

// Close closes all channels. The node no longer leads.
func (r *Router) Close() {
	r.mu.Lock()
	r.end()
	r.mu.Unlock()
	r.sender.Close()
	r.running.Wait()
	r.sender.Close()
}

// SetWait sets how long a request waits for a leader.
func (r *Router) SetWait(wait time.Duration) { r.sender.SetWait(wait) }

// FailFast is Sender.FailFast.
func (r *Router) FailFast() { r.sender.FailFast() }

// SetLeader names the node to open a channel to, or none with 0. It does not block.
func (r *Router) SetLeader(node, term uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if t := (target{node, term}); t != r.target {
		r.target, r.refusal = t, ""
		r.announceLocked()
	}
}

func (r *Router) announceLocked() {
	r.change()
	r.changed, r.change = context.WithCancel(r.life)
}

func (r *Router) watchTarget() (target, context.Context) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.target, r.changed
}

// NotReady returns why there is no channel to the leader of a term, or "" if there is one.
func (r *Router) NotReady(term uint64) string {
	if r.sender.Term() >= term {
		return ""
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return "cannot reach the leader" + r.refusal
}

// CutOff reports whether the network prevents a stable channel to the leader of a term. On that leader, it reports
// whether the channel of any node has recently lapsed.
func (r *Router) CutOff(term uint64) bool {
	if s := r.service.Load(); s != nil && s.leadership.term == term {
		return s.Lapsed()
	}
	r.mu.Lock()
	wanted := r.target.node != 0 && r.refusal == ""
	r.mu.Unlock()
	return wanted && r.sender.Unstable(term)
}

// retryPause is the time after which a refused window is sent again, and the log is searched again.
const retryPause = 5 * time.Millisecond

// advance drives the Sender.
func (r *Router) advance() {
	for timer := time.NewTimer(0); ; {
		select {
		case <-timer.C:
		case <-r.wakeup:
			time.Sleep(retryPause)
		case <-r.life.Done():
			return
		}
		if r.sender.Advance() {
			timer.Reset(retryPause)
		} else {
			timer.Reset(r.sender.untilSilent(r.config.Timeout / 10))
		}
	}
}

// connect keeps a channel to the leader open.
func (r *Router) connect() {
	for pause := retryPause; r.life.Err() == nil; {
		to, current := r.watchTarget()
		var retry <-chan time.Time
		if to.node != 0 && r.sender.Term() < to.term {
			r.open(current, to.node, func(ctx context.Context) (net.Conn, error) { return r.dialNode(ctx, to.node) })
			retry, pause = time.After(pause), min(2*pause, r.config.Timeout/4)
		} else {
			pause = retryPause
		}
		select {
		case <-current.Done():
			pause = retryPause
		case <-retry:
		case <-r.lostUnless(retry):
		}
	}
}

// lostUnless returns a channel that reports the loss of a link, unless a retry is due anyway.
func (r *Router) lostUnless(retry <-chan time.Time) <-chan struct{} {
	if retry != nil {
		return nil
	}
	return r.redial
}

// open makes one attempt to open a channel. node is an ID or an address, for the server log.
func (r *Router) open(ctx context.Context, node any, dial func(context.Context) (net.Conn, error)) bool {
	ctx, cancel := context.WithTimeout(ctx, max(2*r.config.Timeout, openTimeout))
	defer cancel()
	conn, err := dial(ctx)
	if err != nil {
		return false // the transport reports unreachable nodes
	}
	l, hello := newLink(conn), r.sender.Hello()
	hello.Node, hello.Users, hello.ClientCA = r.config.Node, r.config.Users, r.config.ClientCA
	c := backend.Codec{Data: appendMessage(nil, helloKind, 0)}
	hello.code(&c)
	hangUp := func() { netconn.Raw(conn).Close() }
	stop := context.AfterFunc(ctx, hangUp)
	conn.Write(appendFrame(nil, wholeFrame, c.Data, nil)) // after a failure, the read fails too
	_, message, _ := l.readFrame()
	w, ok := ParseWelcome(message)
	if w.Refusal != "" {
		r.noteRefusal(node, textio.Line(w.Refusal))
	}
	if !stop() || !ok || w.Refusal != "" {
		hangUp()
		return false
	}
	line := r.sender.Open(l, w)
	serve := func() {
		defer context.AfterFunc(r.life, hangUp)()
		r.warn(l.serve(r.maxMessage(), line.Receive))
		line.Lose()
		chans.Signal(r.redial)
	}
	if !r.spawn(serve) {
		hangUp()
	}
	return true
}

func (r *Router) dialNode(ctx context.Context, node uint64) (net.Conn, error) {
	if node != r.config.Node {
		return r.config.Dial(ctx, node)
	}
	here, there := net.Pipe()
	if !r.spawn(func() { r.accept(there, 0, false) }) {
		return nil, net.ErrClosed
	}
	return here, nil
}

func (r *Router) noteRefusal(node any, text string) {
	r.mu.Lock()
	news := r.refusal != ": "+text
	r.refusal = ": " + text
	r.mu.Unlock()
	if news {
		r.config.Logger.Error("the leader refuses the requests of this node", "leader", node, "reason", text)
	}
}

func (r *Router) warn(err error) {
	if errors.Is(err, errFrame) {
		r.config.Logger.Warn("closed a channel to another node", "error", err)
	}
}

// maxMessage allows for the largest transaction, event or listing, in bytes.
func (r *Router) maxMessage() int { return 8*store.MaxTransaction + 4*r.config.MaxItemSize }

// Send implements backend.Router.
func (r *Router) Send(w *backend.Window, t *backend.Ticket) { r.sender.Send(w, t, false) }

// Route is Sender.Send.
func (r *Router) Route(w *backend.Window, t *backend.Ticket, waiter bool) {
	r.sender.Send(w, t, waiter)
}

// baseAllowance is what the result of a request may have without memory from its front end, in bytes.
const baseAllowance = 8 << 10

// Execute implements backend.Backend.
func (r *Router) Execute(req *store.Request, res *store.Result, t *backend.Ticket) bool {
	return Execute(r.sender.Send, req, res, t)
}

// Execute is backend.Backend.Execute by means of a function such as Sender.Send.
func Execute(send func(*backend.Window, *backend.Ticket, bool), req *store.Request, res *store.Result, t *backend.Ticket) bool {
	if t.Need > 0 && res.Room != nil && res.Room(t.Need) == nil {
		res.Outcome, res.Position = store.Outcome{Status: store.NoRoom}, 0
		return true
	}
	if req.Lock != nil && req.Lock.Wait > 0 {
		keepDeadline(req.Lock, t)
	}
	waits := req.Lock != nil && req.Lock.Wait > 0
	w := &backend.Window{Allowance: max(baseAllowance, t.Need+t.Need/8)}
	w.Add(req)
	journey := &t.Journey
	w.Place, w.Deadline = journey.Detach(), journey.Deadline
	if journey.Quiet {
		w.Quiet = len(w.Requests.Data)
	}
	if req.Lock != nil {
		req.Lock.Waits = waits
	}
	send(w, t, waits)
	return false
}

// keepDeadline gives a waiter that returns with memory for a message only the rest of its time. Without any,
// it is an ordinary request, which keeps that memory and so needs no admission.
func keepDeadline(c *store.Coordination, t *backend.Ticket) {
	if t.Need == 0 {
		t.WaitFrom = time.Now()
		return
	}
	elapsed := time.Since(t.WaitFrom).Truncate(time.Millisecond)
	t.WaitFrom = t.WaitFrom.Add(elapsed)
	c.Wait = max(0, c.Wait-elapsed.Milliseconds())
}

// Abandon implements backend.Backend.
func (r *Router) Abandon(t *backend.Ticket) {
	if t.Cancel != nil {
		t.Cancel()
	}
}

// Overloaded implements backend.Shedder.
func (r *Router) Overloaded(req *store.Request) bool {
	if t := r.Term(); t != nil {
		engine, ok := t.Engine.(backend.Shedder)
		return ok && engine.Overloaded(req)
	}
	return r.sender.door(backend.Writes(req)).Shut(r.elapsed)
}

// Term implements backend.Router.
func (r *Router) Term() *backend.Term { return r.term.Load() }

// Stable implements backend.Backend.
func (r *Router) Stable() uint64 { return backend.Confirmed }

// WhenStable implements backend.Backend.
func (r *Router) WhenStable(_ uint64, wake func()) { wake() }

// Now implements backend.Backend.
func (r *Router) Now() int64 { return backend.Origin }

// Sharded implements backend.Router.
func (r *Router) Sharded() bool { return false }

// Connected implements backend.Router.
func (r *Router) Connected() bool { return r.sender.Term() != 0 }

// Clock implements backend.Router.
func (r *Router) Clock() int64 { return r.config.Clock().UnixMilli() }

// Prefetch implements backend.Backend.
func (r *Router) Prefetch(keys [][]byte) {
	if t := r.Term(); t != nil && t.Enter() {
		t.Engine.Prefetch(keys)
		t.Leave()
	}
}
