package transaction

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"
	"unicode/utf8"

	"weensydb/internal/protocols/commit"
	"weensydb/internal/storage/wal"
	"weensydb/machine"
)

var (
	// ErrAborted: nothing has happened, and nothing will. The reason is in the same error.
	ErrAborted = errors.New("the transaction is aborted")
	// ErrPending: the transaction is committed, but a resource has not confirmed it yet.
	// The Manager goes on, also after a restart.
	ErrPending = errors.New("the transaction is committed, but some resources have not applied it yet")
	// ErrUnknownOutcome: the log has failed while the decision was written. The next Manager
	// that opens the log commits or aborts, everywhere the same. With a Store, it has not
	// answered in time, and any Manager does so once it does.
	ErrUnknownOutcome = errors.New("outcome unknown")
	// ErrHeuristic: a resource has ended its part by itself, or somebody by hand, and not as it was
	// decided. So half of the transaction has happened, and only people can repair that. A
	// Resource returns it, and the Logger is told. Commit returns it if the decision was to commit;
	// if it was to abort, Commit has already returned ErrAborted.
	ErrHeuristic = errors.New("the transaction is only partly committed: a resource decided independently")
	// ErrInUse: another Manager has opened the log in Config.Dir.
	ErrInUse = wal.ErrInUse
	// ErrClosed: the Manager has been closed.
	ErrClosed = errors.New("the transaction manager is closed")
)

// Resource is something that can prepare. It is called from several goroutines, but
// not twice at a time for the same transaction by one Manager.
type Resource interface {
	// Commit makes what was prepared under id happen. If there is nothing it was
	// committed before, and the error is nil. After an error it is called again.
	Commit(ctx context.Context, id string) error
	// Abort drops what was prepared under id. If there is nothing, the error is nil.
	Abort(ctx context.Context, id string) error
	// Prepared returns the IDs of all transactions that are prepared, those of other
	// managers too.
	Prepared(ctx context.Context) ([]string, error)
}

// Branch is the part of a transaction at one resource.
type Branch struct {
	Resource string // its name in Config.Resources

	// Prepare does the work, so that it outlasts a crash and nobody sees it, and
	// nothing can hinder a Commit any more. After an error it counts as aborted, and Abort is
	// called all the same. It should return soon when ctx ends.
	Prepare func(ctx context.Context, id string) error
}

// Config of a Manager.
type Config struct {
	// Dir is the directory of the log; it is made if it is not there. It has one Manager at a
	// time. Whoever loses it, or uses a copy beside it, may be left with transactions of which
	// one half is committed.
	Dir string
	// Store keeps the decisions in place of Dir. Any number of Managers may share it, and each
	// finishes the transactions that another has not finished within twice its Timeout. The
	// Manager does not close it. A decision takes three writes and three reads, and Commit returns
	// ErrAborted while the Store is unavailable. Clock skew cannot break atomicity.
	Store Store
	// Prefix begins the keys of the decisions in Store, such as "transfers/", and is required
	// with it. Managers with the same Store and Prefix must use each name in Resources for the
	// same resource.
	Prefix string
	// Resources by their names. These are in the log: a resource keeps its name. They are also the
	// order in which all transactions prepare, so that no two wait for each other: programs that
	// share resources give them names in the same order. A database has one name: under two it would
	// be asked to prepare the same transaction twice, and refuse with ErrDecided.
	Resources map[string]Resource
	// Timeout bounds the preparation of a transaction, and each call of a resource
	// afterwards. Default 10 s.
	Timeout time.Duration
	// Poll is how often a resource is asked what it has prepared, if there is no special
	// reason to. Default one minute, or 5 s with a Store.
	Poll time.Duration
	// MaxTransactions is how many are under way at a time; more wait. Those count that are
	// committed and not confirmed. Default 1000.
	MaxTransactions int
	// Logger is told what does not go well. Default slog.Default().
	Logger *slog.Logger

	fs wal.FS // replaces Dir in tests
}

