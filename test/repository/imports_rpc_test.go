package repository

// rpcImports covers the RPC API.
var rpcImports = map[string]room{
	"api": {
		imports: why{
			"google.golang.org/protobuf/types/known/timestamppb": "protobuf messages",
			"google.golang.org/protobuf/types/known/durationpb":  "protobuf messages",
			"google.golang.org/protobuf/runtime/protoimpl":       "protobuf messages",
			"google.golang.org/protobuf/reflect/protoreflect":    "protobuf messages",
			"connectrpc.com/connect":                             "gRPC and JSON over HTTP",
		},
	},
	"internal/direct": {
		imports: why{
			"weensydb/internal/admission": "connection limits and the buffer budget",
			"weensydb/internal/counters":  "counters for monitoring",
			"weensydb/wire":               "operations and key rules",
			"weensydb/store":              "the Table and its requests",
			"weensydb/lock":               "locks and mailboxes",
			"weensydb/internal/watch":     "committed changes for watchers",
			"weensydb/internal/auth":      "certificates, users and rights",
		},
	},
	"internal/rpc": {
		imports: why{
			"weensydb/internal/admission":                        "connection limits and the buffer budget",
			"weensydb/internal/version":                          "the version of this build",
			"weensydb/internal/counters":                         "counters for monitoring",
			"weensydb/client":                                    "the types in which package registry uses a database",
			"weensydb/internal/registry":                         "how names are stored",
			"weensydb/internal/watch":                            "committed changes for watchers",
			"weensydb/internal/binread":                          "parsing binary records",
			"weensydb/internal/cluster":                          "a cluster node and its status",
			"connectrpc.com/connect":                             "gRPC and JSON over HTTP",
			"google.golang.org/protobuf/encoding/protowire":      "protobuf messages",
			"google.golang.org/protobuf/encoding/protojson":      "protobuf messages",
			"weensydb/internal/direct":                           "calls without a session",
			"weensydb/internal/auth":                             "certificates, users and rights",
			"weensydb/api":                                       "the messages and stubs of the RPC API",
			"weensydb/wire":                                      "operations and key rules",
			"weensydb/store":                                     "the Table and its requests",
			"weensydb/lock":                                      "locks and mailboxes",
			"google.golang.org/protobuf/types/known/timestamppb": "protobuf messages",
			"google.golang.org/protobuf/types/known/durationpb":  "protobuf messages",
			"google.golang.org/protobuf/reflect/protoreflect":    "protobuf messages",
			"google.golang.org/protobuf/reflect/protoregistry":   "protobuf messages",
			"google.golang.org/protobuf/proto":                   "protobuf messages",
		},
	},
	"internal/console": {},
	"internal/testutil/browsertest": {
		imports: why{
			"github.com/chromedp/chromedp":        "drives a Chromium in which the page is tried",
			"github.com/chromedp/cdproto/runtime": "exceptions of the page",
			"github.com/chromedp/cdproto/network": "the page asks no network for anything",
			"github.com/chromedp/cdproto/log":     "what the browser complains of",
		},
	},
}
