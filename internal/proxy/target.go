package proxy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/base/stamp"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/textconn"
	"weensydb/internal/wire"
)

// A Target says where a Listener sends its requests.
type Target struct {
	Servers string // one address, or a comma-separated list of the nodes of a cluster
	Options handshake.Options
	Timeout time.Duration // how long a request is held
}

const (
	// checkEvery is how often a target checks its node, and staleAfter how long a successful check counts.
	checkEvery = time.Second
	staleAfter = 5 * time.Second

	// resolveEvery is the number of checks after which the node's name is resolved again.
	resolveEvery = 2
)

var (
	errUnchecked = errors.New("no server has answered yet")
	errStale     = errors.New("the server does not answer, or the cluster has no leader")
	errDialect   = errors.New("the address is not that of a --memcache listener")
)

// A target is a Target in use. It is safe for concurrent use.
type target struct {
	Target
	name         string // random; see loop.go
	tracker      *handshake.Tracker
	text, binary pool
	counters     *Counters
	logger       *slog.Logger

	life    context.Context
	end     context.CancelFunc
	stopped chan struct{} // closed when monitor has returned

	clock         stamp.Clock
	refusesStamps atomic.Bool // the last answer to askStamps was a refusal

	reached    atomic.Bool // a check has passed
	status     atomic.Pointer[status]
	suspicions atomic.Uint64          // counts the connections that have failed
	refusals   atomic.Pointer[period] // in which requests have found their shard unavailable or overloaded
	pinDials   chan struct{}          // holds a token for each handshake of a pinned connection
}

// A status is the result of the checks so far. It is never modified.
type status struct {
	err     error     // of the last one
	passed  time.Time // when one last succeeded, or else when the target was opened
	version string    // the node's reply to that request, or ""
	sharded bool

	// These come from Tracker.Database.
	database string
	shared   bool
}

// openTarget begins with the status and the database of the previous target, which may be nil.
func openTarget(config Target, previous *target, counters *Counters, logger *slog.Logger) *target {
	t := &target{Target: config, name: fmt.Sprintf("%016x", rand.Uint64()), counters: counters, logger: logger}
	t.stopped, t.pinDials = make(chan struct{}), make(chan struct{}, maxDials)
	t.life, t.end = context.WithCancel(context.Background())
	t.text.target, t.text.dialect = t, wire.Memcache
	t.binary.target, t.binary.dialect = t, wire.Binary

	// Each proxy has its own order, which spreads them over the leaders of the shards.
	addrs := handshake.Split(config.Servers)
	rand.Shuffle(len(addrs), func(i, j int) { addrs[i], addrs[j] = addrs[j], addrs[i] })
	t.Options.ForProxy = true
	t.tracker = t.Options.Track(strings.Join(addrs, ","), config.Timeout)

	t.status.Store(&status{err: errUnchecked, passed: time.Now()})
	if previous != nil {
		t.status.Store(previous.status.Load())
		t.tracker.Inherit(previous.tracker)
	}
	go t.monitor()
	return t
}

// close leaves the borrowed connections open until they are returned.
func (t *target) close() {
	t.end()
	t.tracker.Close()
	<-t.stopped
	t.text.trim(0, 0)
	t.binary.trim(0, 0)
}

func (t *target) pool(d wire.Dialect) *pool {
	if d == wire.Binary {
		return &t.binary
	}
	return &t.text
}

// ready returns why requests would have to wait, or nil.
func (t *target) ready() error {
	s := t.status.Load()
	if s.err == nil && time.Since(s.passed) > staleAfter {
		return errStale
	}
	return s.err
}

// down reports whether an outage has lasted too long to be hidden.
func (t *target) down() bool { return time.Since(t.status.Load().passed) > t.Timeout+checkEvery }

// A period has no gap longer than the timeout. It is never modified.
type period struct{ first, last time.Time }

// noteRefusal reports whether refusals have lasted too long to be hidden.
func (t *target) noteRefusal() (lasting bool) {
	now := time.Now()
	p := &period{now, now}
	if old := t.refusals.Load(); old != nil && now.Sub(old.last) < t.Timeout {
		p.first = old.first
	}
	t.refusals.Store(p)
	return now.Sub(p.first) > t.Timeout
}

