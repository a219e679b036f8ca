package naming_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"weensydb"
	"weensydb/api"
	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/config"
	"weensydb/internal/node/assembly"
	"weensydb/internal/node/httpapi"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/authtest"
	"weensydb/internal/testutil/clustertest"
)

// listenHTTP starts an HTTP listener. Its clients log in if they have a user.
func listenHTTP(t *testing.T, guard *auth.Guard) (s *httpapi.Server, dial func(user string) api.NameServiceClient) {
	l := testutil.Listen(t)
	s = httpapi.Serve(l, httpapi.Options{Settings: config.Settings{Security: (*config.Security)(guard), Logger: slog.New(slog.DiscardHandler)}})
	t.Cleanup(func() { s.Close() })
	return s, func(user string) api.NameServiceClient {
		if user != "" {
			user += ":secret@"
		}
		hc := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
		return api.NewNameServiceClient(hc, "http://"+user+l.Addr().String())
	}
}

func openRPC(t *testing.T, c weensydb.Config) (*weensydb.DB, func(user string) api.NameServiceClient) {
	db := openDB(t, c)
	s, dial := listenHTTP(t, (*auth.Guard)(c.Security))
	s.SetHost((*assembly.DB)(db).Host(), nil)
	return db, dial
}

func describeRPC(endpoints []*api.Endpoint) string {
	var words []string
	for _, e := range endpoints {
		words = append(words, fmt.Sprintf("%s=%d", e.Address, e.Load))
	}
	return strings.Join(words, " ")
}

func registerRPC(t *testing.T, names api.NameServiceClient, name, addr string, load uint32, ttl time.Duration) error {
	_, err := names.Register(t.Context(), &api.RegisterRequest{Name: name, Address: addr, Load: load, Ttl: durationpb.New(ttl)})
	return err
}

// watchRPC returns a function that receives the next message of a WatchName call.
func watchRPC(t *testing.T, names api.NameServiceClient, name string) (next func() (string, error)) {
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Timeout)
	t.Cleanup(cancel)
	stream, err := names.WatchName(ctx, &api.WatchNameRequest{Name: name})
	must(t, err)
	t.Cleanup(func() { stream.Close() })
	return func() (string, error) {
		if !stream.Receive() {
			return "", stream.Err()
		}
		return describeRPC(stream.Msg().Endpoints), nil
	}
}

func wantNext(t *testing.T, next func() (string, error), want string) {
	t.Helper()
	if got, err := next(); got != want || err != nil {
		t.Fatalf("WatchName sends %q, %v; want %q", got, err, want)
	}
}

func TestRPCInteroperates(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	db, dial := openRPC(t, weensydb.Config{})
	names := dial("")
	next, expect := watchRPC(t, names, "files"), watch(t, db, "files")
	both := func(want string) {
		t.Helper()
		wantNext(t, next, want)
		expect(want)
		if reply, err := names.Resolve(ctx, &api.ResolveRequest{Name: "files"}); err != nil || describeRPC(reply.Endpoints) != want {
			t.Fatalf("Resolve: %v, %v; want %q", reply, err, want)
		}
	}
	both("")
	register(t, db, "files", "go:1", 5)
	both("go:1=5")
	must(t, registerRPC(t, names, "files", "rpc:1", 9, longTTL))
	both("go:1=5 rpc:1=9")
	must(t, registerRPC(t, names, "files", "rpc:1", 1, longTTL))
	both("rpc:1=1 go:1=5")
	for range 2 {
		_, err := names.Deregister(ctx, &api.DeregisterRequest{Name: "files", Address: "go:1"})
		must(t, err)
	}
	both("rpc:1=1")

	must(t, db.Close())
	if _, err := next(); api.FailureOf(err).GetReason() != api.Reason_REASON_UNAVAILABLE {
		t.Errorf("after the database has closed: %v", err)
	}
}

func TestRPCLeaseExpires(t *testing.T) {
	t.Parallel()
	_, dial := openRPC(t, weensydb.Config{})
	names := dial("")
	for seen := ""; seen == ""; { // on a busy machine the lease can end before the first message
		must(t, registerRPC(t, names, "files", "a:1", 1, shortTTL))
		next := watchRPC(t, names, "files")
		var err error
		seen, err = next()
		if must(t, err); seen != "" {
			wantNext(t, next, "")
		}
	}
}

