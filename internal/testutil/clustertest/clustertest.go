// Package clustertest runs the nodes of a cluster inside a test's process: on loopback and real
// directories, or with Simulate in virtual time, on a simulated network and simulated disks.
package clustertest

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/backend/config"
	"weensydb/internal/cluster"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/cluster/transport"
	"weensydb/internal/testutil"
)

// Election timeouts.
const (
	Short = 500 * time.Millisecond // a busy machine causes an election now and then
	Calm  = 3 * time.Second        // for a test that an unplanned election would fail
)

// usualTimeout is Short, except with -short, which the scripts use with the race detector. There a TLS handshake
// is so slow that on a busy machine, reconnections within Short would take all the CPU time.
func usualTimeout() time.Duration {
	if testing.Short() {
		return 4 * Short
	}
	return Short
}

// A Cluster is a set of Members with one key. Its methods belong to the test's goroutine.
type Cluster struct {
	// TrustAnyClock makes SetSkew move a node's time at once, as if the step had been confirmed.
	TrustAnyClock bool

	Members []*Member
	Key     *transport.Key
	KeyFile string

	ElectionTimeout time.Duration          // of Members that start later
	LeaseReads      bool                   // likewise
	Format          int                    // of the cluster that Init creates; 0: the newest
	Adjust          func(*weensydb.Config) // changes the settings of Members that are added later; may be nil

	*Simulation // nil in real time

	t testing.TB
}

// A Member is a directory and its addresses, which stay the same across restarts.
type Member struct {
	running

	Config    weensydb.Config // with Dir, and one address in Weensy and Memcache
	Peer      string
	Join      []string
	Bootstrap int
	Shard     int
	Advertise string
	MaxMemory int64               // see cluster.Config
	Waiting   func(reason string) // see cluster.Config

	EnableShards bool // see cluster.Config

	*Machine // nil in real time

	cluster *Cluster
	process *Process // the latest
}

// running embeds the Node one level deeper than the Machine, so that Member.Host is the simulated host.
type running struct {
	*cluster.Node // nil while the Member is stopped
}

// New returns a Cluster without members. adjust may be nil.
func New(t testing.TB, adjust func(*weensydb.Config)) *Cluster {
	t.Helper()
	c := &Cluster{t: t, ElectionTimeout: usualTimeout(), Adjust: adjust, KeyFile: filepath.Join(t.TempDir(), "cluster.key")}
	var err error
	if c.Key, err = transport.CreateKey(c.KeyFile); err != nil {
		t.Fatal(err)
	}
	return c
}

// Start starts a cluster of 1, 3 or 5 voters, and waits until all are ready. adjust may be nil.
func Start(t testing.TB, voters int, adjust func(*weensydb.Config)) *Cluster {
	t.Helper()
	return New(t, adjust).Start(voters)
}

// StartCalm is like Start, with the election timeout Calm.
func StartCalm(t testing.TB, voters int, adjust func(*weensydb.Config)) *Cluster {
	t.Helper()
	c := New(t, adjust)
	c.ElectionTimeout = Calm
	return c.Start(voters)
}

// Start starts 1, 3 or 5 voters, and waits until all are ready. It returns c.
func (c *Cluster) Start(voters int) *Cluster {
	c.t.Helper()
	c.Add().Init()
	return c.StartMembers(voters)
}

// StartMembers is Start for a Cluster whose first Member is initialized, and whose Members are stopped.
func (c *Cluster) StartMembers(voters int) *Cluster {
	c.t.Helper()
	for len(c.Members) < voters {
		c.Add()
	}
	for _, m := range c.Members {
		m.Start()
	}
	c.AwaitVoters(voters)
	return c
}

// Add adds a stopped Member with an empty directory, which joins through the first one.
func (c *Cluster) Add() *Member {
	t := c.t
	m := &Member{cluster: c, Config: weensydb.Config{Memory: 64 << 20, MaxConns: 500}}
	if c.Simulation != nil {
		m.Machine = c.newMachine()
		m.Config.Dir = "/simulated"
		m.Config.Now = m.Machine.now
		if began := time.Now(); !c.TrustAnyClock {
			m.Config.Elapsed = func() time.Duration { return time.Since(began) }
		}
		m.MoveTo(c.Net.NewHost())
	} else {
		m.Config.Dir = t.TempDir()
		m.Peer = testutil.ReserveAddr(t)
		m.Config.Weensy = []string{testutil.ReserveAddr(t)}
		m.Config.Memcache = []string{testutil.ReserveAddr(t)}
	}
	m.Config.Logger = slog.New(slog.NewTextHandler(t.Output(), nil)).With("member", len(c.Members))
	if c.Adjust != nil {
		c.Adjust(&m.Config)
	}
	if len(c.Members) > 0 {
		m.Join = []string{c.Members[0].Peer}
	}
	c.Members = append(c.Members, m)
	t.Cleanup(func() {
		if m.Node != nil {
			m.Abandon()
		}
	})
	return m
}

