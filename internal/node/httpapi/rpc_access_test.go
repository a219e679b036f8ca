package httpapi

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"weensydb"
	"weensydb/api"
	"weensydb/internal/backend/auth"
	"weensydb/internal/node/httpapi/rpc"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/certs"
)

// guardedSite returns a site with a database and users.
func guardedSite(t *testing.T, f auth.Files) *site {
	g := guard(t, f)
	s := serve(t, Options{Settings: secured(g)})
	s.SetDB(open(t, weensydb.Config{Dir: t.TempDir(), Security: (*weensydb.Security)(g)}))
	return s
}

// sampleCalls are valid calls on the name "a", or "YQ==", with the rights that they need.
var sampleCalls = []struct{ procedure, body, rights string }{
	{"KVService/Get", `{"key":"YQ=="}`, "read"},
	{"KVService/Put", `{"key":"YQ=="}`, "write"},
	{"KVService/Delete", `{"key":"YQ=="}`, "write"},
	{"PrefixService/DeletePrefix", `{"prefix":"YQ=="}`, "write"},
	{"KVService/Touch", `{"key":"YQ=="}`, "write"},
	{"KVService/Increment", `{"key":"YQ=="}`, "read,write"},
	{"KVService/List", `{"prefix":"YQ=="}`, "read"},
	{"TreeService/CountKeys", `{"prefix":"YQ=="}`, "read"},
	{"ActivityService/GetActivity", `{}`, "admin"},
	{"AdminService/TakeSnapshot", `{}`, "admin"},
	{"TransactionService/Execute", `{"operations":[{"get":{"key":"YQ=="}}]}`, "read"},
	{"TransactionService/Execute", `{"operations":[{"check":{"key":"YQ=="}}]}`, "read"},
	{"TransactionService/Execute", `{"operations":[{"put":{"key":"YQ=="}}]}`, "write"},
	{"TransactionService/Execute", `{"operations":[{"exchange":{"key":"Yg==","otherKey":"YQ=="}}]}`, "read,write"},
	{"TransactionService/Execute", `{"operations":[{"fence":{"name":"a"}}]}`, "write"},
	{"TransactionService/Execute", `{"operations":[{"ack":{"mailbox":"a"}}]}`, "write"},
	{"TransactionService/Prepare", `{"name":"t","operations":[{"put":{"key":"YQ=="}}]}`, "write"},
	{"TransactionService/ListPrepared", `{}`, "read"},
	{"TransactionService/Commit", `{"name":"t"}`, "write"},
	{"TransactionService/Prepare", `{"name":"u","operations":[{"put":{"key":"YQ=="}}]}`, "write"},
	{"TransactionService/Abort", `{"name":"u"}`, "write"},
	{"LockService/Lock", `{"names":["b","a"],"ttl":"60s"}`, "write"},
	{"LockService/Renew", `{"name":"a","ttl":"60s"}`, "write"},
	{"LockService/Unlock", `{"name":"a"}`, "write"},
	{"LockService/ListLocks", `{"prefix":"a"}`, "read"},
	{"MailboxService/Send", `{"mailbox":"a"}`, "write"},
	{"MailboxService/Receive", `{"mailbox":"a"}`, "read,write"},
	{"MailboxService/Take", `{"mailbox":"a","ttl":"60s"}`, "read,write"},
	{"MailboxService/Ack", `{"mailbox":"a"}`, "write"},
	{"MessageService/Extend", `{"mailbox":"a","ttl":"60s"}`, "write"},
	{"MessageService/Release", `{"mailbox":"a"}`, "write"},
	{"QueueService/ReleaseAfter", `{"mailbox":"a","delay":"1s"}`, "write"},
	{"BacklogService/RemoveMessages", `{"mailbox":"a","last":1}`, "read,write"},
	{"QueueService/Peek", `{"mailbox":"a"}`, "read,write"},
	{"MailboxService/Ack", `{"lease":{"identity":"1","name":"a"}}`, "write"},
	{"TransactionService/Execute", `{"operations":[{"fence":{"lease":{"identity":"1","name":"a"}}}]}`, "write"},
	{"TransactionService/Execute", `{"operations":[{"send":{"mailbox":"a"}}]}`, "write"},
	{"TransactionService/Execute", `{"operations":[{"send":{"mailbox":"a","delay":"1s"}}]}`, "write"},
	{"MailboxService/ListMailboxes", `{"prefix":"a"}`, "read"},
}

