package simulated

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"weensydb"
	"weensydb/internal/archive"
	"weensydb/internal/archive/archiver"
	"weensydb/internal/base/chans"
	shardcore "weensydb/internal/cluster/shard"
	"weensydb/internal/testutil/archivetest"
	"weensydb/internal/testutil/simnet"
)

// archiving is the archive of a world, with its archivers. Its methods belong to the run's main goroutine.
type archiving struct {
	*world
	journal   *journal
	store     *archivetest.Memory
	archivers []*archiverHost
	claims    claims

	baseEvery, keep time.Duration
	restores        int // how many random times to restore

	began   time.Duration // the first base was stored
	lulls   []lull
	targets []time.Duration // times to restore beside the random ones
	excuses []string        // parts of the causes of gaps that the scenario allows
	steady  bool            // no clock is set and no leader changes after the first base
	forked  bool            // a position may have been used twice
}

// A lull is a time without writes and faults.
type lull struct {
	middle  time.Duration
	catalog *shardcore.Catalog // nil without shards, or if slots have moved
}

// An archiverHost runs "weensydb archive run" under a supervisor.
type archiverHost struct {
	*simnet.Host
	name string
	skew atomic.Int64
	stop func(kill bool) // nil while it is down
}

// useArchive precedes the first machine.
func (w *world) useArchive() *archiving {
	w.cluster.TrustAnyClock = true // the checks take the time of each record for that of a wall clock
	w.archive = &archiving{
		world: w, journal: &journal{load: w.load}, store: &archivetest.Memory{Latency: 10 * time.Millisecond},
		baseEvery: 8 * time.Second, keep: time.Hour, restores: 200,
	}
	w.cluster.Adjust = func(c *weensydb.Config) { c.RetainLog = 1 << 30 }
	return w.archive
}

// addArchiver starts one in a healthy cluster, and waits until the archive has a base.
func (a *archiving) addArchiver() *archiverHost {
	h := &archiverHost{Host: a.cluster.Net.NewHost(), name: fmt.Sprint("archiver", len(a.archivers))}
	a.archivers = append(a.archivers, h)
	a.start(h)
	a.awaitArchive()
	if len(a.archivers) == 1 {
		a.began = a.now()
	}
	return h
}

// awaitArchive waits until the present can be restored.
func (a *archiving) awaitArchive() {
	now := a.unixMilli(a.clocks.highestInDatabase(a.now(), a.now()))
	u := newTextUser(a.load, a.machines[0])
	defer u.close()
	var position uint64
	const takeOver = 81 * time.Second // the longest wait for an archiver that has crashed
	a.awaitWithin(takeOver+recoveryLimit, "the archive does not catch up", func() (err error) {
		if position == 0 {
			position, err = u.position()
		}
		h := a.lastHeader()
		if err == nil && h.Base.Segment != 0 && h.Complete.Time > now && h.Complete.Position > position {
			return nil
		}
		_, err = u.ask("set filler 0 1 1\r\n1\r\n", "STORED") // an idle archive advances only once a minute
		return errors.Join(fmt.Errorf("its mark is %+v, and its base %+v", h.Complete, h.Base), err)
	})
}

// lastHeader returns an empty one for an empty archive.
func (a *archiving) lastHeader() *archive.Header {
	names := a.store.Names("/log/")
	if len(names) == 0 {
		return new(archive.Header)
	}
	identity, _, _ := strings.Cut(names[0], "/")
	d := &archive.Database{Store: a.store, Identity: identity}
	last, err := d.Last(a.life)
	must(a.t, err)
	h, err := d.Header(a.life, last)
	must(a.t, err)
	return h
}

func (a *archiving) unixMilli(reading time.Duration) int64 {
	return a.trace.began.Add(reading).UnixMilli()
}

// A processStore is the Store of one process, which changes nothing after its death.
type processStore struct {
	archive.Store
	killed atomic.Bool
}

func (s *processStore) Create(ctx context.Context, name string, data []byte) error {
	if s.killed.Load() {
		return archivetest.ErrDown
	}
	return s.Store.Create(ctx, name, data)
}

func (s *processStore) Upload(ctx context.Context, name string, data io.Reader, size int64) error {
	if s.killed.Load() {
		return archivetest.ErrDown
	}
	return s.Store.Upload(ctx, name, data, size)
}

func (a *archiving) start(h *archiverHost) {
	sockets, store := h.Start(), &processStore{Store: a.store}
	var turn atomic.Uint64
	turn.Store(a.rng.Uint64N(100))
	config := archiver.Config{
		Store: store, Timeout: 10 * time.Second, Interval: time.Second, BaseEvery: a.baseEvery, Keep: a.keep,
		Log: a.logger(a.t, h.name, store.killed.Load),
		Now: func() time.Time { return time.Now().Add(time.Duration(h.skew.Load())) },
	}
	config.Dial = func(ctx context.Context) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		addrs := *a.load.addrs.Load()
		host := netip.MustParseAddrPort(addrs[turn.Add(1)%uint64(len(addrs))]).Addr()
		return sockets.Dial(ctx, netip.AddrPortFrom(host, 6162).String())
	}
	ctx, cancel := context.WithCancel(a.life)
	h.stop = func(kill bool) {
		if kill {
			store.killed.Store(true)
			sockets.Kill()
		}
		cancel()
		h.stop = nil
	}
	a.running.Go(func() {
		defer sockets.Kill()
		for ; ctx.Err() == nil; chans.Sleep(ctx, time.Second) {
			err := a.runAndRecord(ctx, archiver.New(config))
			if err != nil && !errors.Is(err, archivetest.ErrDown) && !errors.Is(err, archivetest.ErrLostReply) {
				a.t.Errorf("%s has exited: %v", h.name, err)
			}
		}
	})
}

