package httpapi

import (
	"strings"
	"testing"

	"weensydb"
	"weensydb/api"
	"weensydb/internal/backend/activity"
	"weensydb/internal/backend/auth"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/clustertest"
)

func (s *stubs) activity(t *testing.T) *api.GetActivityResponse {
	return must(api.NewActivityServiceClient(s.client, s.url).GetActivity(t.Context(), &api.GetActivityRequest{}))
}

func TestMonitoringOfASharedCluster(t *testing.T) {
	t.Parallel()
	g := guard(t, auth.Files{AuthFile: authtest.File(t, "shop secret read,write", "root secret read,admin")})
	quotas := must(weensydb.LoadQuotas(testutil.TempFile(t, `"cart\xff" 4KiB`+"\nfrozen 0B\n")))
	c := clustertest.StartCalm(t, 3, func(c *weensydb.Config) {
		c.Security, c.Quotas = (*weensydb.Security)(g), quotas
	})
	root, shop := as("root", "secret"), as("shop", "secret")
	sites := map[*clustertest.Member]*site{}
	for _, m := range c.Members {
		sites[m] = serve(t, Options{Settings: secured(g), MetricsNames: true})
		sites[m].SetNode(m.Node)
		must(sites[m].stubs(t, shop).kv.Put(t.Context(), put("cart\xffprivate", strings.Repeat("v", 1000))))
		testutil.Eventually(t, "the quota is enforced", func() bool { return m.Counters().Quotas[0].Counted })
	}
	follower, tooLarge := sites[c.Follower()], put("cart\xffprivate", strings.Repeat("v", 5000))
	refused(t, api.Reason_REASON_NO_MEMORY, errOf(follower.stubs(t, shop).kv.Put(t.Context(), tooLarge)))

	report := follower.stubs(t, root).activity(t)
	if u := report.Users[0]; u.Name != "shop" || u.Requests != 4 || len(report.Nodes) != 3 {
		t.Errorf("the users are %v, on the nodes %v", report.Users, report.Nodes)
	}
	used := uint64(c.Leader().Counters().Quotas[0].Used())
	same(t, report.Quotas[0], &api.QuotaUsage{
		Prefix: []byte("cart\xff"), LimitBytes: 4096, RefusedWrites: 1,
		UsedBytes: used, UnevictableBytes: used, TotalUsedBytes: used,
	})

	sites[c.Leader()].wantMetrics(t, map[string]float64{
		`refused_writes_total{reason="quota"}`: 1, `quota_refused_writes_total{prefix="cart\\xff"}`: 1,
		"quota_fullest_ratio": float64(used) / 4096, `user_requests_total{user="shop"}`: 1,
	}, root)
	must(follower.stubs(t, shop).kv.Get(t.Context(), get("cart\xffprivate"))) // for the hit ratio
	testutil.Eventually(t, "a round trip is measured", func() bool {
		for _, samples := range c.Leader().RoundTrips() {
			if samples.Micros > 0 {
				return true
			}
		}
		return false
	})
	must(follower.stubs(t, shop).mail.Send(t.Context(), &api.SendRequest{Mailbox: "jobs", Body: []byte("x")}))
	awaitHealthCheck(t, c.Leader().ServerConfig().Health)
	sites[c.Leader()].wantMetrics(t, map[string]float64{`backlog_messages{mailbox="jobs"}`: 1}, root)
	if _, body := follower.get("/metrics", root); strings.Contains(body, "weensydb_mailbox_") {
		t.Error("a follower exports the backlog")
	}
	var scrapes []string
	for _, s := range sites {
		s.wantMetrics(t, map[string]float64{`refused_writes_total{reason="no_memory"}`: 0}, root)
		_, body := s.get("/metrics", root)
		if strings.Contains(body, "private") {
			t.Error("the metrics name a key")
		}
		scrapes = append(scrapes, body)
	}
	t.Run("dashboard", func(t *testing.T) { testDashboard(t, scrapes) })
}

// markup is a valid key and a valid name of a lock. If it became an element, it would fail to load and run.
const markup = `<img/src=x/onerror=alert(1)><b/id=injected>&amp;"'`

// busyNode is shardedNode with activity. Shard 1 also has a node that does not answer, and one that hides its keys.
func busyNode(db *weensydb.DB) fakeNode {
	n := shardedNode(db)
	for i := range 2 {
		n.survey.Nodes[i].Activity = &activity.Report{
			Users: []activity.User{
				{Name: []byte("shop"), Connections: 12, Requests: 4000}, {Name: []byte(markup), Requests: 7},
			},
			Quotas: []activity.Quota{
				{Prefix: []byte("cart:\xff"), Size: 64 << 20, Used: 24 << 20 << i, Unevictable: 1 << 20, Refused: 2},
				{Prefix: []byte(markup), Size: 1 << 20, Counting: true},
			},
			HotKeys: []activity.HotKey{{Key: []byte("cart:1"), Requests: 900, Rate: 20}},
		}
	}
	n.survey.Nodes = append(n.survey.Nodes,
		admin.NodeStatus{ID: 2, Shard: new(1), Address: "b2:6164", Role: admin.Unreachable, Error: "no answer"},
		admin.NodeStatus{ID: 3, Shard: new(1), Address: "b3:6164", Activity: &activity.Report{HidesKeys: true}})
	return n
}

func TestDisableDumpHidesTheKeysOfOtherNodes(t *testing.T) {
	t.Parallel()
	s := serve(t, Options{})
	s.SetNode(busyNode(open(t, weensydb.Config{Cache: true, DisableDump: true})))
	if report := s.stubs(t).activity(t); len(report.HotKeys) > 0 || len(report.Users) != 2 {
		t.Errorf("got %v", report)
	}
}
