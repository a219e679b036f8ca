package repository

// labImports covers the laboratory's internal packages.
var labImports = map[string]room{
	"lab/internal/textbook": {
		imports: why{
			"weensydb/machine":    "the interface of a core",
			"weensydb/peer/mutex": "the commands and notices of a lock",
		},
	},
	"lab/internal/rpc": {
		imports: why{
			"weensydb/machine": "the interface of a core",
		},
	},
	"internal/lab/threads": {
		imports: why{
			"weensydb/machine": "threads and memory are nodes",
			"weensydb/sim":     "explores their interleavings",
			"weensydb/trace":   "summarizes a run",
		},
	},
	"internal/lab/stepserver": {
		imports: why{
			"weensydb/wire": "the dialect's parser and replies",
		},
	},
	"internal/lab/misbehave": {
		imports: why{
			"weensydb":                         "the production server, for the last row",
			"weensydb/internal/lab/stepserver": "the servers that it breaks",
			"weensydb/internal/textio":         "escapes replies",
			"weensydb/wire":                    "the dialect",
		},
	},
	"internal/lab/viewer": {},
	"internal/lab/live": {
		imports: why{
			"weensydb/internal/cli/shellword": "quotes the equivalent command",
			"weensydb/internal/lab/viewer":    "the page",
			"weensydb/internal/textio":        "input limits and escaping",
			"weensydb/lab":                    "the scenarios",
			"weensydb/listen":                 "the loopback check",
			"weensydb/machine":                "node IDs",
			"weensydb/sim":                    "replays a run with its faults",
			"weensydb/trace":                  "the events that the page shows",
		},
	},
	"internal/lab/ipc": {
		imports: why{
			"weensydb/dsm": "shared regions",
			"google.golang.org/protobuf/types/known/wrapperspb": "protobuf messages",
			"connectrpc.com/connect":                            "gRPC and JSON over HTTP",
			"github.com/HdrHistogram/hdrhistogram-go":           "latencies of every operation, in little memory",
		},
	},
	"internal/lab/traffic": {
		imports: why{
			"weensydb/trace":   "the output of a run",
			"weensydb/machine": "the interface of a core",
		},
	},
	"lab/internal/faulty": {
		imports: why{
			"weensydb/machine": "the interface of a core",
		},
	},
	"lab/internal/generals": {
		imports: why{
			"weensydb/machine": "the interface of a core",
		},
	},
	"lab/internal/network": {
		imports: why{
			"weensydb/machine": "the interface of a core",
		},
	},
	"lab/internal/network/capture": {
		imports: why{
			"weensydb/trace":                      "the output of a run",
			"weensydb/machine":                    "the interface of a core",
			"weensydb/lab/internal/network":       "simulated hosts, switches and routers",
			"github.com/gopacket/gopacket/pcapgo": "writes pcap files",
			"github.com/gopacket/gopacket/layers": "Ethernet, IP, TCP and UDP headers",
			"github.com/gopacket/gopacket":        "serializes frames",
		},
	},
	"lab/internal/network/database": {
		imports: why{
			"weensydb/wire":  "parses requests and encodes replies",
			"weensydb/store": "the Table and its requests",
		},
	},
	"lab/internal/pages": {
		imports: why{
			"weensydb/machine": "the interface of a core",
		},
	},
}