func TestRPCListNames(t *testing.T) {
	t.Parallel()
	db, dial := openRPC(t, weensydb.Config{})
	for _, name := range []string{"a", "a.b", "a-c", "ab", "a0", "b"} {
		register(t, db, name, "x:1", 1)
		register(t, db, name, "y:1", 0)
	}
	var pages []string
	for request := (&api.ListNamesRequest{Prefix: "a", PageSize: 2}); len(pages) == 0 || request.PageToken != ""; {
		reply, err := dial("").ListNames(t.Context(), request)
		must(t, err)
		page := ""
		for _, s := range reply.Services {
			if page += "(" + s.Name + ")"; describeRPC(s.Endpoints) != "y:1=0 x:1=1" || s.Endpoints[0].Ttl.AsDuration() < longTTL/2 {
				t.Errorf("listed: %v", s)
			}
		}
		pages, request.PageToken = append(pages, page), reply.NextPageToken
	}
	if got := strings.Join(pages, " "); got != "(a)(a-c) (a.b)(a0) (ab)" {
		t.Errorf("pages: %s", got)
	}
}

// writeErrors and readErrors return the errors of all calls for a name.
func writeErrors(t *testing.T, names api.NameServiceClient, name, addr string) []error {
	registerErr := registerRPC(t, names, name, addr, 0, longTTL)
	_, err := names.Deregister(t.Context(), &api.DeregisterRequest{Name: name, Address: addr})
	return []error{registerErr, err}
}

func readErrors(t *testing.T, names api.NameServiceClient, name string) []error {
	_, resolveErr := names.Resolve(t.Context(), &api.ResolveRequest{Name: name})
	_, listErr := names.ListNames(t.Context(), &api.ListNamesRequest{Prefix: name + "/"})
	_, watchErr := watchRPC(t, names, name)()
	return []error{resolveErr, listErr, watchErr}
}

func wantRefused(t *testing.T, want api.Reason, errs ...error) {
	t.Helper()
	for i, err := range errs {
		if api.FailureOf(err).GetReason() != want || !api.NotExecuted(err) {
			t.Errorf("call %d: %v, want %v", i+1, err, want)
		}
	}
}

func TestRPCRefusals(t *testing.T) {
	t.Parallel()
	_, dial := openRPC(t, weensydb.Config{})
	names := dial("")
	wantRefused(t, api.Reason_REASON_INVALID, readErrors(t, names, "a b")...)
	wantRefused(t, api.Reason_REASON_INVALID, writeErrors(t, names, "", "a:1")...)
	wantRefused(t, api.Reason_REASON_INVALID, writeErrors(t, names, "files", "a")...)
	_, err := names.ListNames(t.Context(), &api.ListNamesRequest{PageToken: "!"})
	wantRefused(t, api.Reason_REASON_INVALID, err, registerRPC(t, names, "files", "a:1", 0, -time.Second), registerRPC(t, names, "files", "a:1", 0, 1))

	_, dial = openRPC(t, weensydb.Config{Cache: true})
	wantRefused(t, api.Reason_REASON_NO_LOG, append(readErrors(t, dial(""), "files"), writeErrors(t, dial(""), "files", "a:1")...)...)
}

func TestRPCRights(t *testing.T) {
	t.Parallel()
	file := authtest.File(t, "server secret write services/files/", "reader secret read services/files/")
	security, err := weensydb.LoadSecurity(weensydb.SecurityFiles{AuthFile: file})
	must(t, err)
	_, dial := openRPC(t, weensydb.Config{Security: security})
	server, reader := dial("server"), dial("reader")
	next := watchRPC(t, reader, "files")
	wantNext(t, next, "")
	for load := range uint32(2) { // the renewal needs no read right
		must(t, registerRPC(t, server, "files", "a:1", load, longTTL))
		wantNext(t, next, fmt.Sprint("a:1=", load))
	}
	for _, err := range readErrors(t, reader, "files") {
		must(t, err)
	}
	wantRefused(t, api.Reason_REASON_DENIED, writeErrors(t, reader, "files", "a:1")...)
	wantRefused(t, api.Reason_REASON_DENIED, writeErrors(t, server, "files2", "a:1")...)
	wantRefused(t, api.Reason_REASON_DENIED, readErrors(t, server, "files")...)
	wantRefused(t, api.Reason_REASON_DENIED, readErrors(t, reader, "files2")...)

	authtest.Write(t, file, "reader secret read other/")
	must(t, security.Reload())
	_, err = next()
	wantRefused(t, api.Reason_REASON_DENIED, err)
}

func TestRPCOnFollower(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	cluster := clustertest.StartCalm(t, 3, nil)
	var names api.NameServiceClient
	for _, m := range cluster.Members {
		s, dial := listenHTTP(t, nil)
		if s.SetHost(m.Node.Host, m.Node); m == cluster.Follower() {
			names = dial("")
		}
	}
	next := watchRPC(t, names, "files")
	wantNext(t, next, "")
	must(t, registerRPC(t, names, "files", "a:1", 3, longTTL))
	wantNext(t, next, "a:1=3")

	cluster.Leader().Stop()
	must(t, registerRPC(t, names, "files", "b:1", 4, longTTL))
	wantNext(t, next, "a:1=3 b:1=4") // the watch continues at the next leader
}
