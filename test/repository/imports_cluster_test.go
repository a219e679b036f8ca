package repository

// clusterImports covers replication.
var clusterImports = map[string]room{
	"internal/cluster": {
		imports: why{
			"weensydb/internal/direct":            "calls without a session",
			"weensydb/internal/watch":             "committed changes for watchers",
			"weensydb/internal/binread":           "parsing binary records",
			"go.etcd.io/raft/v3":                  "the consensus algorithm",
			"weensydb/internal/disk":              "durable file replacement and full disks",
			"weensydb/wire":                       "the dialects and their replies",
			"weensydb/store":                      "the Table and its records",
			"weensydb/server":                     "the Server that runs sessions",
			"weensydb/internal/version":           "the release of the program",
			"weensydb/internal/engine":            "the Table with its clocks and background work",
			"weensydb/internal/counters":          "counters for monitoring",
			"weensydb/internal/cluster/transport": "the cluster key and the peer port",
			"weensydb/internal/cluster/storage":   "a member's directory",
			"weensydb/internal/cluster/replica":   "the deterministic core of a node",
			"weensydb/internal/cluster/relay":     "client connections across changes of leader",
			"weensydb/internal/cluster/group":     "entries, membership and checkpoints",
			"go.etcd.io/raft/v3/raftpb":           "Raft's messages and entries",
		},
		tests: why{
			"weensydb/stable":    "the write-ahead log and its snapshots",
			"weensydb/client":    "the Go client",
			"weensydb":           "the database and its Config",
			"go.uber.org/goleak": "no goroutine outlives a test",
		},
	},
	"internal/cluster/group": {
		imports: why{
			"weensydb/store":            "the Table and its records",
			"weensydb/internal/binread": "parsing binary records",
			"go.etcd.io/raft/v3/raftpb": "Raft's messages and entries",
		},
	},
	"internal/cluster/relay": {
		imports: why{
			"weensydb/internal/admission": "connection limits and the buffer budget",
			"weensydb/internal/rawsock":   "cheaper reads and writes of sockets",
			"weensydb/wire":               "the dialects and their replies",
			"weensydb/server":             "the Server that runs sessions",
			"weensydb/internal/handover":  "passing an accepted connection to a Server",
		},
		tests: why{
			"weensydb/stable":                     "the write-ahead log and its snapshots",
			"weensydb/internal/engine":            "the Table with its clocks and background work",
			"weensydb/internal/cluster/transport": "the cluster key and the peer port",
			"weensydb/internal/cluster/group":     "entries, membership and checkpoints",
			"weensydb/internal/auth":              "certificates, users and rights",
			"go.uber.org/goleak":                  "no goroutine outlives a test",
			"go.etcd.io/raft/v3/raftpb":           "Raft's messages and entries",
		},
	},
	"internal/cluster/replica": {
		imports: why{
			"weensydb/store":                   "the Table and its records",
			"weensydb/lockcheck":               "mutexes that check the lock order",
			"weensydb/internal/cluster/group":  "entries, membership and checkpoints",
			"google.golang.org/protobuf/proto": "the encoding of Raft's messages",
			"go.etcd.io/raft/v3/tracker":       "the progress of followers",
			"go.etcd.io/raft/v3/raftpb":        "Raft's messages and entries",
			"go.etcd.io/raft/v3":               "the consensus algorithm",
		},
		tests: why{
			"weensydb/lock": "requests about locks and mailboxes",
		},
	},
	"internal/cluster/storage": {
		imports: why{
			"weensydb/store":                   "the Table and its records",
			"weensydb/stable":                  "the write-ahead log and its snapshots",
			"weensydb/lockcheck":               "mutexes that check the lock order",
			"weensydb/internal/engine":         "the Table with its clocks and background work",
			"weensydb/internal/cluster/group":  "entries, membership and checkpoints",
			"weensydb/internal/binread":        "parsing binary records",
			"google.golang.org/protobuf/proto": "the encoding of Raft's messages",
			"go.etcd.io/raft/v3/raftpb":        "Raft's messages and entries",
			"go.etcd.io/raft/v3":               "the consensus algorithm",
		},
		tests: why{
			"weensydb/sim":           "simulated networks, clocks and disks",
			"weensydb/internal/disk": "durable file replacement and full disks",
			"go.uber.org/goleak":     "no goroutine outlives a test",
		},
	},
	"internal/cluster/transport": {
		imports: why{
			"weensydb/internal/rawsock":        "cheaper reads and writes of sockets",
			"weensydb/internal/textio":         "input limits and output escaping",
			"weensydb/internal/handover":       "passing an accepted connection to a Server",
			"weensydb/internal/disk":           "durable file replacement and full disks",
			"weensydb/internal/cluster/group":  "entries, membership and checkpoints",
			"weensydb/internal/binread":        "parsing binary records",
			"google.golang.org/protobuf/proto": "the encoding of Raft's messages",
			"go.etcd.io/raft/v3/raftpb":        "Raft's messages and entries",
		},
		tests: why{
			"go.etcd.io/raft/v3": "the consensus algorithm",
			"go.uber.org/goleak": "no goroutine outlives a test",
		},
	},
	"internal/handover": {},
	"internal/admission": {
		imports: why{
			"weensydb/internal/counters": "counters for monitoring",
			"weensydb/lockcheck":         "ordered mutexes",
			"weensydb/store":             "pinned values",
		},
	},
	"internal/setup": {
		imports: why{
			"weensydb/wire":            "the dialects and their replies",
			"weensydb/server":          "the Server that runs sessions",
			"weensydb/internal/engine": "the Table with its clocks and background work",
		},
	},
	"internal/cluster/simulation": {
		imports: why{
			"weensydb/store":                    "the Table and its records",
			"weensydb/sim":                      "simulated networks, clocks and disks",
			"weensydb/machine":                  "the interface of a simulated node",
			"weensydb/lock":                     "requests about locks and mailboxes",
			"weensydb/internal/cluster/replica": "the deterministic core of a node",
			"weensydb/internal/cluster/group":   "entries, membership and checkpoints",
			"go.etcd.io/raft/v3/raftpb":         "Raft's messages and entries",
			"go.etcd.io/raft/v3":                "the consensus algorithm",
		},
		tests: why{
			"weensydb/trace":                    "recorded runs",
			"github.com/anishathalye/porcupine": "checks linearizability",
		},
	},
}