func TestEveryCallNeedsRights(t *testing.T) {
	t.Parallel()
	s := guardedSite(t, auth.Files{AuthFile: authtest.File(t,
		"read secret read a b", "write secret write a b", "read,write secret read,write a b", "admin secret admin", "other secret read,write b")})
	covered := map[string]bool{"WatchService/Watch": true, "AdminService/TransferLeadership": true}
	for _, c := range sampleCalls {
		covered[c.procedure] = true
		s.wantJSON(t, c.procedure, c.body, 401, "REASON_UNAUTHENTICATED")
		for _, user := range []string{"read", "write", "admin"} {
			if user != c.rights {
				s.wantJSON(t, c.procedure, c.body, 403, "REASON_DENIED", as(user, "secret"))
			}
		}
		path, method := post(c.procedure, c.body)
		if status, body := s.get(path, method, as("other", "secret")); status != 403 && (body != "{}" || !strings.HasSuffix(path, "ListPrepared")) {
			t.Errorf("%s %s outside the prefixes: %d %s", c.procedure, c.body, status, body)
		}
		if status, body := s.get(path, method, as(c.rights, "secret")); status != 200 && (status == 403 || status == 401 || strings.Contains(body, "invalid_argument")) {
			t.Errorf("%s %s as %s: %d %s", c.procedure, c.body, c.rights, status, body)
		}
	}
	for _, user := range []string{"write", "admin", "other"} {
		for _, exact := range []bool{false, true} {
			stream := must(s.stubs(t, as(user, "secret")).watch.Watch(t.Context(), &api.WatchRequest{Prefix: []byte("a"), Exact: exact}))
			stream.Receive()
			refused(t, api.Reason_REASON_DENIED, stream.Err())
		}
	}
	for _, name := range rpc.Services() {
		service := must(protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(name))).(protoreflect.ServiceDescriptor)
		for i := range service.Methods().Len() {
			procedure := string(service.Name() + "/" + service.Methods().Get(i).Name())
			s.wantJSON(t, procedure, "{}", 401, "")
			if own := service.Name() == "NameService" || service.Name() == "StatusService"; !covered[procedure] && !own { // they have their own tests
				t.Errorf("%s has no sample call", procedure)
			}
		}
	}
}

func TestGrantsAndRequestIDsArePrivate(t *testing.T) {
	t.Parallel()
	s, ctx := guardedSite(t, auth.Files{AuthFile: authtest.File(t, "all secret read,write", "one secret read,write a")}), t.Context()
	all, one := s.stubs(t, as("all", "secret")), s.stubs(t, as("one", "secret"))
	fence := must(all.locks.Lock(ctx, &api.LockRequest{Names: []string{"a", "b"}, Ttl: hour})).Fence
	refused(t, api.Reason_REASON_DENIED, errOf(one.locks.Unlock(ctx, &api.UnlockRequest{Name: "a", Fence: fence})))
	refused(t, api.Reason_REASON_DENIED, errOf(one.execute(ctx, &api.Fence{Name: "a", Fence: fence})))
	m := &api.IncrementRequest{Key: []byte("a"), Delta: 1, Initial: new(uint64(1)), RequestId: "same"}
	if first, second := must(all.kv.Increment(ctx, m)).Value, must(one.kv.Increment(ctx, m)).Value; first != 1 || second != 2 {
		t.Errorf("two users with one request ID got %d and %d", first, second)
	}
}

func TestOnlyAdministratorsSeeWhoWaits(t *testing.T) {
	t.Parallel()
	s, ctx := guardedSite(t, auth.Files{AuthFile: authtest.File(t, "user secret read,write", "root secret read,admin")}), t.Context()
	user := s.stubs(t, as("user", "secret"))
	must(user.locks.Lock(ctx, &api.LockRequest{Names: []string{"a"}, Ttl: hour}))
	for i, names := range [][]string{{"a", "b"}, {"a"}} {
		go user.locks.Lock(ctx, &api.LockRequest{Names: names, Ttl: hour, Wait: hour})
		user.awaitWaiters(t, uint32(i+1))
	}
	for name, want := range map[string]string{"user": "", "root": "user"} {
		queue := must(s.stubs(t, as(name, "secret")).locks.ListLocks(ctx, &api.ListLocksRequest{})).Locks[0].Queue
		if len(queue) != 2 || queue[0].Locks != 2 || queue[1].Locks != 1 || queue[0].User != want || (queue[0].Address != "") != (want != "") ||
			queue[0].Waited.AsDuration()+queue[0].WaitLeft.AsDuration() != hour.AsDuration() {
			t.Errorf("%s sees %v", name, queue)
		}
	}
}

func TestReloadEndsCallsThatLostRights(t *testing.T) {
	t.Parallel()
	file := authtest.File(t, "kept secret read,write", "demoted secret read,write")
	s, ctx := guardedSite(t, auth.Files{AuthFile: file}), t.Context()
	kept, demoted := s.stubs(t, as("kept", "secret")), s.stubs(t, as("demoted", "secret"))
	stream := must(demoted.watch.Watch(ctx, &api.WatchRequest{}))
	stream.Receive()
	var waits []func() (*api.ReceiveResponse, error)
	for _, user := range []*stubs{demoted, kept} {
		waits = append(waits, later(func() (*api.ReceiveResponse, error) {
			return user.mail.Receive(ctx, &api.ReceiveRequest{Mailbox: "m", Wait: hour})
		}))
	}
	kept.awaitWaiters(t, 2)
	authtest.Write(t, file, "kept secret read,write", "demoted secret read,write other")
	if err := s.guard.Reload(); err != nil {
		t.Fatal(err)
	}
	for stream.Receive() {
	}
	refused(t, api.Reason_REASON_DENIED, stream.Err())
	refused(t, api.Reason_REASON_DENIED, errOf(waits[0]()))
	must(kept.mail.Send(ctx, &api.SendRequest{Mailbox: "m"}))
	must(waits[1]())
}

