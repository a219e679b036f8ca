//go:build integration

package cli

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"weensydb"
	"weensydb/client"
	"weensydb/internal/backend/config"
	"weensydb/internal/cli"
	"weensydb/internal/node/assembly"
	"weensydb/internal/node/httpapi"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/dbtest"
	"weensydb/internal/wire"
)

// rpcCalls has a procedure and its request in each row. "aw==" is the key "k".
var rpcCalls = [][2]string{
	{"KVService/Get", `{"key":"aw=="}`},
	{"KVService/Put", `{"key":"aw=="}`},
	{"KVService/Put", `{"key":"aw==","requestId":"id"}`},
	{"KVService/Delete", `{"key":"aw=="}`},
	{"KVService/Increment", `{"key":"aw==","delta":1}`},
	{"KVService/Touch", `{"key":"aw=="}`},
	{"KVService/List", `{}`},
	{"PrefixService/DeletePrefix", `{"prefix":"aw=="}`},
	{"TreeService/CountKeys", `{}`},
	{"TransactionService/Execute", `{"operations":[{"get":{"key":"aw=="}},{"touch":{"key":"aw=="}}]}`},
	{"TransactionService/Prepare", `{"name":"t","operations":[{"touch":{"key":"aw=="}}]}`},
	{"TransactionService/Commit", `{"name":"t"}`},
	{"TransactionService/Abort", `{"name":"t"}`},
	{"TransactionService/ListPrepared", `{}`},
	{"LockService/Lock", `{"names":["l"],"ttl":"1s"}`},
	{"LockService/Renew", `{"name":"l","fence":1,"ttl":"1s"}`},
	{"LockService/Unlock", `{"name":"l","fence":1}`},
	{"LockService/ListLocks", `{}`},
	{"MailboxService/Send", `{"mailbox":"box"}`},
	{"MailboxService/Receive", `{"mailbox":"box"}`},
	{"MailboxService/Take", `{"mailbox":"box","ttl":"1s"}`},
	{"MailboxService/Ack", `{"mailbox":"box","number":1,"token":1}`},
	{"MessageService/Extend", `{"mailbox":"box","number":1,"token":1,"ttl":"1s"}`},
	{"MessageService/Release", `{"mailbox":"box","number":1,"token":1}`},
	{"QueueService/ReleaseAfter", `{"mailbox":"box","number":1,"token":1,"delay":"1s"}`},
	{"QueueService/Peek", `{"mailbox":"box"}`},
	{"BacklogService/RemoveMessages", `{"mailbox":"box","last":1}`},
	{"TransactionService/Execute", `{"operations":[{"send":{"mailbox":"box"}}]}`},
	{"MailboxService/ListMailboxes", `{}`},
	{"NameService/Register", `{"name":"n","address":"a:1","ttl":"10s"}`},
	{"NameService/Deregister", `{"name":"n","address":"a:1"}`},
	{"NameService/Resolve", `{"name":"n"}`},
	{"NameService/ListNames", `{}`},
}

// callsWithoutStatus are streams, or concern the node.
var callsWithoutStatus = []string{
	"WatchService/Watch", "NameService/WatchName", "AdminService/TakeSnapshot", "AdminService/TransferLeadership",
	"StatusService/GetSession", "StatusService/GetStatus", "StatusService/GetCluster", "StatusService/ListHotKeys",
	"StatusService/ListSlowRequests", "ActivityService/GetActivity",
}

var negativeReason = regexp.MustCompile(`REASON_(NOT_FOUND|EXISTS|CAS_MISMATCH|BUSY|LEASE_LOST)`)

func rpcProbes(t *testing.T, db *assembly.DB) (probes []probe) {
	listener := testutil.Listen(t)
	site := httpapi.Serve(listener, httpapi.Options{Settings: config.Settings{Logger: slog.New(slog.DiscardHandler)}})
	t.Cleanup(func() { site.Close() })
	site.SetHost(db.Host(), nil)
	web := &http.Client{Transport: new(http.Transport), Timeout: testutil.Timeout}
	t.Cleanup(web.CloseIdleConnections)

	var all, covered []string
	for _, call := range rpcCalls {
		procedure, request := call[0], call[1]
		covered = append(covered, procedure)
		probes = append(probes, probe{procedure + " " + request, func() (verdict, string) {
			url := fmt.Sprintf("http://%s/weensydb.v1.%s", listener.Addr(), procedure)
			response, err := web.Post(url, "application/json", strings.NewReader(request))
			check(t, err)
			defer response.Body.Close()
			body, err := io.ReadAll(response.Body)
			check(t, err)
			switch {
			case response.StatusCode == http.StatusOK:
				return succeeded, string(body)
			case negativeReason.Match(body):
				return negative, string(body)
			case !strings.Contains(string(body), "REASON_") && !strings.Contains(string(body), "outcome unknown"):
				t.Fatalf("%s %s has not reached the backend: %s", procedure, request, body)
			}
			return failed, string(body)
		}})
	}
	protoregistry.GlobalFiles.RangeFilesByPackage("weensydb.v1", func(file protoreflect.FileDescriptor) bool {
		for i := range file.Services().Len() {
			service := file.Services().Get(i)
			for j := range service.Methods().Len() {
				all = append(all, fmt.Sprint(service.Name(), "/", service.Methods().Get(j).Name()))
			}
		}
		return true
	})
	wantRows(t, "procedure", all, covered, callsWithoutStatus)
	return probes
}

