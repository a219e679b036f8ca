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
}
