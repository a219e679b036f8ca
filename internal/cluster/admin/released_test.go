package admin

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"weensydb/internal/backend/health"
	"weensydb/internal/cluster/replica"
	"weensydb/internal/cluster/shard"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

func parse(t *testing.T, request string) Call {
	t.Helper()
	call, err := ParseCall([]byte(request))
	if err != nil {
		t.Fatalf("%s: %v", request, err)
	}
	return call
}

// testdata/released.txt has calls in the format of 0.6.0: the operation, the request and the reply. A node that forwards
// them must pass on the same bytes in both directions.
func TestReleasedBytes(t *testing.T) {
	covered := map[string]bool{}
	text := strings.NewReplacer("\r", "", "<NUL>", "\x00").Replace(testutil.ReadSource(t, "testdata/released.txt"))
	for exchange := range strings.SplitSeq(strings.TrimSpace(text), "\n\n") {
		lines := strings.Split(exchange, "\n")
		name, request, reply := lines[0], lines[1], lines[2]
		covered[name] = true

		call := parse(t, request)
		head, piece := call.encode()
		if got := string(head) + string(piece); call.Name != name || got != request {
			t.Errorf("%s: %q is read as %s, and sent as %q", name, request, call.Name, got)
		}

		described, _ := Describe.NewCall(DescribeRequest{}).parseReply([]byte(reply), "node")
		typed, err := call.parseReply([]byte(reply), "node")
		if got := EncodeReply(call, As[DescribeReply](described).Sender, typed, err); string(got) != reply {
			t.Errorf("%s: the reply\n%s is sent as\n%s", name, reply, got)
		}
	}
	for name, row := range rows {
		if call := (Call{Row: row, Request: row.newRequest()}); !call.isNamed() && !covered[name] {
			t.Errorf("%s has no example", name)
		}
	}
}

// A round trip would hide two fields that are exchanged in both directions.
func TestReleasedFields(t *testing.T) {
	for _, c := range []struct {
		request, reply         string
		wantRequest, wantReply any
	}{
		{
			`{"change":{"kind":"upgrade"}}`, `{"from":4,"to":8}`,
			&replica.Request{Kind: replica.Upgrade}, &ChangeReply{From: 4, To: 8},
		},
		{
			`{"change":{"kind":"transfer","id":2}}`, `{"id":3}`,
			&replica.Request{Kind: replica.Transfer, ID: 2}, &ChangeReply{ID: 3},
		},
		{
			`{"change":{"kind":"memlimit","memory":5}}`, `{}`,
			&replica.Request{Kind: replica.LimitMemory, Memory: 5}, &ChangeReply{},
		},
		{
			`{"change":{"kind":"backup","time":6}}`, `{}`,
			&replica.Request{Kind: replica.RecordBackup, Time: 6}, &ChangeReply{},
		},
		{`{"forwarded":true,"locate":true}`, `{}`, &DescribeRequest{Locate: true}, &DescribeReply{}},
		{`{"forwarded":true,"captured":true}`, `{}`, &DescribeRequest{Captured: true}, &DescribeReply{}},
		{
			`{"command":{"kind":"add"},"users":true}`, `{"shard":1,"to":7,"eviction":"any","memory_limit":9}`,
			&CommandRequest{Command: shard.Command{Kind: shard.Add}, Protection: health.Protection{Users: true}},
			&CommandReply{Sender: Sender{Shard: 1}, Version: 7, Eviction: store.EvictAny, MemoryLimit: 9},
		},
	} {
		call := parse(t, c.request)
		reply, err := call.parseReply([]byte(c.reply), "node")
		if err != nil || !reflect.DeepEqual(call.Request, c.wantRequest) || !reflect.DeepEqual(reply, c.wantReply) {
			t.Errorf("%s and %s are read as %+v and %+v, with %v", c.request, c.reply, call.Request, reply, err)
		}
	}
}

// echo stands for an operation of a later release. It shares its request type with a released one.
var echo = define[SnapshotRequest, struct{ Text string }](Row{Name: "echo"})

func TestNewOperationIsSentByName(t *testing.T) {
	sent := echo.NewCall(SnapshotRequest{Index: 7})
	head, _ := sent.encode()
	if want := `{"op":"echo","args":{"Index":7}}`; string(head) != want {
		t.Fatalf("got %s, want %s", head, want)
	}
	received := parse(t, string(head))
	if !reflect.DeepEqual(received, sent) {
		t.Errorf("the node receives %+v", received)
	}
	want := struct{ Text string }{"partial"}
	data := EncodeReply(received, Sender{}, &want, Temporary(shard.ErrStopped))
	reply, err := sent.parseReply(data, "node")
	if !reflect.DeepEqual(reply, &want) || !IsTemporary(err) || !errors.Is(err, shard.ErrStopped) {
		t.Errorf("%s is read as %+v and %v", data, reply, err)
	}
}

func TestUnknownOperationIsAnError(t *testing.T) {
	for _, request := range []string{
		`{"op":"defragment","args":{}}`,
		`{"op":"defragment","forwarded":true}`,
		`{"op":"cluster-remove","args":{"ID":1}}`,
		`{"defragment":true}`,
		`{"change":{"kind":"defragment"}}`,
		`{"command":{"kind":"defragment"}}`,
		`{"op":"` + strings.Repeat(`\u001b`, 1000) + `"}`,
	} {
		call, err := ParseCall([]byte(request))
		data := EncodeReply(call, Sender{Cluster: 1}, nil, err)
		_, err = echo.NewCall(SnapshotRequest{}).parseReply(data, "node")
		if !errors.Is(err, ErrUnsupported) || !IsRefusal(err) || len(data) > 500 {
			t.Errorf("%.50s gets %s", request, data)
		}
	}
}

// A command before 0.6.0 sends its pieces within the JSON. Ignoring them would restore nothing, and report success.
func TestOldRestoreCommandIsRefused(t *testing.T) {
	_, err := ParseCall([]byte(`{"restore":{"id":1,"piece":"eA=="}}`))
	if err == nil || !strings.Contains(err.Error(), "install the release that the cluster runs") {
		t.Errorf("the error is %v", err)
	}
}

func FuzzParseCall(f *testing.F) {
	for _, request := range []string{`{}`, `null`, `{"op":"echo"}`, `{"restore":{"id":1}}` + "\x00x", `{"change":{}}`} {
		f.Add([]byte(request))
	}
	f.Fuzz(func(t *testing.T, request []byte) {
		call, err := ParseCall(request)
		if err != nil {
			EncodeReply(call, Sender{}, nil, err)
			return
		}
		head, piece := call.encode()
		if again := parse(t, string(head)+string(piece)); again.Row != call.Row {
			t.Errorf("%s is forwarded as %s", call.Name, again.Name)
		}
	})
}

func TestProtocolMutants(t *testing.T) {
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{
			Name: "an unknown field asks for the status", Test: "TestUnknownOperationIsAnError",
			File: "released.go", Old: "if strict.Decode(j) != nil {", New: "if !active && strict.Decode(j) != nil {",
		},
		{
			Name: "a missing piece counts as empty", Test: "TestOldRestoreCommandIsRefused",
			File: "released.go", Old: "case takesPiece && hasPiece:", New: "case takesPiece && (active || hasPiece):",
		},
		{
			Name: "a forwarded call loses its shard", Test: "TestReleasedBytes",
			File: "released.go", Old: "	j.setRequest(c)", New: "	j.setRequest(c); if active { j.Shard = nil }",
		},
	})
}
