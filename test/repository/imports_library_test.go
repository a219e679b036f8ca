package repository

// libraryImports covers the database, its client and the protocol libraries.
var libraryImports = map[string]room{
	".": {
		imports: why{
			"weensydb/internal/admission": "connection limits and the buffer budget",
			"weensydb/internal/direct":    "calls without a session",
			"weensydb/internal/setup":     "the defaults, limits and listeners that a Config resolves to",
			"weensydb/internal/counters":  "counters for monitoring",
			"weensydb/internal/auth":      "certificates, users and rights",
			"weensydb/internal/engine":    "executes the requests",
			"weensydb/internal/watch":     "the events and errors of a watch",
			"weensydb/internal/rlimit":    "the descriptor limit lowers MaxConns",
			"weensydb/internal/version":   "the reply to version",
			"weensydb/client":             "items, options and errors are the same inside a program and on the network",
			"weensydb/lockcheck":          "no lock is held while a listener is opened",
			"weensydb/listen":             "sockets that somebody has left behind, and who can reach them",
			"weensydb/lock":               "requests about locks and mailboxes",
			"weensydb/server":             "sessions on the listeners",
			"weensydb/stable":             "the options of the write-ahead log",
			"weensydb/store":              "requests and results",
			"weensydb/wire":               "which dialect a listener speaks",
		},
	},
	"internal/engine": {
		imports: why{
			"weensydb/internal/counters": "counters for monitoring",
			"weensydb/internal/disk":     "a backup is streamed when the disk is full",
			"weensydb/internal/keyqueue": "the order of requests for held keys",
			"weensydb/internal/watch":    "delivers changes to watchers",
			"weensydb/client":            "the errors of a Caller",
			"weensydb/lockcheck":         "the lock that Close waits for",
			"weensydb/lock":              "the limits of mailboxes, the list of locks",
			"weensydb/server":            "it is the Executor of sessions",
			"weensydb/stable":            "the write-ahead log of a single node",
			"weensydb/store":             "the Table",
			"weensydb/wire":              "which keys are valid",
		},
		tests: why{
			"weensydb/internal/rusage": "CPU time in a benchmark",
			"weensydb/sim":             "a disk that loses what was not synced",
		},
	},
	"test/embedded": {
		tests: why{
			"weensydb":           "the API under test",
			"weensydb/lockcheck": "Open refuses to run under a lock",
			"weensydb/stable":    "reads backups",
			"weensydb/store":     "reads the items in them",
		},
	},
	"internal/watch": {
		imports: why{
			"weensydb/lockcheck": "its lock is taken under those of the Table",
			"weensydb/store":     "the effects that become events",
		},
		tests: why{"weensydb/lock": "a Table with prepared transactions"},
	},
	"internal/rlimit":  {},
	"internal/version": {},
	"internal/keyqueue": {
		imports: why{"weensydb/store": "the requests and holders", "weensydb/lockcheck": "its lock"},
		tests:   why{"weensydb/lock": "a Table with prepared transactions"},
	},
	"internal/rawsock": {},
	"client": {
		imports: why{
			"weensydb/internal/rawsock":   "cheaper reads and writes of sockets",
			"weensydb/internal/handover":  "the socket below TLS",
			"weensydb/internal/handshake": "TLS and login as a client",
			"weensydb/wire":               "requests to bytes, bytes to replies",
		},
		tests: why{
			"weensydb":           "the server, and the database that a program has in it: one suite runs against both",
			"weensydb/stable":    "restores a backup",
			"go.uber.org/goleak": "no goroutine stays behind",
		},
	},
	"server": {
		imports: why{
			"weensydb/internal/admission": "connection limits and the buffer budget",
			"weensydb/internal/direct":    "calls without a session",
			"weensydb/internal/handover":  "passing an accepted connection to a Server",
			"weensydb/internal/watch":     "the events of a watch",
			"weensydb/internal/rusage":    "CPU time in stats",
			"weensydb/internal/counters":  "counters for monitoring",
			"weensydb/internal/auth":      "certificates, users and rights",
			"weensydb/lockcheck":          "its lock, and that none is held at a socket call",
			"weensydb/wire":               "bytes to requests, results to bytes",
			"weensydb/store":              "what a request asks of the Table",
			"weensydb/lock":               "what it asks of locks and mailboxes",
			"golang.org/x/sys/unix":       "io_uring",
		},
		tests: why{
			"weensydb/stable":                         "the write-ahead log and its snapshots",
			"weensydb/internal/engine":                "the Table with its clocks and background work",
			"weensydb":                                "system tests open the whole database",
			"github.com/bradfitz/gomemcache/memcache": "a client that people use",
			"go.uber.org/goleak":                      "no goroutine stays behind",
		},
	},
	"load": {
		imports: why{
			"weensydb/internal/handshake":             "TLS and login as a client",
			"github.com/prometheus/procfs":            "CPU time of a process",
			"weensydb/internal/quantity":              "sizes such as 4Ki",
			"github.com/HdrHistogram/hdrhistogram-go": "latencies of every operation, in little memory",
			"golang.org/x/sys/unix":                   "epoll, so that the generator takes little of the machine",
		},
		tests: why{
			"weensydb": "the server that it is tried on",
		},
	},
	"store": {
		imports: why{
			"weensydb/internal/binread": "parses records",
			"weensydb/lock":             "the state of locks and mailboxes, which a Table owns",
			"weensydb/lockcheck":        "locks that have an order",
			"golang.org/x/sys/unix":     "memory that the collector does not know",
		},
		tests: why{
			"weensydb/internal/cluster/group":   "entries, membership and checkpoints",
			"github.com/anishathalye/porcupine": "checks histories for linearizability",
			"pgregory.net/rapid":                "the model test shrinks what it finds",
		},
		never: why{
			"net":          "a Table knows no socket",
			"os":           "a Table knows no file",
			"math/rand/v2": "no randomness decides anything",
		},
	},
	"internal/binread": {},
	"lock": {
		imports: why{"weensydb/internal/binread": "parses effects"},
		tests: why{
			"pgregory.net/rapid": "the model test shrinks what it finds",
		},
		never: why{
			"net":          "it knows no client",
			"os":           "it knows no file",
			"time":         "time is passed in",
			"sync":         "its owner guards it",
			"math/rand/v2": "no randomness decides anything",
		},
	},
	"internal/disk": {
		imports: why{
			"golang.org/x/sys/unix":    "free space and file attributes",
			"golang.org/x/sys/windows": "write-through renames",
		},
	},
	"stable": {
		imports: why{
			"weensydb/internal/binread":        "parses records",
			"weensydb/internal/disk":           "directories, renames and free space on each platform",
			"weensydb/lockcheck":               "its lock, and that none is held at a file call",
			"github.com/klauspost/compress/s2": "the blocks of a snapshot are shorter, at hundreds of MB a second",
		},
		tests: why{
			"weensydb/sim": "a disk that loses what was not synced",
		},
		never: why{
			"net": "a log knows no socket",
		},
	},
	"listen":     {},
	"machine":    {},
	"peer/clock": {},
	"commit": {
		imports: why{
			"weensydb/machine": "its coordinator and its worker are protocol cores",
		},
		tests: why{
			"weensydb/lab": "the world in which they are searched and explored, and its invariants",
			"weensydb/sim": "the searches and explorations",
		},
		never: why{
			"net":          "messages in, messages out",
			"os":           "the log is an effect",
			"sync":         "a core has one owner",
			"math/rand/v2": "no randomness decides anything",
		},
	},
	"dsm": {
		imports: why{
			"golang.org/x/sys/windows": "mapped memory and file locks",
			"golang.org/x/sys/unix":    "mapped memory and file locks",
			"weensydb/client":          "the Go client",
		},
		tests: why{
			"go.uber.org/goleak": "no goroutine stays behind",
			"weensydb":           "a real database",
		},
	},
	"peer/byzantine": {
		imports: why{
			"weensydb/internal/binread": "parsing binary records",
			"weensydb/machine":          "the interface of a core",
		},
		tests: why{
			"weensydb/sim":       "the simulator",
			"weensydb/peer/node": "the size limit of a message",
		},
	},
	"naming": {
		imports: why{
			"weensydb/client":            "the types and errors of a database",
			"weensydb/internal/registry": "how names are stored",
			"weensydb/wire":              "the requests for a lease",
		},
		tests: why{
			"weensydb":                  "a real database",
			"go.uber.org/goleak":        "no goroutine is left behind",
			"weensydb/api":              "the RPC API has the same names",
			"weensydb/internal/auth":    "the users of the HTTP listener",
			"weensydb/internal/httpapi": "serves the RPC API",
			"google.golang.org/protobuf/types/known/durationpb": "a TTL in the RPC API",
		},
	},
	"internal/registry": {
		imports: why{
			"weensydb/client": "the types and errors of a database",
			"weensydb/wire":   "the requests for a lease",
		},
	},
	"lab": {
		imports: why{
			"weensydb/lab/internal/faulty":           "Byzantine replicas",
			"weensydb/peer/byzantine":                "PBFT",
			"weensydb/lab/internal/network/database": "the server of set-and-get",
			"weensydb/lab/internal/network":          "simulated hosts, switches and routers",
			"weensydb/lab/internal/network/capture":  "the pcap format",
			"weensydb/lab/internal/pages":            "the protocols of the dsm scenarios",
			"weensydb/lab/internal/generals":         "the two generals, OM and SM",
			"weensydb/internal/lab/threads":          "the programs that share memory",
			"weensydb/lab/internal/textbook":         "the coordinator and the ring without fault tolerance",
			"weensydb/lab/internal/rpc":              "the stubs and the name service of the rpc scenarios",
			"weensydb/peer/election":                 "the bully algorithm",
			"weensydb/internal/cluster/simulation":   "the production replica in the simulator",
			"weensydb/commit":                        "a protocol that it shows",
			"weensydb/peer/mutex":                    "another one",
			"weensydb/machine":                       "the cores of both, and flaws around them",
			"weensydb/sim":                           "the worlds",
			"weensydb/trace":                         "what a run looks like",

			"github.com/agnivade/levenshtein": "suggestions for a misspelled scenario",
		},
		tests: why{
			"weensydb/internal/lab/traffic":     "utilization and congestion windows of a run",
			"github.com/anishathalye/porcupine": "checks histories for linearizability",
		},
	},
	"commit/transaction": {
		imports: why{
			"weensydb/commit":  "all decisions are those of its coordinator",
			"weensydb/machine": "how the coordinator is driven",
			"weensydb/stable":  "the log of decisions",
			"weensydb/client":  "a WeensyDB is a resource",
		},
		tests: why{
			"weensydb":           "the servers between which a transfer is killed",
			"weensydb/sim":       "a disk that loses what was not synced",
			"go.uber.org/goleak": "no goroutine stays behind",
		},
	},
	"peer/node": {
		imports: why{
			"weensydb/internal/binread": "parses snapshot metadata",
			"weensydb/machine":          "what it runs",
			"weensydb/stable":           "what a machine persists",
			"weensydb/listen":           "sockets that somebody has left behind, and who can reach them",
		},
		tests: why{
			"weensydb/peer/mutex": "a protocol whose messages can be counted",
			"weensydb/sim":        "a disk that refuses",
			"go.uber.org/goleak":  "no goroutine stays behind",
		},
	},
	"peer/election": {
		imports: why{
			"weensydb/machine": "the interface of a core",
		},
	},
	"peer/mutex": {
		imports: why{
			"weensydb/peer/election": "chooses the coordinator, the ring's monitor and the leader",
			"weensydb/machine":       "the interface of a core",
			"weensydb/peer/clock":    "requests are ordered by Lamport's clock",
		},
		tests: why{
			"weensydb/trace": "counts messages by kind",
			"weensydb/sim":   "the world in which they are tried",
		},
		never: why{
			"net":          "a core knows no socket",
			"os":           "a core knows no file",
			"sync":         "a core has one goroutine",
			"math/rand/v2": "no randomness decides anything",
		},
	},
	"peer": {
		imports: why{
			"weensydb/machine":    "the company is one, around that of the lock",
			"weensydb/peer/mutex": "how the peers agree",
			"weensydb/peer/node":  "it runs them over sockets",
		},
		tests: why{
			"go.uber.org/goleak": "no goroutine stays behind",
		},
	},
	"trace": {
		imports: why{
			"weensydb/internal/lab/viewer": "the page, which lab serve shares",
			"weensydb/internal/textio":     "byte order marks and escaping",
			"weensydb/machine":             "what nodes and messages are",
			"weensydb/peer/clock":          "each event has its logical times",
		},
		tests: why{
			"weensydb/internal/lab/traffic":         "utilization and congestion windows of a run",
			"github.com/chromedp/cdproto/emulation": "the focus and the color scheme of a tab",
			"weensydb/internal/lab/live":            "its page is tested in the same browser",
			"weensydb/lab":                          "the scenarios of the click benchmark",
			"github.com/chromedp/chromedp":          "drives a Chromium in which the page is tried",
			"github.com/chromedp/chromedp/kb":       "the keys that are pressed",
			"github.com/chromedp/cdproto/cdp":       "the benchmark sends raw commands",
			"github.com/chromedp/cdproto/css":       "the benchmark turns its reports off",
			"github.com/chromedp/cdproto/dom":       "likewise",
			"github.com/chromedp/cdproto/network":   "the page asks no network for anything",
		},
	},
	"sim": {
		imports: why{
			"weensydb/internal/quantity": "durations in fault scripts",
			"weensydb/machine":           "the cores that live in the world",
			"weensydb/trace":             "what a run looked like",
		},
		never: why{
			"net": "nothing leaves the world",
			"os":  "nothing leaves the world",
		},
	},
	"lockcheck": {
		never: why{
			"net": "locks only",
			"os":  "locks only",
		},
	},
	"wire": {
		never: why{
			"net":  "bytes in, bytes out: no I/O",
			"os":   "bytes in, bytes out: no I/O",
			"time": "no clock",
			"sync": "no state to share",
		},
	},
	"internal/auth": {
		imports: why{
			"weensydb/lockcheck":         "its lock",
			"weensydb/internal/textio":   "reading files and escaping text",
			"golang.org/x/crypto/argon2": "password hashes",
		},
	},
	"internal/counters": {
		imports: why{
			"weensydb/store": "the Table's statistics",
		},
	},
	"internal/handshake": {
		imports: why{
			"weensydb/wire": "requests and replies",
		},
	},
	"internal/httpapi": {
		imports: why{
			"golang.org/x/sys/unix":                                   "socket options",
			"weensydb/internal/admission":                             "connection limits and the buffer budget",
			"weensydb/internal/console":                               "the files of the web console",
			"weensydb/internal/direct":                                "calls without a session",
			"weensydb/internal/handover":                              "connections that listeners share",
			"weensydb/internal/cluster/relay":                         "client connections across changes of leader",
			"connectrpc.com/grpcreflect":                              "gRPC's reflection service",
			"connectrpc.com/grpchealth":                               "gRPC's health service",
			"connectrpc.com/connect":                                  "gRPC and JSON over HTTP",
			"weensydb/internal/rpc":                                   "the handlers of the RPC API",
			"weensydb/api":                                            "the messages and stubs of the RPC API",
			"weensydb/internal/cluster":                               "a cluster node and its status",
			"weensydb/internal/metrics":                               "the Prometheus collector",
			"weensydb/internal/counters":                              "counters for monitoring",
			"weensydb/internal/auth":                                  "certificates, users and rights",
			"weensydb":                                                "the database and its configuration",
			"github.com/prometheus/client_golang/prometheus/promhttp": "Prometheus metrics",
		},
		tests: why{
			"weensydb/internal/version":                          "the version of this build",
			"github.com/chromedp/cdproto/input":                  "types into the console",
			"github.com/chromedp/cdproto/emulation":              "the focus and the color scheme of a tab",
			"github.com/chromedp/chromedp/kb":                    "the keys that are pressed",
			"github.com/chromedp/chromedp":                       "drives a Chromium in which the page is tried",
			"google.golang.org/protobuf/proto":                   "protobuf messages",
			"google.golang.org/protobuf/types/known/timestamppb": "protobuf messages",
			"google.golang.org/protobuf/types/known/durationpb":  "protobuf messages",
			"google.golang.org/protobuf/reflect/protoregistry":   "protobuf messages",
			"google.golang.org/protobuf/reflect/protoreflect":    "protobuf messages",
		},
	},
	"internal/metrics": {
		imports: why{
			"weensydb/internal/cluster":                                 "a cluster node and its status",
			"weensydb/internal/version":                                 "the version of the build",
			"weensydb/internal/counters":                                "counters for monitoring",
			"github.com/prometheus/client_golang/prometheus/collectors": "Prometheus metrics",
			"github.com/prometheus/client_golang/prometheus":            "Prometheus metrics",
		},
	},
	"internal/rusage": {},
}