// stopArchivers is SIGKILL or SIGTERM.
func (a *archiving) stopArchivers(kill bool) {
	for _, h := range a.archivers {
		if h.stop != nil {
			h.stop(kill)
		}
	}
}

// year exceeds the lifetime of all items that have one.
const year = 365 * 24 * time.Hour

var archiveFaults = []fault{
	{"SIGKILL of the archivers", 4, func(w *world, _ *machine, _ *rand.Rand) { w.archive.stopArchivers(true) }},
	{"SIGTERM of the archivers", 1, func(w *world, _ *machine, _ *rand.Rand) { w.archive.stopArchivers(false) }},
	{"partition of an archiver", 3, func(w *world, _ *machine, rng *rand.Rand) {
		w.cluster.Net.Isolate(pick(rng, w.archive.archivers...).Host)
	}},
	{"clock step of an archiver", 3, func(w *world, _ *machine, rng *rand.Rand) {
		pick(rng, w.archive.archivers...).skew.Store(int64(pick(rng, -time.Hour, -5*time.Second, 5*time.Second, 24*time.Hour)))
	}},
	{"outage of the store", 3, func(w *world, _ *machine, _ *rand.Rand) {
		w.archive.store.SetFault(func(_, _ string) error { return archivetest.ErrDown })
	}},
	{"unreliable store", 4, func(w *world, _ *machine, rng *rand.Rand) {
		var turn atomic.Uint64
		turn.Store(rng.Uint64N(100))
		results := []error{archivetest.ErrLostReply, nil, archivetest.ErrDown, archivetest.ErrLostReply, nil}
		w.archive.store.SetFault(func(_, _ string) error { return results[turn.Add(1)%uint64(len(results))] })
	}},
	clockJump,
}

var clockJump = fault{"clock jump", 8, func(_ *world, m *machine, rng *rand.Rand) {
	m.setSkew(pick(rng, -5*time.Second, -time.Second, 1900*time.Millisecond, 4*time.Second, 24*time.Hour, year))
}}

// repair ends the faults of the archive, and corrects the machines' clocks.
func (a *archiving) repair() {
	a.store.SetFault(nil)
	a.correctClocks()
	for _, h := range a.archivers {
		if h.stop == nil {
			a.start(h)
		}
	}
}

// pause waits until the writers have stopped.
func (a *archiving) pause() {
	a.journal.paused.Store(true)
	a.await("the writers do not pause", func() error {
		if n := a.journal.active.Load(); n > 0 {
			return fmt.Errorf("%d are active", n)
		}
		return nil
	})
	time.Sleep(500 * time.Millisecond) // each ends its chapter
}

// lull pauses the writers of a healthy cluster for longer than the clocks differ.
func (a *archiving) lull() {
	before := a.catalog()
	a.pause()
	time.Sleep(a.clocks.highestInDatabase(a.now(), a.now()) - a.now())
	l := lull{middle: a.now()}
	time.Sleep(100 * time.Millisecond)
	if before != nil && before.Owners == a.catalog().Owners {
		l.catalog = before
	}
	a.lulls = append(a.lulls, l)
	a.journal.endFlushes()
	a.journal.paused.Store(false)
}

// catalog returns nil without shards.
func (a *archiving) catalog() *shardcore.Catalog { return a.leader(a.shards[0]).node().Catalog() }

// ask runs a request of the operator in a healthy cluster.
func (a *archiving) ask(name string, request func(*textUser) error) {
	u := newTextUser(a.load, pick(a.rng, a.machines...))
	defer u.close()
	a.note("operator", "%s", name)
	a.load.report("operator", name, request(u))
}

// finish checks the archive of a healthy cluster.
func (a *archiving) finish() {
	a.lull()
	a.pause()
	a.load.stopping.Store(true)
	a.await("the flood does not stop", func() error {
		if n := a.load.working.Load(); n > 0 {
			return fmt.Errorf("%d writers are left", n)
		}
		return nil
	})
	a.load.strict.Store(true)
	a.ask("position", a.journal.checkpoint)
	a.awaitArchive()
	a.stopArchivers(true)
	var live map[string]entry
	a.ask("backup", func(u *textUser) error {
		backup, err := u.backUp()
		if err == nil {
			live, err = readEntries(backup)
		}
		return err
	})
	time.Sleep(time.Second) // for requests that the store has received
	audit := a.newAudit()
	audit.run(live)
	audit.checkClaims()
}
