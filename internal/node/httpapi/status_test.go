package httpapi

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weensydb"
	"weensydb/api"
	"weensydb/internal/backend"
	"weensydb/internal/backend/auth"
	"weensydb/internal/base/version"
	"weensydb/internal/cluster/admin"
	"weensydb/internal/node/httpapi/rpc"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
)

func (s *stubs) status() api.StatusServiceClient { return api.NewStatusServiceClient(s.client, s.url) }

func (s *stubs) register(t *testing.T, name, address string, load uint32) {
	must(api.NewNameServiceClient(s.client, s.url).Register(t.Context(), &api.RegisterRequest{Name: name, Address: address, Load: load, Ttl: hour}))
}

var anyPort = []string{"127.0.0.1:0"}

func requestsIn(h *api.Histogram) (n uint64) {
	for _, count := range h.Counts {
		n += count
	}
	return n
}

// heat reads a key until it is the hottest. The rig needs a memcache listener.
func (r *rig) heat(t *testing.T, key string) {
	testutil.Eventually(t, "a hot key", func() bool {
		converse(t, r.db, strings.Repeat("get "+key+"\r\n", 1000))
		hot := must(r.status().ListHotKeys(t.Context(), &api.ListHotKeysRequest{})).Keys
		return len(hot) > 0 && string(hot[0].Key) == key && hot[0].Requests >= 300
	})
}

func TestStatusCounts(t *testing.T) {
	testutil.NeedFineClock(t)
	t.Parallel()
	r, ctx := newRig(t, weensydb.Config{SlowThreshold: time.Nanosecond, Memcache: anyPort}), t.Context()
	must(r.kv.Put(ctx, put("k\xff", "v")))
	must(r.kv.Get(ctx, get("k\xff")))
	must(r.mail.Send(ctx, &api.SendRequest{Mailbox: "m"}))
	refused(t, api.Reason_REASON_NOT_FOUND, errOf(r.kv.Get(ctx, get("missing"))))

	s := must(r.status().GetStatus(ctx, &api.GetStatusRequest{}))
	got := []uint64{
		requestsIn(s.Requests["read"]), requestsIn(s.Requests["write"]), requestsIn(s.Requests["coordination"]),
		s.Hits, s.Misses, s.Items, uint64(s.Messages), s.SlowRequests, s.Position,
	}
	if want := []uint64{2, 1, 1, 1, 1, 1, 1, 4, must(r.db.Position(ctx))}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if len(s.LatencyBounds)+1 != len(s.Requests["read"].Counts) || s.ItemBytes == 0 || s.MemoryBytes < s.ItemBytes || s.MemoryLimitBytes < s.MemoryBytes {
		t.Errorf("inconsistent status: %v", s)
	}
	if s.Connections == 0 {
		t.Error("the caller's connection is not counted")
	}
	var logged []string
	for _, e := range must(r.status().ListSlowRequests(ctx, &api.ListSlowRequestsRequest{})).Requests {
		logged = append(logged, e.Commands[0]+" "+string(e.Key))
		if !strings.HasPrefix(e.Client, "tcp:127.0.0.1:") || e.Duration.AsDuration() < e.FsyncWait.AsDuration() {
			t.Errorf("slow request %v", e)
		}
	}
	if want := []string{"get missing", "send m", "get k\xff", "set k\xff"}; !slices.Equal(logged, want) {
		t.Errorf("the slow log has %q, want %q", logged, want)
	}
	r.heat(t, "k\xff")
}

func TestPollingLeavesTheStatisticsAlone(t *testing.T) {
	t.Parallel()
	r := newRig(t, weensydb.Config{SlowThreshold: time.Nanosecond})
	r.register(t, "web", "10.0.0.1:80", 7)
	before := must(r.status().GetStatus(t.Context(), &api.GetStatusRequest{}))
	for _, procedure := range []string{
		"StatusService/GetSession", "StatusService/ListHotKeys", "StatusService/ListSlowRequests", "StatusService/GetCluster",
		"KVService/List", "LockService/ListLocks", "MailboxService/ListMailboxes", "TransactionService/ListPrepared",
	} {
		r.wantJSON(t, procedure, "{}", 200, "")
	}
	r.wantJSON(t, "NameService/ListNames", "{}", 200, `"load":7`)
	after := must(r.status().GetStatus(t.Context(), &api.GetStatusRequest{}))
	after.Uptime, after.Connections = before.Uptime, before.Connections
	same(t, after, before)
}

