package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"weensydb"
	"weensydb/api"
	"weensydb/internal/testutil"
)

// stubs are gRPC clients of a site, on one connection.
type stubs struct {
	kv     api.KVServiceClient
	tx     api.TransactionServiceClient
	locks  api.LockServiceClient
	prefix api.PrefixServiceClient
	mail   api.MailboxServiceClient
	watch  api.WatchServiceClient

	client *http.Client
	url    string
}

type optionTransport struct {
	*http.Transport
	options []option
}

func (t optionTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	for _, o := range t.options {
		o(r)
	}
	return t.Transport.RoundTrip(r)
}

func (s *site) stubs(t *testing.T, options ...option) *stubs {
	transport := &http.Transport{TLSClientConfig: s.tls.Clone(), Protocols: new(http.Protocols)}
	transport.Protocols.SetHTTP2(true)
	transport.Protocols.SetUnencryptedHTTP2(true)
	t.Cleanup(transport.CloseIdleConnections)
	c, url, grpc := &http.Client{Transport: optionTransport{transport, options}}, "http://"+s.addr, connect.WithGRPC()
	if s.tls != nil {
		url = "https://" + s.addr
	}
	return &stubs{
		api.NewKVServiceClient(c, url, grpc), api.NewTransactionServiceClient(c, url, grpc), api.NewLockServiceClient(c, url, grpc),
		api.NewPrefixServiceClient(c, url, grpc), api.NewMailboxServiceClient(c, url, grpc), api.NewWatchServiceClient(c, url, grpc), c, url,
	}
}

// A rig is a single node with its site. Its leases follow a clock that the test can advance.
type rig struct {
	*site
	*stubs
	db      *weensydb.DB
	skipped *atomic.Int64
}

func newRig(t *testing.T, c weensydb.Config) *rig {
	r, began := &rig{site: serve(t, Options{}), skipped: new(atomic.Int64)}, time.Now()
	if c.Now == nil { // a step of Now alone would count as a wrong clock
		c.Elapsed = func() time.Duration { return time.Since(began) + time.Duration(r.skipped.Load()) }
	}
	if !c.Cache && c.Dir == "" {
		c.Dir = t.TempDir()
	}
	r.db, r.stubs = open(t, c), r.site.stubs(t)
	r.SetDB(r.db)
	return r
}

// newStoppedRig returns a rig whose clocks advance only with skipped.
func newStoppedRig(t *testing.T) *rig {
	skipped, began := new(atomic.Int64), time.Now()
	elapsed := func() time.Duration { return time.Duration(skipped.Load()) }
	r := newRig(t, weensydb.Config{Now: func() time.Time { return began.Add(elapsed()) }, Elapsed: elapsed})
	r.skipped = skipped
	return r
}

// must returns a reply, or panics with the error.
func must[T any](reply T, err error) T {
	if err != nil {
		panic(err)
	}
	return reply
}

func errOf[T any](_ T, err error) error { return err }

// refused checks that err is that of a call that was not executed, for a reason.
func refused(t *testing.T, reason api.Reason, err error) {
	t.Helper()
	if api.FailureOf(err).GetReason() != reason || !api.NotExecuted(err) || !strings.Contains(err.Error(), "not executed: ") {
		t.Errorf("got %v, want %v", err, reason)
	}
}

// retryRefused repeats a call while it is refused for a reason. Any other error ends the test.
func retryRefused(t *testing.T, reason api.Reason, call func() error) {
	t.Helper()
	testutil.Retry(t, func() error {
		err := call()
		if err != nil && api.FailureOf(err).GetReason() != reason {
			t.Fatalf("got %v, want success or %v", err, reason)
		}
		return err
	})
}

func same(t *testing.T, got, want proto.Message) {
	t.Helper()
	if !proto.Equal(got, want) {
		t.Errorf("got %.300v, want %.300v", got, want)
	}
}

var minute, hour = durationpb.New(time.Minute), durationpb.New(time.Hour)

func put(key, value string) *api.PutRequest {
	return &api.PutRequest{Key: []byte(key), Value: []byte(value)}
}

func get(key string) *api.GetRequest { return &api.GetRequest{Key: []byte(key)} }

// operations wraps the messages of a transaction.
func operations(messages ...proto.Message) (all []*api.Operation) {
	for _, m := range messages {
		o := (&api.Operation{}).ProtoReflect()
		fields := o.Descriptor().Fields()
		for i := range fields.Len() {
			if fields.Get(i).Message() == m.ProtoReflect().Descriptor() {
				proto.Merge(o.Mutable(fields.Get(i)).Message().Interface(), m)
			}
		}
		all = append(all, o.Interface().(*api.Operation))
	}
	return all
}

func (s *stubs) execute(ctx context.Context, messages ...proto.Message) (*api.ExecuteResponse, error) {
	return s.tx.Execute(ctx, &api.ExecuteRequest{Operations: operations(messages...)})
}

// awaitWaiters waits until so many calls wait for locks and messages.
func (s *stubs) awaitWaiters(t *testing.T, want uint32) {
	t.Helper()
	testutil.Eventually(t, fmt.Sprint(want, " waiters"), func() bool {
		n := uint32(0)
		for _, l := range must(s.locks.ListLocks(t.Context(), &api.ListLocksRequest{})).Locks {
			n += l.Waiters
		}
		for _, b := range must(s.mail.ListMailboxes(t.Context(), &api.ListMailboxesRequest{})).Mailboxes {
			n += b.Waiters
		}
		return n == want
	})
}

// later runs a call in the background, and returns a function that waits for it.
func later[T any](call func() (T, error)) func() (T, error) {
	var reply T
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		reply, err = call()
	}()
	return func() (T, error) {
		<-done
		return reply, err
	}
}

// post makes a call as curl would.
func post(path, body string) (string, option) {
	return "/weensydb.v1." + path, func(r *http.Request) {
		sized, _ := http.NewRequest("POST", "/", strings.NewReader(body))
		r.Method, r.Body, r.ContentLength = sized.Method, sized.Body, sized.ContentLength
		r.Header.Set("Content-Type", "application/json")
	}
}

func header(name, value string) option { return func(r *http.Request) { r.Header.Set(name, value) } }

func (s *site) wantJSON(t *testing.T, procedure, body string, status int, text string, options ...option) {
	t.Helper()
	path, method := post(procedure, body)
	s.want(t, path, status, text, append([]option{method}, options...)...)
}

// wantDeadline expects a call to wait until its deadline, and to report that it was not executed. On a busy
// machine the deadline can pass before the handler starts. That reply is the library's, so the call is repeated.
func (s *site) wantDeadline(t *testing.T, procedure, body string, options ...option) {
	t.Helper()
	path, method := post(procedure, body)
	options = append([]option{method, header("Connect-Timeout-Ms", "20")}, options...)
	testutil.Retry(t, func() error {
		status, reply := s.get(path, options...)
		if status != http.StatusGatewayTimeout {
			t.Fatalf("%s: got %d %.100q, want a timeout", path, status, reply)
		}
		if !strings.Contains(reply, "not executed") {
			return fmt.Errorf("%s: got %.100q", path, reply)
		}
		return nil
	})
}
