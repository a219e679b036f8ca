package repository

// toolImports covers test suites, benchmarks, examples and build tools.
var toolImports = map[string]room{
	"internal/testutil/pty": {imports: why{"golang.org/x/sys/unix": "opens a pseudo-terminal"}},
	"test/repository": {
		tests: why{
			"weensydb": "docs/protocol.md's examples are played to it",
		},
	},
	"examples/embed": { // a module of its own
		imports: why{"weensydb": "it embeds the database"},
	},
	"examples/primes": {
		imports: why{
			"weensydb/dsm":    "shared regions",
			"weensydb/client": "the Go client",
		},
	},
	"examples/transfer": {
		imports: why{
			"weensydb/client":             "the two databases",
			"weensydb/commit/transaction": "what it shows",
		},
	},
	"examples/fileservice": {
		imports: why{
			"connectrpc.com/connect":               "the RPC runtime",
			"weensydb/client":                      "the database with the names",
			"weensydb/examples/fileservice/filepb": "the generated stubs",
			"weensydb/naming":                      "what it shows",
		},
		tests: why{
			"weensydb": "a real database",
		},
	},
	"examples/fileservice/filepb": {
		imports: why{
			"connectrpc.com/connect":                          "generated code",
			"google.golang.org/protobuf/reflect/protoreflect": "generated code",
			"google.golang.org/protobuf/runtime/protoimpl":    "generated code",
		},
	},
	"bench/rival": { // this and the next ones are a module of its own
		imports: why{
			"weensydb/internal/handshake":  "TLS and login as a client",
			"weensydb/internal/freeport":   "a port for each server",
			"github.com/prometheus/procfs": "memory, threads and load average",
			"weensydb/load":                "a server is a target",
			"golang.org/x/sys/unix":        "each has its processor",
		},
	},
	"bench/durable": {
		imports: why{
			"github.com/prometheus/procfs":      "CPU time of the machine",
			"weensydb/bench/rival":              "starts the servers",
			"weensydb/load":                     "the load on them",
			"github.com/hanwen/go-fuse/v2/fs":   "the disk whose syncs are slow",
			"github.com/hanwen/go-fuse/v2/fuse": "how it is mounted",
			"golang.org/x/sys/unix":             "what the standard library does not ask of a disk",
		},
	},
	"bench/profile": { // of the module of bench
		imports: why{
			"weensydb":                        "the server that is profiled",
			"weensydb/bench/rival":            "which processor it has",
			"weensydb/load":                   "the load on it",
			"github.com/google/pprof/profile": "reads what Go's profiler writes",
		},
	},
	"bench/matrix": {
		imports: why{
			"weensydb/bench/rival":  "starts the servers",
			"weensydb/load":         "the load on them",
			"golang.org/x/sys/unix": "the echo server",
		},
	},
	"deploy": { // a module of its own
		imports: why{
			"weensydb/internal/version":           "the default version",
			"github.com/goreleaser/nfpm/v2":       "describes a package",
			"github.com/goreleaser/nfpm/v2/deb":   "writes Debian packages",
			"github.com/goreleaser/nfpm/v2/files": "lists a package's contents",
		},
	},
	"test/crash": {
		tests: why{
			"weensydb/api": "the messages and stubs of the RPC API",
			"google.golang.org/protobuf/types/known/durationpb": "protobuf messages",
			"google.golang.org/protobuf/proto":                  "protobuf messages",
			"weensydb/internal/httpapi":                         "the HTTP listener",
			"weensydb":                                          "the server that is killed",
			"weensydb/client":                                   "transfers by two prepared transactions",
			"github.com/anishathalye/porcupine":                 "checks histories for linearizability",
		},
	},
	"bench/hitratio":    {imports: why{"weensydb/bench/rival": "starts the servers"}},
	"internal/freeport": {},
	"internal/testutil": { // all tests may import it
		imports: why{"weensydb/internal/freeport": "ports for tests"},
	},
	"internal/testutil/linear": {
		imports: why{"github.com/anishathalye/porcupine": "searches for a linearization"},
	},
	"test/report": {},
	"test/compat": {
		tests: why{
			"weensydb/stable":                     "the write-ahead log and its snapshots",
			"weensydb/internal/cluster/storage":   "a member's directory",
			"weensydb":                            "opens the directories of a release",
			"weensydb/peer":                       "opens its peer log",
			"weensydb/dsm":                        "attaches its shared memory",
			"weensydb/internal/cluster/transport": "loads its cluster key",
			"weensydb/commit/transaction":         "opens its transaction manager log",
		},
	},
	"bench/overhead": {
		imports: why{
			"weensydb/load":               "generates the load",
			"weensydb/internal/handshake": "TLS and login as a client",
			"weensydb/internal/freeport":  "a port for each server",
			"weensydb/bench/rival":        "starts and measures the servers",
		},
	},
	"internal/testutil/authtest": {
		imports: why{
			"weensydb/internal/auth": "certificates, users and rights",
		},
	},
	"internal/testutil/certs":  {},
	"internal/testutil/packet": {},
	"test/clients": {
		tests: why{
			"weensydb/internal/cli": "runs command lines",
		},
	},
	"internal/testutil/clustertest": {
		imports: why{
			"weensydb/internal/testutil":          "polling, seeds and ports",
			"weensydb/internal/setup":             "the defaults, limits and listeners that a Config resolves to",
			"weensydb/internal/cluster/transport": "the cluster key and the peer port",
			"weensydb/internal/cluster/storage":   "a member's directory",
			"weensydb/internal/cluster":           "a cluster node and its status",
			"weensydb":                            "the database and its Config",
		},
	},
	"bench/cluster": {
		imports: why{
			"weensydb/api": "the messages and stubs of the RPC API",
			"google.golang.org/grpc/credentials/insecure": "gRPC without TLS",
			"google.golang.org/grpc":                      "the gRPC client of both servers",
			"weensydb/load":                               "the load generator",
			"weensydb/internal/freeport":                  "free loopback ports",
			"weensydb/client":                             "the Go client",
			"weensydb/bench/rival":                        "starts and measures servers",
			"go.uber.org/zap":                             "silences etcd's client",
			"go.etcd.io/etcd/client/v3/concurrency":       "etcd's locks",
			"go.etcd.io/etcd/client/v3":                   "etcd's own client",
		},
	},
	"test/cluster": {
		tests: why{
			"weensydb/dsm":                        "shared regions",
			"google.golang.org/protobuf/proto":    "protobuf messages",
			"weensydb/api":                        "the messages and stubs of the RPC API",
			"connectrpc.com/connect":              "gRPC and JSON over HTTP",
			"weensydb/internal/engine":            "the Table with its clocks and background work",
			"weensydb/internal/cluster/transport": "the cluster key and the peer port",
			"weensydb/internal/cluster/storage":   "a member's directory",
			"weensydb/internal/cluster/group":     "entries, membership and checkpoints",
			"weensydb/internal/cluster":           "a cluster node and its status",
			"weensydb/internal/cli":               "runs the command line",
			"weensydb/client":                     "the Go client",
			"weensydb":                            "the database and its Config",
			"github.com/anishathalye/porcupine":   "checks linearizability",
		},
	},
}