func (c Config) complete() (Config, error) {
	var faults []error
	switch local := c.Dir != "" || c.fs != nil; {
	case c.Store == nil && !local:
		faults = append(faults, errors.New("no directory for the log, and no store"))
	case c.Store != nil && local:
		faults = append(faults, errors.New("decisions are kept in a directory or in a store, not in both"))
	case c.Store == nil && c.Prefix != "":
		faults = append(faults, errors.New("a prefix needs a store"))
	case c.Store != nil && (c.Prefix == "" || len(c.Prefix) > maxPrefix):
		faults = append(faults, fmt.Errorf("a store needs a prefix of 1 to %d bytes", maxPrefix))
	}
	if c.Store != nil {
		c.Poll = cmp.Or(c.Poll, 5*time.Second)
	}
	if len(c.Resources) == 0 || len(c.Resources) > commit.MaxWorkers {
		faults = append(faults, fmt.Errorf("%d resources, want 1 to %d", len(c.Resources), commit.MaxWorkers))
	}
	for name := range c.Resources {
		if name == "" || len(name) > maxName || !utf8.ValidString(name) { // the log could not give it back
			faults = append(faults, fmt.Errorf("a resource with the name %.70q, want 1 to %d bytes of UTF-8", name, maxName))
		}
	}
	if c.Timeout < 0 || c.Poll < 0 || c.MaxTransactions < 0 {
		faults = append(faults, errors.New("timeouts, intervals and transaction limits must not be negative"))
	}
	c.Timeout = cmp.Or(c.Timeout, 10*time.Second)
	c.Poll = cmp.Or(c.Poll, time.Minute)
	c.MaxTransactions = cmp.Or(c.MaxTransactions, 1000)
	c.Logger = cmp.Or(c.Logger, slog.Default())
	return c, errors.Join(faults...)
}

// maxName bounds the name of a resource, in bytes.
const maxName = 64

// Manager commits transactions. All methods may be called from any goroutine.
type Manager struct {
	config    Config
	opened    time.Time
	decisions decisions
	resolvers map[string]*resolver // by the name of the resource
	slots     chan struct{}        // one for each transaction that is under way

	life    context.Context // until Close
	end     context.CancelFunc
	running sync.WaitGroup

	mu     sync.Mutex // guards the rest
	live   map[string]bool
	closed bool
}

// Open opens the log, or makes it, and goes on with the transactions in it. The error lists
// all mistakes of c; or it is that of the log, such as ErrInUse, or that of the Store.
func Open(c Config) (*Manager, error) {
	c, err := c.complete()
	if err != nil {
		return nil, err
	}
	m := &Manager{config: c, opened: time.Now(), resolvers: map[string]*resolver{}, live: map[string]bool{}}
	var unfinished map[string]json.RawMessage
	if c.Store != nil {
		m.decisions, err = openRegister(c)
	} else if j, failed := openJournal(c); failed == nil {
		m.decisions, unfinished = j, j.unfinished()
	} else {
		err = failed
	}
	if err != nil {
		return nil, err
	}
	m.life, m.end = context.WithCancel(context.Background())
	if err := m.resume(unfinished); err != nil {
		m.end()
		return nil, errors.Join(err, m.decisions.close())
	}
	if g, shared := m.decisions.(*register); shared {
		m.running.Go(func() { m.keepSweeping(g) })
	}
	return m, nil
}

// resume goes on with what is committed, and looks for what was left behind.
func (m *Manager) resume(unfinished map[string]json.RawMessage) error {
	m.slots = make(chan struct{}, max(m.config.MaxTransactions, len(unfinished)))
	var runs []*run
	for id, decision := range unfinished {
		r, err := m.recover(id, decision)
		if err != nil {
			return err
		}
		runs = append(runs, r)
	}
	for _, r := range runs {
		m.slots <- struct{}{}
		m.start(r, machine.Event{Recovered: [][]byte{unfinished[r.id]}})
	}
	for name, resource := range m.config.Resources {
		r := &resolver{m, name, resource, make(chan struct{}, 1)}
		m.resolvers[name] = r
		m.running.Go(r.loop)
	}
	return nil
}

// Commit lets the branches prepare, one after the other in the order of their resources' names,
// and commits all of them or none. When it returns no Prepare is running any more. An error is
// ErrAborted, ErrPending, ErrUnknownOutcome or ErrHeuristic.
//
// When ctx ends, an undecided transaction is aborted.
func (m *Manager) Commit(ctx context.Context, branches ...Branch) error {
	r, err := m.begin(ctx, branches)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrAborted, err)
	}
	<-r.decided
	r.preparing.Wait()
	if r.err != nil {
		return r.err
	}
	select {
	case <-r.ended:
	case <-ctx.Done():
		return ErrPending
	}
	if !r.forgotten {
		return ErrPending // the Manager was closed
	}
	return r.torn
}

// Close aborts the transactions that are not decided, and closes the log. What is
// committed and not confirmed the next Manager goes on with. It waits for the calls of
// resources that are under way, and until each was asked once for what an earlier Manager has left.
func (m *Manager) Close() error {
	m.mu.Lock()
	closed := m.closed
	m.closed = true
	m.mu.Unlock()
	if closed {
		return ErrClosed
	}
	m.end()
	m.running.Wait()
	return m.decisions.close()
}

// isLive reports whether the Manager is running the transaction.
func (m *Manager) isLive(id string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.live[id]
}