// monitor checks the chosen node over a connection of its own, which a busy pool cannot delay.
func (t *target) monitor() {
	defer close(t.stopped)
	backoff := handshake.NewBackoff(minPause, 4*maxPause)
	for t.life.Err() == nil {
		u, err := t.dialUnlessLoop()
		if err == nil {
			if err = t.watch(u); t.life.Err() == nil {
				t.tracker.Doubt()
			}
		}
		if err == nil || t.life.Err() != nil {
			continue
		}
		t.suspicions.Add(1)
		if !errors.Is(err, handshake.ErrStranger) && t.report(err) {
			backoff.Reset()
		}
		if needsOperator(err) {
			chans.Sleep(t.life, loginPause)
		}
		backoff.Pause(t.life)
	}
}

// needsOperator reports whether a check has failed for a reason that does not pass by itself.
func needsOperator(err error) bool {
	return errors.Is(err, handshake.ErrAuth) || errors.Is(err, textconn.ErrOldServer) || err == errDialect || err == errLoop
}

// watch repeats the check until it fails, another node is chosen, or the name has moved. It closes u.
func (t *target) watch(u *upstream) error {
	defer u.close()
	defer context.AfterFunc(t.life, u.close)()
	for checks := 1; !u.outdated(); checks++ {
		if err := t.check(u); err != nil {
			return err
		}
		if checks%resolveEvery == 0 && t.nameHasMoved(u) {
			return nil
		}
		t.text.trim(minIdle, maxIdleTime)
		t.binary.trim(minIdle, maxIdleTime)
		// Between checks, anything readable means that the connection is ending.
		u.deadline = time.Now().Add(checkEvery)
		u.conn.SetDeadline(u.deadline)
		_, err := u.conn.Read(make([]byte, 1))
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			t.suspicions.Add(1)
			return nil
		}
		u.deadline = time.Time{}
	}
	return nil
}

func (t *target) nameHasMoved(u *upstream) bool {
	ctx, cancel := context.WithTimeout(t.life, checkEvery)
	defer cancel()
	return t.Options.NameHasMoved(ctx, u.link.Addr, u.socket.RemoteAddr())
}

// check asks for the identity of the database, which only a leader can tell.
func (t *target) check(u *upstream) error {
	var lines [3]string
	for i, request := range [...]string{"mn\r\n", "version\r\n", "identity\r\n"} {
		f, err := u.ask([]byte(request))
		switch {
		case err != nil:
			return err
		case f.refusal == wire.ErrUnauthenticated:
			return handshake.ErrRequired
		case f.refusal == wire.ErrUnknown && i == 0:
			return errDialect
		case f.refusal != "" && f.refusal != wire.ErrUnknown: // memcached has no identity
			return handshake.ReplyError(f.refusal)
		}
		lines[i] = string(bytes.TrimSpace(f.head))
	}
	if err := textconn.CheckVersion(lines[1]); err != nil {
		return err
	}
	passed := &status{passed: time.Now(), version: lines[1], sharded: strings.HasSuffix(lines[2], " sharded")}
	passed.database, passed.shared = t.tracker.Database()
	t.tracker.Confirm(u.link, u.socket.RemoteAddr())
	t.reached.Store(true)
	old := t.status.Swap(passed)
	if old.err != nil {
		t.logger.Info("the server is available", "server", u.link.Addr)
	}
	if old.database != "" && old.database != passed.database {
		t.logger.Warn("the server has been replaced or restarted; all connections have moved",
			"server", u.link.Addr, "from", old.database, "to", passed.database)
	}
	if passed.shared && !old.shared {
		t.logger.Warn("the address leads to several servers; only one is used", "server", u.link.Addr, "using", passed.database)
	}
	return nil
}

// report records a failed check, and reports whether it is the first of an outage.
func (t *target) report(err error) (first bool) {
	s := *t.status.Load()
	first = s.err == nil || s.err == errUnchecked
	if first || needsOperator(err) && !needsOperator(s.err) {
		t.logger.Warn("no server is available; requests are held", "error", err)
	}
	s.err = err
	t.status.Store(&s)
	return first
}
