package httpapi

import (
	"strings"
	"testing"
	"time"

	"weensydb"
	"weensydb/api"
	"weensydb/internal/backend"
	"weensydb/internal/backend/auth"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/slowscan"
	"weensydb/internal/wire"
)

func TestUserLimitCoversCalls(t *testing.T) {
	t.Parallel()
	users := authtest.File(t, "app secret read,write", "other secret write", "root secret read,write,admin")
	g, ctx := guard(t, auth.Files{AuthFile: users}), t.Context()
	db := open(t, weensydb.Config{
		Dir: t.TempDir(), Memcache: []string{"127.0.0.1:0"}, Security: (*weensydb.Security)(g),
		MaxConnsPerUser: 2, DisableFlushAll: true,
	})
	s := serve(t, Options{Settings: secured(g)})
	s.SetDB(db)
	connect := func(user string) *stubs { return s.stubs(t, as(user, "secret")) }

	streaming, idle := connect("app"), connect("app")
	for range 2 {
		stream := must(streaming.watch.Watch(ctx, &api.WatchRequest{Prefix: []byte("none")}))
		if !stream.Receive() {
			t.Fatal(stream.Err())
		}
	}
	refused(t, api.Reason_REASON_OVERLOADED, errOf(streaming.kv.Put(ctx, put("k", ""))))
	must(idle.kv.Put(ctx, put("k", strings.Repeat("v", 10_000))))
	refused(t, api.Reason_REASON_OVERLOADED, errOf(connect("app").kv.Put(ctx, put("k", ""))))
	testutil.Talk(t, testutil.Dial(t, db.MemcacheAddr()), "auth app secret\r\n", wire.ErrManyUserConns+"\r\n")
	for _, user := range []string{"other", "root", "root", "root"} {
		must(connect(user).prefix.DeletePrefix(ctx, &api.DeletePrefixRequest{Prefix: []byte("k")}))
	}

	testutil.Eventually(t, "the place is free", func() bool {
		idle.client.Transport.(optionTransport).CloseIdleConnections()
		return node(db).Counters().Server.Users[0].Connections == 1
	})
	app := node(db).Counters().Server.Users[0]
	if app.Requests != 3 || app.RefusedConnections != 3 || app.BytesRead < 10_000 || app.BytesWritten == 0 {
		t.Errorf("the load is %+v", app)
	}
	must(connect("app").kv.Put(ctx, put("k", "")))
}

func TestSlowCallThroughAFollower(t *testing.T) {
	testutil.NeedFineClock(t)
	t.Parallel()
	c := clustertest.StartCalm(t, 3, func(c *weensydb.Config) { c.SlowThreshold = time.Nanosecond })
	s := serve(t, Options{})
	s.SetNode(c.Follower().Node)
	must(s.stubs(t).kv.Put(t.Context(), put("k", "")))
	s.wantJSON(t, "StatusService/ListSlowRequests", "{}", 200, `"forwardWait"`)
}

func TestWaitForAHeldKeyIsNotForwarding(t *testing.T) {
	t.Parallel()
	c := clustertest.StartCalm(t, 1, func(c *weensydb.Config) { c.SlowThreshold = time.Nanosecond })
	s := serve(t, Options{})
	s.SetNode(c.Leader().Node)
	must(s.stubs(t).tx.Prepare(t.Context(), &api.PrepareRequest{Name: "t", Operations: operations(put("a", ""))}))
	s.wantDeadline(t, "KVService/Put", `{"key":"YQ=="}`)
	_, log := s.get(post("StatusService/ListSlowRequests", "{}"))
	if !strings.Contains(log, `"set"`) || strings.Contains(log, "forwardWait") {
		t.Errorf("the slow log is %s", log)
	}
}

func TestListingsPause(t *testing.T) {
	var slow slowscan.Backend
	r := routedRig(t, func(engine backend.Backend) (backend.Backend, func()) {
		slow.Backend = engine
		return &slow, func() {}
	})
	slow.WantPauses(t, func() {
		refused(t, api.Reason_REASON_UNAVAILABLE, errOf(r.kv.List(t.Context(), &api.ListRequest{})))
	})
}
