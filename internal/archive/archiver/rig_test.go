package archiver

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weensydb/client"
	"weensydb/internal/archive"
	"weensydb/internal/base/sys/network"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/archivetest"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
)

// A rig is a single node and an empty archive, in virtual time.
type rig struct {
	t       *testing.T
	cluster *clustertest.Cluster
	node    *clustertest.Member
	stop    func() // the node
	db      *client.Client
	store   *archivetest.Memory
	written []string // keys
}

func simulate(t *testing.T, test func(r *rig)) {
	t.Parallel()
	clustertest.Simulate(t, func(t *testing.T, c *clustertest.Cluster) {
		c.TrustAnyClock = true
		r := &rig{t: t, cluster: c, node: c.Add(), store: &archivetest.Memory{Latency: 25 * time.Millisecond}}
		r.node.Config.Memory = 16 << 20 // it retains 2 MiB, and 32 MiB for an archiver
		r.startNode()
		test(r)
	})
}

func (r *rig) startNode() {
	r.stop = r.node.StartSingle()
	r.db = dbtest.Connect(r.t, client.Config{Addr: r.node.Config.Memcache[0]})
}

// write stores new keys, with values of a size, and deletes all but the last again.
func (r *rig) write(n, size int) {
	r.t.Helper()
	for i := range n {
		key := fmt.Sprint("k", len(r.written))
		testutil.Must(r.t, r.db.Set(r.t.Context(), key, archivetest.Noise(byte(i), size)))
		r.written = append(r.written, key)
		if i < n-1 {
			testutil.Must(r.t, r.db.Delete(r.t.Context(), key))
		}
	}
}

// outgrowLog writes more than the node keeps for an archiver.
func (r *rig) outgrowLog() { r.write(int(2*r.node.Config.Memory>>19)+16, 512<<10) }

func (r *rig) snapshot() {
	r.t.Helper()
	conn, err := network.Default.Dial(r.t.Context(), r.node.Config.Weensy[0])
	testutil.Must(r.t, err)
	defer conn.Close()
	testutil.Talk(r.t, conn, "snapshot\r\n", "SNAPSHOT")
}

// A process is a running Archiver.
type process struct {
	*Archiver
	stop   func() error
	ended  chan struct{}
	skew   atomic.Int64 // of its clock
	cut    atomic.Bool  // it cannot connect
	killed atomic.Bool  // it cannot store segments
	mu     sync.Mutex   // guards the rest
	output strings.Builder
	conns  []net.Conn
}

func (p *process) Write(line []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.output.Write(line)
}

func (p *process) logged(text string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return strings.Count(p.output.String(), text)
}

// disconnect breaks the connections that exist, apart from the newest ones.
func (p *process) disconnect(spared int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, conn := range p.conns[:len(p.conns)-spared] {
		conn.Close()
	}
}

// kill ends the process without its last segment.
func (p *process) kill() {
	p.killed.Store(true)
	p.cut.Store(true)
	p.disconnect(0)
	p.stop()
}

// A processStore is the Store as one process reaches it.
type processStore struct {
	archive.Store
	killed *atomic.Bool
}

func (s processStore) Create(ctx context.Context, name string, data []byte) error {
	if s.killed.Load() {
		return archivetest.ErrDown
	}
	return s.Store.Create(ctx, name, data)
}

// start runs an archiver until the test ends. adjust may be nil.
func (r *rig) start(adjust func(*Config)) *process {
	p := &process{ended: make(chan struct{})}
	config := Config{
		Store:   processStore{r.store, &p.killed},
		Timeout: 10 * time.Second, Interval: time.Second, BaseEvery: time.Hour, Keep: 24 * time.Hour,
		Log: slog.New(slog.NewTextHandler(io.MultiWriter(p, r.t.Output()), nil)),
		Now: func() time.Time { return time.Now().Add(time.Duration(p.skew.Load())) },
	}
	config.Dial = func(ctx context.Context) (net.Conn, error) {
		if p.cut.Load() {
			return nil, net.ErrClosed
		}
		conn, err := network.Default.Dial(ctx, r.node.Config.Weensy[0])
		if err == nil {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.conns = append(p.conns, conn)
		}
		return conn, err
	}
	if adjust != nil {
		adjust(&config)
	}
	p.Archiver = New(config)
	ctx, cancel := context.WithCancel(context.Background())
	var result error
	go func() {
		defer close(p.ended)
		result = p.Run(ctx)
	}()
	p.stop = func() error {
		cancel()
		<-p.ended
		return result
	}
	r.t.Cleanup(func() { p.stop() })
	return p
}

// await waits for a condition, for at most a virtual time.
func (r *rig) await(what string, limit time.Duration, holds func() bool) {
	r.t.Helper()
	for began := time.Now(); !holds(); time.Sleep(50 * time.Millisecond) {
		if time.Since(began) > limit {
			r.t.Fatalf("after %v, still waiting for %s", limit, what)
		}
	}
}

// awaitRestorable waits until the present can be restored. An idle archive needs a write for that.
func (r *rig) awaitRestorable(p *process, limit time.Duration) {
	r.t.Helper()
	r.write(1, 10)
	now := r.node.Config.Now().UnixMilli()
	r.await("the archive to catch up", limit, func() bool { return p.State().Restorable > now })
}

func (r *rig) database() *archive.Database {
	identity, err := r.db.Identity(r.t.Context())
	testutil.Must(r.t, err)
	return &archive.Database{Store: r.store, Identity: identity}
}

// periods returns those of the node's database, of which there must be n, without damage.
func (r *rig) periods(n int) []archive.Period {
	r.t.Helper()
	survey, err := r.database().Survey(r.t.Context(), nil)
	testutil.Must(r.t, err)
	if len(survey.Periods) != n || len(survey.Damage) > 0 {
		r.t.Fatalf("the archive has %d periods, want %d; its damage is %v", len(survey.Periods), n, survey.Damage)
	}
	return survey.Periods
}

// wantKeys checks that a period has a base, and one put of each key, in order.
func (r *rig) wantKeys(p archive.Period, want []string) {
	r.t.Helper()
	var got []string
	for segment, err := range r.database().Segments(r.t.Context(), p.First.Number, p.Last.Number) {
		testutil.Must(r.t, err)
		testutil.Must(r.t, segment.Each(func(archived archive.Record) error {
			record, err := store.ParseRecord(archived.Data)
			if err == nil && record.Effects[0].Kind == store.Put {
				got = append(got, string(record.Effects[0].Key))
			}
			return err
		}))
	}
	if !slices.Equal(got, want) || len(p.Bases) == 0 {
		r.t.Errorf("the period has %d bases and the keys\n%v, want\n%v", len(p.Bases), got, want)
	}
}

// startWithBase is start, and waits for the first base.
func (r *rig) startWithBase(adjust func(*Config)) *process {
	r.t.Helper()
	p := r.start(adjust)
	r.await("the first base", 5*time.Second, func() bool { return p.logged("stored a base") > 0 })
	time.Sleep(time.Second) // for retention
	return p
}