func embeddedProbes(t *testing.T, db *assembly.DB) []probe {
	return methodProbes(t, (*weensydb.DB)(db))
}

func clientProbes(t *testing.T, db *assembly.DB) []probe {
	return methodProbes(t, dbtest.Connect(t, client.Config{Addr: db.Host().Addr(wire.Memcache)}))
}

// methodsWithoutRow use only the methods that have one, or get no status.
var methodsWithoutRow = []string{"Mutex", "Election", "Recache", "Watch", "Position", "Identity", "Ping", "Close"}

func errorOf[T any](_ T, err error) error { return err }

func methodProbes(t *testing.T, db client.Database) (probes []probe) {
	ctx := t.Context()
	var all, covered []string
	add := func(method string, call func() error) {
		covered = append(covered, method)
		probes = append(probes, probe{method, func() (verdict, string) {
			err := call()
			return judgeError(method, err), fmt.Sprint(err)
		}})
	}
	for _, o := range append(dbtest.OperationsOn("k"), dbtest.All("k")) {
		add(o.Name, func() error { return o.Call(ctx, db) })
	}
	add("List", func() (err error) {
		for _, err = range db.List(ctx, client.Range{Prefix: "k", KeysOnly: true}) {
		}
		return err
	})
	add("DeletePrefix", func() error { return errorOf(db.DeletePrefix(ctx, "k")) })
	add("Stats", func() error { return errorOf(db.Stats(ctx)) })
	add("Prepare", func() error {
		return db.Prepare(ctx, "t", []string{"k"}, func(tx *client.Tx) error { return tx.Set("k", nil) })
	})
	add("CommitPrepared", func() error { return db.CommitPrepared(ctx, "t") })
	add("AbortPrepared", func() error { return db.AbortPrepared(ctx, "t") })
	add("Prepared", func() error { return errorOf(db.Prepared(ctx)) })
	add("Locks", func() error { return errorOf(db.Locks(ctx, "")) })
	add("Mailbox", func() error { return errorOf(db.Mailbox("box").TryReceive(ctx)) })
	for _, op := range []wire.Op{wire.Lock, wire.Renew, wire.Unlock, wire.Send, wire.Take, wire.Ack, wire.Lease} {
		add("Coordinator", func() error {
			request := &wire.Coordination{Op: op, Names: []string{"l"}, Number: 1, Token: 1, TTL: 1000}
			return errorOf(db.Coordinator().Coordinate(ctx, ctx, request))
		})
	}
	for method := range reflect.TypeFor[client.Database]().Methods() {
		all = append(all, method.Name)
	}
	wantRows(t, "method", all, covered, methodsWithoutRow)
	return probes
}

func judgeError(method string, err error) verdict {
	negatives := []error{client.ErrNotFound, client.ErrNotStored, client.ErrExists, client.ErrBusy, client.ErrEmpty, client.ErrLost}
	switch {
	case err == nil && strings.HasSuffix(method, "Multi"): // these ignore missing keys
		return negative
	case err == nil:
		return succeeded
	case slices.ContainsFunc(negatives, func(target error) bool { return errors.Is(err, target) }):
		return negative
	}
	return failed
}

var negativeOutput = regexp.MustCompile(`NOT_FOUND|NOT_STORED|EXISTS|EMPTY|BUSY|LOST`)

// commandsWithoutRow run a program, a stream or several requests, or concern a node or its files.
var commandsWithoutRow = []string{
	"lock", "elect", "take", "move", "register", "watch", "cli", "bench", "backup", "export", "import",
	"serve", "proxy", "memcached", "health", "snapshot", "ping", "version", "cluster", "user", "restore", "verify", "inspect",
	"archive", "peer", "lab", "completion", "setup", "top",
}

// commandProbes runs the commands that send one request. Those that run a program use the Go client.
func commandProbes(t *testing.T, db *assembly.DB) (probes []probe) {
	var all, covered []string
	for _, line := range []string{
		"get k", "set k v", "add k v", "delete k", "exch k j", "cas k a b", "incr k", "decr k", "touch k 1s", "ttl k",
		"send box m", "recv box", "commit t", "abort t", "keys", "locks", "mailboxes", "prepared", "stats",
		"delete --prefix k", "purge locks l", "purge mailboxes box", "resolve n", "txn < set k v",
		"delete --prefix k --dry-run", "keys --summary",
		"send box m --delay 1s", "txn < send box m", "txn < ack box 1 2", "peek box --number 1", "locks --long", "mailboxes --long",
	} {
		arguments, input, _ := strings.Cut(line, " < ")
		covered = append(covered, strings.Fields(arguments)[0])
		probes = append(probes, probe{line, func() (verdict, string) {
			o := clitest.Invoke(t, input, append(strings.Fields(arguments), "--server", db.Host().Addr(wire.Memcache))...)
			output := o.Stdout + o.Stderr
			switch {
			case o.Code == 2:
				t.Fatalf("%s: %s", line, output)
			case o.Code == 0:
				return succeeded, output
			case negativeOutput.MatchString(output):
				return negative, output
			}
			return failed, output
		}})
	}
	for _, command := range cli.Parser().Model.Children {
		all = append(all, command.Name)
	}
	wantRows(t, "command", all, covered, commandsWithoutRow)
	return probes
}
