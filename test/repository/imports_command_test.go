package repository

// commandImports covers the weensydb program.
var commandImports = map[string]room{
	"cmd/weensydb": {
		imports: why{
			"weensydb/internal/logqueue":  "a server log that never blocks",
			"weensydb/internal/quantity":  "sizes and durations in flags",
			"weensydb/internal/supervise": "the commands of lock, elect, take and peer",
			"weensydb/internal/textio":    "input limits, encodings and escaping",
			"weensydb/internal/version":   "the version of this build",
			"golang.org/x/term":           "whether a stream is a terminal",

			"weensydb/internal/disk":            "durable output files; the entries of an empty volume",
			"weensydb":                          "serve opens a database",
			"weensydb/stable":                   "inspect reads a directory; which of its errors serve can explain",
			"weensydb/store":                    "inspect shows what the records say; which of its errors serve can explain",
			"weensydb/wire":                     "the other commands speak to one",
			"weensydb/client":                   "lock, elect and take: leases that renew themselves",
			"weensydb/peer":                     "peer is this package as a command",
			"weensydb/load":                     "bench is this package as a command",
			"weensydb/lab":                      "lab is this package as a command",
			"weensydb/sim":                      "the faults of lab run, the searches of lab check and lab explore",
			"weensydb/trace":                    "what lab run shows",
			"github.com/alecthomas/kong":        "flags, environment, help",
			"github.com/BurntSushi/toml":        "the file of --config",
			"github.com/docker/go-units":        "sizes such as 512MiB",
			"github.com/reeflective/readline":   "the prompt of cli",
			"github.com/schollz/progressbar/v3": "how far a recovery is",
			"github.com/KimMachineGun/automemlimit/memlimit": "the memory that a control group leaves the process",
		},
		tests: why{
			"github.com/hanwen/go-fuse/v2/fs":   "shows that disk to the program as a directory",
			"github.com/hanwen/go-fuse/v2/fuse": "how it is mounted",
		},
	},
	"internal/logqueue":  {},
	"internal/quantity":  {imports: why{"github.com/docker/go-units": "parses sizes"}},
	"internal/supervise": {imports: why{"golang.org/x/sys/unix": "process groups and the terminal"}},
	"internal/textio":    {imports: why{"github.com/docker/go-units": "formats limits"}},
}
