package httpapi

import (
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weensydb"
	"weensydb/api"
	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/config"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/clustertest"
)

const takeSnapshot, transferLeadership = "AdminService/TakeSnapshot", "AdminService/TransferLeadership"

func TestAdminCallsAreGuardedAndLogged(t *testing.T) {
	t.Parallel()
	log := must(os.Create(filepath.Join(t.TempDir(), "log")))
	defer log.Close()
	g := guard(t, auth.Files{AuthFile: authtest.File(t, "root secret admin", "app secret read,write")})
	s, root := serve(t, Options{Settings: config.Settings{Security: (*config.Security)(g), Logger: slog.New(slog.NewTextHandler(log, nil))}}), as("root", "secret")
	s.SetDB(open(t, weensydb.Config{Dir: t.TempDir(), Security: (*weensydb.Security)(g)}))
	for _, procedure := range []string{takeSnapshot, transferLeadership} {
		s.wantJSON(t, procedure, "{}", 403, "permission denied", as("app", "secret"))
		s.wantJSON(t, procedure, "{}", 403, "other web pages", root, header("Sec-Fetch-Site", "cross-site"))
	}
	s.wantJSON(t, takeSnapshot, "{}", 200, `"bytes"`, root)
	s.wantJSON(t, transferLeadership, `{"node":2}`, 400, "single node", root)
	app, page := as("app", "secret"), header("Origin", "http://"+s.addr)
	s.wantJSON(t, takeSnapshot, "{}", 401, "required")
	s.wantJSON(t, "PrefixService/DeletePrefix", `{"prefix":"YQo="}`, 200, "{", app)
	s.wantJSON(t, "TransactionService/Abort", `{"name":"stuck"}`, 200, "{", app)
	s.wantJSON(t, "LockService/Unlock", `{"name":"broken","fence":1}`, 400, "not executed", app, page)
	s.wantJSON(t, "LockService/Unlock", `{"name":"routine","fence":1}`, 400, "not executed", app)
	s.wantJSON(t, "KVService/Get", `{"key":"YQ=="}`, 403, "permission denied", root)
	s.want(t, "/metrics", 403, "permission denied", root)
	s.Close()
	logged := string(must(os.ReadFile(log.Name())))
	for _, line := range []string{
		`completed" action=snapshot remote=tcp:\S+ user=root`, `failed" action=transfer-leadership to=2 .* user=root err=`,
		`denied" action=AdminService/TakeSnapshot remote=tcp:\S+ user=app`, `denied" action=AdminService/TransferLeadership remote=tcp:\S+\n`,
		`completed" action=delete_prefix prefix="a\\n" remote=tcp:\S+ user=app`, `requested" action=abort name=stuck .* user=app`,
		`requested" action=unlock name=broken .* user=app`, `denied" action=KVService/Get .* user=root`, `denied" action="GET /metrics" .* user=root`,
	} {
		if !regexp.MustCompile(line).MatchString(logged) || strings.Contains(logged, "routine") {
			t.Errorf("want %s, and no routine call, in:\n%s", line, logged)
		}
	}
	newRig(t, weensydb.Config{Cache: true}).wantJSON(t, takeSnapshot, "{}", 400, "has no snapshots")
}

func TestTransfersThatAreRefused(t *testing.T) {
	t.Parallel()
	s, db := serve(t, Options{}), open(t, weensydb.Config{Cache: true})
	survey := admin.Status{Leader: 1, Nodes: []admin.NodeStatus{{ID: 1, Voter: true}, {ID: 2, Voter: true, Role: admin.Unreachable}, {ID: 3}}}
	for _, c := range []struct {
		node   fakeNode
		body   string
		status int
		want   string
	}{
		{fakeNode{survey: survey}, `{}`, 400, "node 0 is not a voter"},
		{fakeNode{survey: survey}, `{"node":3}`, 400, "node 3 is not a voter"},
		{fakeNode{survey: survey}, `{"node":2}`, 503, "node 2 is unreachable"},
		{fakeNode{survey: survey}, `{"node":1,"shard":7}`, 400, "the cluster has no shard 7"},
		{fakeNode{survey: survey, notReady: "it has no users"}, `{"node":1}`, 503, "this node is not ready"},
		{fakeNode{survey: admin.Status{Nodes: survey.Nodes}}, `{"node":1}`, 503, "no leader"},
		{shardedNode(nil), `{"node":1}`, 400, "the cluster has several shards"},
	} {
		c.node.db = db
		s.SetNode(c.node)
		s.wantJSON(t, transferLeadership, c.body, c.status, "not executed: "+c.want)
	}
}

// The calls arrive at shard 0, which has one voter. Shard 1 has three.
func TestAdminCallsAcrossShards(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	c, s, ctx := clustertest.StartSharded(t, 1, 1, nil), serve(t, Options{}), t.Context()
	s.SetNode(c.Leader().Node)
	c.AddShard(1, 3)
	c.AwaitVoters(4)
	c.AwaitBalance()
	calls, keys := s.stubs(t), []string{c.KeyOn(0, "k"), c.KeyOn(1, "k")}
	service := api.NewAdminServiceClient(calls.client, calls.url)
	must(calls.execute(ctx, put(keys[0], "old"), put(keys[1], "old")))
	must(calls.tx.Prepare(ctx, &api.PrepareRequest{Name: "t", Operations: operations(put(keys[0], "new"), put(keys[1], "new"))}))

	// The part on shard 1 has an internal name, which a client can neither list nor abort.
	list := must(calls.tx.ListPrepared(ctx, &api.ListPreparedRequest{})).Transactions
	if len(list) != 1 || list[0].Name != "t" || list[0].KeyCount != 2 {
		t.Errorf("prepared: %v", list)
	}
	for _, internal := range []string{store.BriefPromise, store.ClientPromise} {
		refused(t, api.Reason_REASON_INVALID, errOf(calls.tx.Abort(ctx, &api.AbortRequest{Name: internal + "1.1"})))
	}
	must(calls.tx.Abort(ctx, &api.AbortRequest{Name: "t"}))
	for _, key := range keys {
		if value := must(calls.kv.Get(ctx, get(key))).GetItem().GetValue(); string(value) != "old" {
			t.Errorf("%s is %q after the abort", key, value)
		}
	}

	must(service.TakeSnapshot(ctx, &api.TakeSnapshotRequest{}))
	if s.scrape(t)["snapshots_total"] == 0 {
		t.Error("shard 0 has taken no snapshot")
	}
	testutil.Eventually(t, "the chosen voter leads", func() bool { // in real time, a pause can cause an election
		var next *clustertest.Member
		retryRefused(t, api.Reason_REASON_UNAVAILABLE, func() error {
			next = c.FollowerOf(1)
			return errOf(service.TransferLeadership(ctx, &api.TransferLeadershipRequest{Node: next.Status().ID, Shard: new(uint32(1))}))
		})
		return c.LeaderOf(1) == next
	})
}
