package httpapi

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/proto"

	"weensydb"
	"weensydb/api"
	"weensydb/internal/testutil"
)

// oneConnection returns a client that waits for a free stream instead of opening another connection.
func (s *site) oneConnection(t *testing.T) *http.Client {
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	c := must(transport.NewClientConn(t.Context(), "http", s.addr))
	t.Cleanup(func() { c.Close() })
	return &http.Client{Transport: c}
}

func TestWaitsBlockNoCall(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	const each = 1100 // more than the streams of a new connection
	r := newRig(t, weensydb.Config{Memory: 1 << 30})
	client, grpc := r.oneConnection(t), connect.WithGRPC()
	watches, locks := api.NewWatchServiceClient(client, r.url, grpc), api.NewLockServiceClient(client, r.url, grpc)
	var waiting sync.WaitGroup
	defer waiting.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	hang := time.AfterFunc(testutil.Timeout, cancel) // limits each call, and not their sum
	defer hang.Stop()
	must(locks.Lock(ctx, &api.LockRequest{Names: []string{"l"}, Ttl: hour}))
	for i := range each {
		hang.Reset(testutil.Timeout)
		stream, err := watches.Watch(ctx, &api.WatchRequest{Prefix: []byte("other")})
		if err != nil || !stream.Receive() {
			t.Fatalf("watch %d did not start: %v", i, err)
		}
		waiting.Go(func() { locks.Lock(ctx, &api.LockRequest{Names: []string{"l"}, Ttl: hour, Wait: hour}) })
	}
	r.awaitWaiters(t, each)
	hang.Reset(testutil.Timeout)
	_, err := api.NewKVServiceClient(client, r.url, grpc).Put(ctx, put("k", "v"))
	testutil.Must(t, err)
}

// A reverse proxy sends the requests of all its clients on the same connections.
func TestProtocolsShareAConnection(t *testing.T) {
	t.Parallel()
	r := newRig(t, weensydb.Config{Cache: true})
	client := r.oneConnection(t)
	for _, protocol := range []connect.ClientOption{
		connect.WithGRPC(), connect.WithGRPCWeb(), connect.WithProtoJSON(), connect.WithClientOptions(),
		connect.WithClientOptions(connect.WithGRPC(), connect.WithProtoJSON()),
	} {
		kv := api.NewKVServiceClient(client, r.url, protocol)
		cas := must(kv.Put(t.Context(), put("k", "v"))).Cas
		same(t, must(kv.Get(t.Context(), get("k"))).Item, &api.Item{Key: []byte("k"), Value: []byte("v"), Cas: cas, Size: 1})
		refused(t, api.Reason_REASON_INVALID, errOf(kv.Get(t.Context(), get(""))))
	}
	page := must(client.Get(r.url + "/"))
	defer page.Body.Close()
	if kind := page.Header.Get("Content-Type"); !strings.HasPrefix(kind, "text/html") {
		t.Errorf("the console's page has the type %q", kind)
	}
}

func TestMalformedGRPCCalls(t *testing.T) {
	t.Parallel()
	r := newRig(t, weensydb.Config{Cache: true})
	message := string(must(proto.Marshal(put("k", "v"))))
	valid := envelope(len(message)) + message
	for _, c := range []struct{ body, field, value, status string }{
		{"", "", "", "3"},
		{valid[:3], "", "", "3"},
		{envelope(len(message)+1) + message, "", "", "3"},
		{valid + valid, "", "", "3"},
		{"\x01" + valid[1:], "", "", "3"},
		{envelope(1) + "\xff", "", "", "3"},
		{envelope(1 << 30), "", "", "3"},
		{valid, "Grpc-Encoding", "gzip", "12"},
		{valid, "Grpc-Timeout", "1", "3"},
		{valid, "Grpc-Timeout", "1x", "3"},
		{valid, "Grpc-Timeout", "0n", "4"},
	} {
		if status := r.grpcStatus(t, c.body, c.field, c.value); status != c.status {
			t.Errorf("%q with %s %s got status %q, want %s", c.body, c.field, c.value, status, c.status)
		}
	}
	refused(t, api.Reason_REASON_NOT_FOUND, errOf(r.kv.Get(t.Context(), get("k"))))
	for _, timeout := range []string{"99999999H", "1H", "1M", "60S", "60000m", "60000000u"} {
		if status := r.grpcStatus(t, valid, "Grpc-Timeout", timeout); status != "0" {
			t.Errorf("a timeout of %s got status %q", timeout, status)
		}
	}
}

// grpcStatus sends the body of a put, with a further field unless that is empty.
func (r *rig) grpcStatus(t *testing.T, body, field, value string) string {
	request := must(http.NewRequestWithContext(t.Context(), "POST", r.url+api.KVServicePutProcedure, strings.NewReader(body)))
	request.Header.Set("Content-Type", "application/grpc")
	if field != "" {
		request.Header.Set(field, value)
	}
	response := must(r.stubs.client.Do(request))
	defer response.Body.Close()
	must(io.ReadAll(response.Body))
	return response.Trailer.Get("Grpc-Status")
}