func TestCallsOverTLS(t *testing.T) {
	t.Parallel()
	ca := certs.NewCA(t)
	own := ca.Issue("server")
	s := guardedSite(t, auth.Files{TLSCert: own.CertFile, TLSKey: own.KeyFile, TLSClientCA: ca.CertFile, AuthFile: authtest.File(t, "writer - write")})
	s.tls = ca.Client(ca.Issue("stranger"))
	refused(t, api.Reason_REASON_UNAUTHENTICATED, errOf(s.stubs(t).kv.Put(t.Context(), put("k", ""))))
	s.tls = ca.Client(ca.Issue("writer"))
	must(s.stubs(t).kv.Put(t.Context(), put("k", "")))
}

func TestDisableDump(t *testing.T) {
	t.Parallel()
	r := newRig(t, weensydb.Config{DisableDump: true})
	refused(t, api.Reason_REASON_DENIED, errOf(r.kv.List(t.Context(), &api.ListRequest{})))
	for _, exact := range []bool{false, true} {
		stream := must(r.watch.Watch(t.Context(), &api.WatchRequest{Prefix: []byte("k"), Exact: exact}))
		if stream.Receive() != exact {
			t.Errorf("exact %v: %v", exact, stream.Err())
		}
	}
}

func TestOtherPagesAreKeptOut(t *testing.T) {
	t.Parallel()
	r, body := newRig(t, weensydb.Config{Cache: true}), `{"key":"aGk="}`
	r.wantJSON(t, "KVService/Put", body, 403, "other web pages", header("Origin", "http://example.com"))
	r.wantJSON(t, "KVService/Put", body, 403, "other web pages", header("Origin", "http://127.0.0.1:1"))
	r.wantJSON(t, "KVService/Put", body, 403, "other web pages", header("Origin", "null"))
	r.wantJSON(t, "KVService/Put", body, 403, "other web pages", header("Sec-Fetch-Site", "same-site"))
	r.wantJSON(t, "KVService/Put", body, 403, "use localhost", withHost("example.com"), header("Origin", "http://example.com"))
	r.wantJSON(t, "KVService/Put", body, 403, "use localhost", withHost("example.com"))
	r.wantJSON(t, "KVService/Put", body, 403, "use localhost", withHost("db"), header("Origin", "http://db"))
	r.wantJSON(t, "KVService/Get", body, 404, "", withHost("db"))
	r.wantJSON(t, "KVService/Put", body, 415, "", header("Content-Type", "text/plain"))
	r.wantJSON(t, "KVService/Get", body, 404, "")
	r.wantJSON(t, "KVService/Put", body, 200, "", header("Origin", "http://"+r.addr))

	// On another address, programs may use a DNS name, but pages may not.
	exposed := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1)})
	for origin, want := range map[string]int{"": 200, "http://db.example.com": 403} {
		req := httptest.NewRequestWithContext(exposed, "POST", "http://db.example.com/", nil)
		req.Header.Set("Origin", origin)
		if status, _ := r.checkOrigin(req); status != want {
			t.Errorf("origin %q: %d, want %d", origin, status, want)
		}
	}
}

func TestNoRPC(t *testing.T) {
	t.Parallel()
	s := serve(t, Options{NoRPC: true})
	s.SetDB(open(t, weensydb.Config{Cache: true}))
	for _, r := range s.routes() {
		if r.rule == callers {
			s.want(t, r.pattern, 403, "start the server with --rpc")
		}
	}
	s.want(t, "/metrics", 200, "")
}

func TestHealthService(t *testing.T) {
	t.Parallel()
	s := serve(t, Options{Settings: secured(guard(t, auth.Files{AuthFile: authtest.File(t, "user secret read")}))})
	check := func(body string, status int, text string) {
		t.Helper()
		_, method := post("", body)
		s.want(t, "/grpc.health.v1.Health/Check", status, text, method)
	}
	check("{}", 200, "NOT_SERVING")
	s.wantJSON(t, "KVService/Get", "{}", 503, "not executed: the server is recovering", as("user", "secret"))
	s.SetDB(open(t, weensydb.Config{Cache: true}))
	check(`{"service":"weensydb.v1.KVService"}`, 200, `STATUS_SERVING"`)
	check(`{"service":"other"}`, 404, "")
}

func TestReadersStoreNoResults(t *testing.T) {
	t.Parallel()
	s := guardedSite(t, auth.Files{AuthFile: authtest.File(t, "reader secret read")})
	reader := s.stubs(t, as("reader", "secret"))
	must(reader.tx.Execute(t.Context(), &api.ExecuteRequest{Operations: operations(get("k")), RequestId: "id"}))
	if position := must(reader.kv.List(t.Context(), &api.ListRequest{})).Position; position != 0 {
		t.Errorf("a user without the write right has logged %d records", position)
	}
}
