package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"testing"

	"weensydb"
	"weensydb/internal/backend"
	"weensydb/internal/backend/activity"
	"weensydb/internal/backend/config"
	"weensydb/internal/backend/counters"
	"weensydb/internal/cluster"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/node/assembly"
	"weensydb/internal/server"
	"weensydb/internal/server/host"
)

// A fakeNode has a fixed status, and the counters of a single node.
type fakeNode struct {
	db       *weensydb.DB
	err      error
	notReady string
	impaired string
	status   admin.NodeStatus
	survey   admin.Status
}

func (n fakeNode) Err() error               { return n.err }
func (n fakeNode) NotReady() string         { return n.notReady }
func (fakeNode) SetConsole(string)          {}
func (n fakeNode) Unfit() string            { return cmp.Or(n.notReady, n.impaired) }
func (n fakeNode) Counters() *counters.DB   { return node(n.db).Counters() }
func (n fakeNode) Status() admin.NodeStatus { return n.status }

func TestReadinessOfANode(t *testing.T) {
	t.Parallel()
	s := serve(t, Options{})
	for _, c := range []struct {
		node   fakeNode
		status int
		body   string
	}{
		{fakeNode{}, 200, "ok\n"},
		{fakeNode{notReady: "no leader"}, 503, "no leader\n"},
		{fakeNode{impaired: "slow cpu"}, 503, "slow cpu\n"},
		{fakeNode{err: fmt.Errorf("node 2: %w", cluster.ErrRemoved)}, 503, "removed from the cluster\n"},
		{fakeNode{err: errors.New("fsync")}, 503, "storage failed\n"},
	} {
		s.SetNode(c.node)
		if status, body := s.get("/readyz"); status != c.status || body != c.body {
			t.Errorf("%+v: %d %q", c, status, body)
		}
	}
}

func (n fakeNode) Survey(context.Context) admin.Status      { return n.survey }
func (n fakeNode) Activity(context.Context) activity.Survey { return n.survey.Activity() }
func (fakeNode) RoundTrips() map[uint64]counters.Distribution {
	return map[uint64]counters.Distribution{3: {Micros: 1500}}
}
func (n fakeNode) Shards() ([]admin.ShardStatus, *shard.Progress) {
	return n.survey.Shards, n.survey.Balance
}
func (n fakeNode) ServerConfig() *server.Config {
	if n.db != nil {
		return node(n.db).ServerConfig()
	}
	return &server.Config{Resolved: config.Settings{}.Resolve()}
}
func (fakeNode) Direct() backend.Host { return backend.Host{} }

func (fakeNode) TransferLeadership(context.Context, int, uint64) error { return errors.ErrUnsupported }

func TestMetricsOfANode(t *testing.T) {
	t.Parallel()
	s, db := serve(t, Options{ReloadFailed: func() bool { return true }}), open(t, weensydb.Config{Cache: true})
	s.SetNode(fakeNode{db: db, status: admin.NodeStatus{
		ID: 2, Role: admin.Follower, Leader: 3, Term: 4, Commit: 50, Applied: 45, Lag: 6, SkewMillis: -1500,
		Elections: 7, LeaderChanges: 8, Rebuilds: 9, Rounds: 10, SnapshotsSent: 11, SnapshotsReceived: 12,
		Slow: "disk",
	}})
	s.wantMetrics(t, map[string]float64{
		"ready": 1, "reload_failed": 1, "cluster_node_id": 2, `cluster_role{role="follower"}`: 1, `cluster_role{role="leader"}`: 0,
		"cluster_has_leader": 1, "cluster_term": 4, "cluster_commit_index": 50, "cluster_applied_index": 45, "cluster_lag_entries": 6,
		"cluster_clock_skew_seconds": -1.5, "cluster_elections_total": 7, "cluster_leader_changes_total": 8, "cluster_rebuilds_total": 9,
		"cluster_rounds_total": 10, "cluster_snapshots_sent_total": 11, "cluster_snapshots_received_total": 12,
		`cluster_round_trip_seconds_sum{peer="3"}`: 0.0015, `cluster_slow{cause="disk"}`: 1, `cluster_slow{cause="cpu"}`: 0,
	})
	s.SetNode(fakeNode{db: db, notReady: "no leader"})
	s.wantMetrics(t, map[string]float64{"ready": 0, "cluster_has_leader": 0})
	s.SetDB(db)
	if _, ok := s.scrape(t)["cluster_term"]; ok {
		t.Error("a single node exports cluster metrics")
	}
}

func node(db *weensydb.DB) *host.Host { return (*assembly.DB)(db).Host() }

// TestRequestsEndHolds checks that the event loops learn of every request, also on an open connection.
func TestRequestsEndHolds(t *testing.T) {
	t.Parallel()
	s, db := serve(t, Options{}), node(open(t, weensydb.Config{Cache: true}))
	s.SetHost(db, nil)
	dispatched := &db.ServerConfig().Gate.Dispatched
	for range 3 {
		before := dispatched.Load()
		if s.get("/healthz"); dispatched.Load() == before {
			t.Fatal("the request was not counted")
		}
	}
}