func TestStatusRights(t *testing.T) {
	t.Parallel()
	s := guardedSite(t, auth.Files{AuthFile: authtest.File(t, "read secret read a b", "write secret write", "admin secret admin")})
	for procedure, right := range map[string]string{"GetStatus": "read", "GetCluster": "read", "ListHotKeys": "admin", "ListSlowRequests": "admin", "GetSession": ""} {
		s.wantJSON(t, "StatusService/"+procedure, "{}", 401, "")
		for _, user := range []string{"read", "write", "admin"} {
			status := 403
			if right == user || right == "" {
				status = 200
			}
			s.wantJSON(t, "StatusService/"+procedure, "{}", status, "", as(user, "secret"))
		}
	}
	session := func(c *stubs) *api.GetSessionResponse {
		reply := must(c.status().GetSession(t.Context(), &api.GetSessionRequest{}))
		if time.Since(reply.Time.AsTime()).Abs() > time.Hour {
			t.Errorf("the time is %v", reply.Time)
		}
		reply.Time = nil
		return reply
	}
	same(t, session(s.stubs(t, as("read", "secret"))), &api.GetSessionResponse{
		User: "read", Rights: []string{"read"}, Prefixes: [][]byte{[]byte("a"), []byte("b")}, Version: version.String(), MaxItemSize: 1 << 20,
	})

	r := newRig(t, weensydb.Config{Cache: true, DisableDump: true})
	same(t, session(r.stubs), &api.GetSessionResponse{
		Rights: []string{"read", "write", "admin"}, Version: version.String(), Cache: true, ListingDisabled: true, MaxItemSize: 1 << 20,
	})
	r.wantJSON(t, "StatusService/GetStatus", "{}", 200, "")
	r.wantJSON(t, "StatusService/ListHotKeys", "{}", 403, "disabled")
	r.wantJSON(t, "StatusService/ListSlowRequests", "{}", 403, "disabled")
}

type surveyingNode struct {
	fakeNode
	survey func() admin.Status
}

func (n surveyingNode) Survey(context.Context) admin.Status { return n.survey() }

func TestConcurrentCallsShareASurvey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var surveys atomic.Int64
		h := rpc.New(rpc.Options{Rules: fakeNode{}.ServerConfig().Rules(), Member: surveyingNode{survey: func() admin.Status {
			surveys.Add(1)
			time.Sleep(time.Second)
			return admin.Status{Leader: 1, Nodes: []admin.NodeStatus{{ID: 2, Role: admin.Follower, Lag: 5}}}
		}}})
		ask := func(timeout time.Duration, want string) {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, "POST", api.StatusServiceGetClusterProcedure, strings.NewReader("{}"))
			r.Header.Set("Content-Type", "application/json")
			if h.Serve(w, r, backend.Host{}, rpc.Caller{}); !strings.Contains(w.Body.String(), want) {
				t.Errorf("got %s, want %s", w.Body, want)
			}
		}
		for round := range int64(2) {
			ask(time.Millisecond, "deadline_exceeded") // the first caller gives up, and the others still get its survey
			var calls sync.WaitGroup
			for range 5 {
				calls.Go(func() { ask(time.Minute, `"lag":"5"`) })
			}
			if calls.Wait(); surveys.Load() != round+1 {
				t.Errorf("%d surveys in %d rounds", surveys.Load(), round+1)
			}
		}
	})
}

func TestConsoleFiles(t *testing.T) {
	t.Parallel()
	s := serve(t, Options{}) // the page loads during recovery too
	for path, kind := range map[string]string{"/": "text/html", "/console/main.js": "text/javascript", "/console/console.css": "text/css"} {
		response := must(http.Get("http://" + s.addr + path))
		response.Body.Close()
		h := response.Header
		if policy := h.Get("Content-Security-Policy"); !strings.HasPrefix(h.Get("Content-Type"), kind) || h.Get("X-Content-Type-Options") != "nosniff" ||
			!strings.HasPrefix(policy, "default-src 'none';") || !strings.Contains(policy, "frame-ancestors 'none'") || strings.Contains(policy, "unsafe") {
			t.Errorf("%s: %v", path, h)
		}
		s.want(t, path, 403, wrongHost, withHost("rebound.example"))
	}
	for _, path := range []string{"/main.js", "/console/", "/console/index.html", "/console/missing.js", "/console/..%2fconsole.go", "/static/main.js"} {
		s.want(t, path, 404, "")
	}
}