// StorageOptions returns the options of the Member's directory.
func (m *Member) StorageOptions() storage.Options {
	e := config.Settings(m.Config).Resolve()
	o := storage.Options{Dir: m.Config.Dir, Memory: e.Memory, MaxItemSize: e.MaxItemSize, Logger: e.Logger, Eviction: e.Eviction}
	if m.Machine != nil {
		o.FS = m.fileSystem()
		o.LogLimit = m.cluster.LogLimit
	}
	return o
}

// Init makes the Member's directory a cluster of one voter.
func (m *Member) Init() { m.InitFormat(m.cluster.Format) }

// InitFormat is Init for a cluster in an older format, or in the newest with 0.
func (m *Member) InitFormat(version int) {
	options := m.StorageOptions()
	options.Version = version
	if _, err := storage.Init(options, m.Peer); err != nil {
		m.cluster.t.Fatal(err)
	}
}

// CopyDisk replaces the disk of a stopped, simulated Member by a copy of another's.
func (m *Member) CopyDisk(from *Member) {
	original := from.Disk // from may be m
	m.ReplaceDisk()
	m.Disk.Restore(original)
}

// Start starts the Member.
func (m *Member) Start() {
	m.cluster.t.Helper()
	if err := m.TryStart(m.cluster.Key); err != nil {
		m.cluster.t.Fatal(err)
	}
}

// TryStart starts the Member with a key, and returns why that failed.
func (m *Member) TryStart(key *transport.Key) error {
	node, err := m.Launch(key).Wait()
	if err == nil {
		m.Node = node
	}
	return err
}

// Stop stops the Member as SIGTERM would.
func (m *Member) Stop() {
	m.cluster.t.Helper()
	if err := m.Close(); err != nil {
		m.cluster.t.Errorf("closing the node at %s: %v", m.Peer, err)
	}
	m.Node = nil
}

// Admin administers the cluster through the Member. Changes concern the Member's shard.
func (m *Member) Admin() admin.Client {
	return admin.Client{Addr: m.Peer, Key: m.cluster.Key, Shard: new(m.Shard)}
}

// MemcacheAddrs returns the memcache addresses of all Members, separated by commas.
func (c *Cluster) MemcacheAddrs() string {
	var addrs []string
	for _, m := range c.Members {
		addrs = append(addrs, m.Config.Memcache[0])
	}
	return strings.Join(addrs, ",")
}

// Leader waits for a Member that leads and is ready.
func (c *Cluster) Leader() *Member {
	c.t.Helper()
	return c.await(0, admin.Leader)
}

// Follower waits for a voter that follows and is ready.
func (c *Cluster) Follower() *Member {
	c.t.Helper()
	return c.await(0, admin.Follower)
}

func (c *Cluster) await(shard int, role string) (found *Member) {
	c.t.Helper()
	testutil.Eventually(c.t, "a ready "+role, func() bool {
		for _, m := range c.Members {
			if m.Node == nil || m.Shard != shard {
				continue
			}
			if s := m.Status(); s.Role == role && s.Ready {
				found = m
				return true
			}
		}
		return false
	})
	return found
}

// AwaitVoters waits until the cluster has so many voters in all its shards together, and all its members are ready.
func (c *Cluster) AwaitVoters(want int) (status admin.Status) {
	c.t.Helper()
	testutil.Retry(c.t, func() (err error) {
		runningVoters := 0
		for _, m := range c.Members { // cheaper than the status of the cluster, which takes a TLS handshake per member
			if m.Node == nil {
				continue
			}
			s := m.Status()
			if !s.Ready || s.Changing {
				return fmt.Errorf("node %d is not ready, or is changing voters: %s", s.ID, s.Error)
			}
			if s.Voter {
				runningVoters++
			}
		}
		if runningVoters < want {
			return fmt.Errorf("%d voters are running, want %d", runningVoters, want)
		}
		if status, err = c.Leader().Admin().Status(c.t.Context()); err != nil {
			return err
		}
		voters := 0
		for _, n := range status.Nodes {
			if !n.Ready {
				return fmt.Errorf("node %d is not ready: %s", n.ID, n.Error)
			}
			if n.Changing {
				return fmt.Errorf("node %d has not completed a change of voters", n.ID)
			}
			if n.Voter {
				voters++
			}
		}
		if voters != want {
			return fmt.Errorf("%d voters, want %d", voters, want)
		}
		return nil
	})
	return status
}
