package repository

// commandImports covers the weensydb program.
var commandImports = map[string]room{
	"cmd/weensydb": {
		imports: why{
			"weensydb/internal/cli": "the program",
		},
	},
	"internal/cli": {
		imports: why{
			"weensydb/internal/cli/user":       "a command group",
			"weensydb/internal/cli/memcached":  "a command group",
			"github.com/alecthomas/kong":       "flags, environment, help",
			"weensydb/internal/cli/admin":      "a command group",
			"weensydb/internal/cli/bench":      "a command group",
			"weensydb/internal/cli/coordinate": "a command group",
			"weensydb/internal/cli/exit":       "exit codes",
			"weensydb/internal/cli/grammar":    "parsing and help",
			"weensydb/internal/cli/kv":         "a command group",
			"weensydb/internal/cli/lab":        "a command group",
			"weensydb/internal/cli/migration":  "a command group",
			"weensydb/internal/cli/peer":       "a command group",
			"weensydb/internal/cli/serve":      "a command group",
			"weensydb/internal/cli/session":    "streams and connections",
		},
		tests: why{
			"weensydb/internal/cli/remote": "connections and their errors",
			"golang.org/x/sys/unix":        "system calls that package syscall lacks",
			"weensydb":                     "a server to test against",
			"weensydb/load":                "sizes in its configuration",
		},
	},
	"internal/cli/admin": {
		imports: why{
			"weensydb/internal/cli/backupfile": "reads backups",
			"weensydb/internal/cli/exit":       "exit codes",
			"weensydb/internal/cli/files":      "input and output files",
			"weensydb/internal/cli/plural":     "counts in messages",
			"weensydb/internal/cli/progress":   "progress bars",
			"weensydb/internal/cli/remote":     "the connection to a server",
			"weensydb/internal/cli/session":    "streams and connections",
			"weensydb/internal/disk":           "fsync, rename and the entries of an empty volume",
			"weensydb/internal/migrate":        "import, and the JSON form of items",
			"weensydb/internal/textio":         "input limits, encodings and escaping",
			"weensydb/stable":                  "reads data directories and backups",
			"weensydb/store":                   "decodes records",
		},
		tests: why{
			"weensydb":              "a server to test against",
			"weensydb/internal/cli": "runs command lines",
			"weensydb/sim":          "a simulated disk",
		},
	},
	"internal/cli/backupfile": {
		imports: why{
			"weensydb":                       "the database, its configuration and its errors",
			"weensydb/internal/cli/exit":     "exit codes",
			"weensydb/internal/cli/progress": "progress bars",
			"weensydb/internal/cli/remote":   "the connection to a server",
			"weensydb/internal/cli/session":  "streams and connections",
			"weensydb/stable":                "reads data directories and backups",
			"weensydb/store":                 "decodes records",
			"weensydb/wire":                  "requests and replies",
		},
	},
	"internal/cli/bench": {
		imports: why{
			"weensydb/internal/handshake":   "TLS and login as a client",
			"weensydb/internal/cli/exit":    "exit codes",
			"weensydb/internal/cli/ports":   "addresses in use",
			"weensydb/internal/cli/remote":  "the connection to a server",
			"weensydb/internal/cli/session": "streams and connections",
			"weensydb/load":                 "the load generator",
		},
		tests: why{
			"weensydb/internal/cli": "runs command lines",
		},
	},
	"internal/cli/child": {
		imports: why{
			"weensydb/internal/handshake":   "TLS and login as a client",
			"weensydb/internal/cli/remote":  "connections and their errors",
			"weensydb/client":               "its errors and configuration",
			"weensydb":                      "the database, its configuration and its errors",
			"weensydb/internal/cli/exit":    "exit codes",
			"weensydb/internal/cli/grammar": "parsing and help",
			"weensydb/internal/cli/session": "streams and connections",
			"weensydb/internal/supervise":   "signals and child processes",
		},
	},
	"internal/cli/coordinate": {
		imports: why{
			"weensydb":                      "the database, its configuration and its errors",
			"weensydb/client":               "leases that renew themselves",
			"weensydb/internal/cli/child":   "the command after --",
			"weensydb/internal/cli/exit":    "exit codes",
			"weensydb/internal/cli/listing": "lists as text or JSON",
			"weensydb/internal/cli/remote":  "the connection to a server",
			"weensydb/internal/cli/session": "streams and connections",
			"weensydb/wire":                 "requests and replies",
		},
		tests: why{
			"weensydb/internal/cli": "runs command lines",
		},
	},
	"internal/cli/exit": {
		imports: why{
			"weensydb/internal/textio": "input limits, encodings and escaping",
		},
	},
	"internal/cli/files": {
		imports: why{
			"weensydb/internal/cli/exit":    "exit codes",
			"weensydb/internal/cli/session": "streams and connections",
			"weensydb/internal/disk":        "fsync, rename and the entries of an empty volume",
		},
	},
	"internal/cli/grammar": {
		imports: why{
			"github.com/alecthomas/kong":    "flags, environment, help",
			"weensydb":                      "the database, its configuration and its errors",
			"weensydb/internal/cli/remote":  "the connection to a server",
			"weensydb/internal/cli/session": "streams and connections",
			"weensydb/internal/quantity":    "sizes and durations in flags",
			"weensydb/internal/version":     "the version of this build",
			"weensydb/lab":                  "the scenarios",
		},
	},
	"internal/cli/kv": {
		imports: why{
			"github.com/alecthomas/kong":       "flags, environment, help",
			"github.com/reeflective/readline":  "the prompt of cli",
			"weensydb/internal/cli/coordinate": "its commands at the prompt",
			"weensydb/internal/cli/exit":       "exit codes",
			"weensydb/internal/cli/files":      "input and output files",
			"weensydb/internal/cli/grammar":    "parsing and help",
			"weensydb/internal/cli/lines":      "lines of limited length",
			"weensydb/internal/cli/listing":    "lists as text or JSON",
			"weensydb/internal/cli/remote":     "the connection to a server",
			"weensydb/internal/cli/session":    "streams and connections",
			"weensydb/internal/migrate":        "the JSON form of values",
			"weensydb/internal/quantity":       "TTLs",
			"weensydb/internal/textio":         "input limits, encodings and escaping",
			"weensydb/internal/version":        "the version of this build",
			"weensydb/wire":                    "requests and replies",
		},
		tests: why{
			"weensydb":              "a server to test against",
			"weensydb/internal/cli": "runs command lines",
		},
	},
	"internal/cli/lab": {
		imports: why{
			"weensydb/internal/cli/listing":  "lists as JSON",
			"weensydb/internal/cli/exit":     "exit codes",
			"weensydb/internal/cli/files":    "input and output files",
			"weensydb/internal/cli/progress": "progress bars",
			"weensydb/internal/cli/session":  "streams and connections",
			"weensydb/internal/textio":       "input limits, encodings and escaping",
			"weensydb/lab":                   "the scenarios",
			"weensydb/load":                  "the load generator",
			"weensydb/sim":                   "simulated faults and searches",
			"weensydb/trace":                 "the output of a run",
		},
		tests: why{
			"weensydb/internal/cli": "runs command lines",
		},
	},
	"internal/cli/lines": {
		imports: why{
			"weensydb/internal/textio": "input limits, encodings and escaping",
		},
	},
	"internal/cli/listing": {
		imports: why{
			"weensydb/internal/migrate": "the JSON form of keys",
			"weensydb/internal/textio":  "input limits, encodings and escaping",
		},
	},
	"internal/cli/migration": {
		imports: why{
			"weensydb/internal/cli/backupfile": "reads backups",
			"weensydb/internal/cli/exit":       "exit codes",
			"weensydb/internal/cli/files":      "input and output files",
			"weensydb/internal/cli/plural":     "counts in messages",
			"weensydb/internal/cli/progress":   "progress bars",
			"weensydb/internal/cli/remote":     "the connection to a server",
			"weensydb/internal/cli/session":    "streams and connections",
			"weensydb/internal/migrate":        "import, and the JSON form of items",
			"weensydb/store":                   "decodes records",
		},
	},
	"internal/cli/peer": {
		imports: why{
			"weensydb/internal/cli/child":   "the command after --",
			"weensydb/internal/cli/exit":    "exit codes",
			"weensydb/internal/cli/ports":   "addresses in use",
			"weensydb/internal/cli/session": "streams and connections",
			"weensydb/internal/logqueue":    "a log that never blocks",
			"weensydb/internal/textio":      "input limits, encodings and escaping",
			"weensydb/peer":                 "the protocol that the command runs",
			"weensydb/stable":               "reads data directories and backups",
		},
		tests: why{
			"weensydb/internal/cli": "runs command lines",
		},
	},
	"internal/cli/plural": {},
	"internal/cli/ports": {
		imports: why{
			"github.com/prometheus/procfs": "reads /proc",
		},
	},
	"internal/cli/progress": {
		imports: why{
			"github.com/docker/go-units":        "sizes such as 512MiB",
			"github.com/schollz/progressbar/v3": "draws the bar",
			"weensydb/internal/cli/session":     "streams and connections",
		},
	},
	"internal/cli/remote": {
		imports: why{
			"weensydb/internal/handshake": "TLS and login as a client",
			"weensydb/internal/cli/exit":  "exit codes",
			"weensydb/wire":               "requests and replies",
		},
	},
	"internal/cli/serve": {
		imports: why{
			"weensydb/listen":                                "the loopback check",
			"weensydb/internal/httpapi":                      "the HTTP listener",
			"weensydb/internal/auth":                         "certificates, users and rights",
			"github.com/coreos/go-systemd/v22/daemon":        "sd_notify",
			"github.com/agnivade/levenshtein":                "suggestions for a misspelled flag",
			"github.com/BurntSushi/toml":                     "the file of --config",
			"github.com/KimMachineGun/automemlimit/memlimit": "the memory that a control group leaves the process",
			"github.com/alecthomas/kong":                     "flags, environment, help",
			"github.com/docker/go-units":                     "sizes such as 512MiB",
			"weensydb":                                       "the database, its configuration and its errors",
			"weensydb/internal/cli/exit":                     "exit codes",
			"weensydb/internal/cli/grammar":                  "parsing and help",
			"weensydb/internal/cli/ports":                    "addresses in use",
			"weensydb/internal/cli/progress":                 "progress bars",
			"weensydb/internal/cli/remote":                   "the connection to a server",
			"weensydb/internal/cli/session":                  "streams and connections",
			"weensydb/internal/logqueue":                     "a log that never blocks",
			"weensydb/internal/quantity":                     "sizes and durations in flags",
			"weensydb/internal/supervise":                    "signals and child processes",
			"weensydb/internal/textio":                       "input limits, encodings and escaping",
			"weensydb/internal/version":                      "the version of this build",
			"weensydb/stable":                                "reads data directories and backups",
			"weensydb/store":                                 "decodes records",
		},
		tests: why{
			"weensydb/internal/cli": "runs command lines",
		},
	},
	"internal/cli/session": {
		imports: why{
			"golang.org/x/term":            "whether a stream is a terminal",
			"weensydb/internal/cli/exit":   "exit codes",
			"weensydb/internal/cli/remote": "the connection to a server",
			"weensydb/internal/supervise":  "signals and child processes",
			"weensydb/internal/textio":     "input limits, encodings and escaping",
			"weensydb/wire":                "requests and replies",
		},
	},
	"internal/migrate": {
		imports: why{
			"weensydb/internal/cli/exit":   "exit codes",
			"weensydb/internal/cli/lines":  "lines of limited length",
			"weensydb/internal/cli/plural": "counts in messages",
			"weensydb/internal/cli/remote": "the connection to a server",
			"weensydb/internal/textio":     "input limits, encodings and escaping",
			"weensydb/store":               "decodes records",
			"weensydb/wire":                "requests and replies",
		},
		tests: why{
			"weensydb":              "a server to test against",
			"weensydb/internal/cli": "runs command lines",
		},
	},
	"internal/supervise": {
		imports: why{
			"github.com/prometheus/procfs": "reads /proc",
			"golang.org/x/sys/unix":        "process groups and the terminal",
		},
	},
	"internal/testutil/clitest": {
		imports: why{
			"weensydb/internal/testutil": "fake servers and the timeout",
			"weensydb":                   "the database, its configuration and its errors",
			"weensydb/internal/cli/exit": "exit codes",
			"weensydb/internal/textio":   "input limits, encodings and escaping",
		},
	},
	"test/cli": {
		tests: why{
			"weensydb":                     "a server to test against",
			"weensydb/internal/cli":        "runs command lines",
			"weensydb/internal/cli/exit":   "exit codes",
			"weensydb/internal/cli/remote": "the connection to a server",
		},
	},
	"test/faults": {
		tests: why{
			"github.com/hanwen/go-fuse/v2/fs":   "shows a simulated disk to the program as a directory",
			"github.com/hanwen/go-fuse/v2/fuse": "how it is mounted",
			"weensydb/internal/cli":             "runs command lines",
			"weensydb/internal/cli/exit":        "exit codes",
			"weensydb/internal/disk":            "fsync, rename and the entries of an empty volume",
			"weensydb/sim":                      "a simulated disk",
		},
	},
	"internal/logqueue": {},
	"internal/quantity": {imports: why{"github.com/docker/go-units": "parses sizes"}},
	"internal/textio":   {imports: why{"github.com/docker/go-units": "formats limits"}},
	"internal/cli/memcached": {
		imports: why{
			"weensydb/internal/version":     "the version of the build",
			"weensydb/internal/textio":      "reading files and escaping text",
			"weensydb/internal/quantity":    "sizes and durations",
			"weensydb/internal/engine":      "the memory that -m needs",
			"weensydb/internal/cli/session": "standard streams",
			"weensydb/internal/cli/serve":   "the server loop",
			"weensydb/internal/cli/exit":    "errors and exit codes",
			"weensydb/internal/auth":        "certificates, users and rights",
			"weensydb":                      "the database and its configuration",
			"golang.org/x/sys/unix":         "system calls that package syscall lacks",
			"github.com/docker/go-units":    "sizes in messages",
		},
	},
	"internal/cli/user": {
		imports: why{
			"weensydb/internal/textio":      "reading files and escaping text",
			"weensydb/internal/cli/session": "standard streams",
			"weensydb/internal/cli/listing": "lists as text or JSON",
			"weensydb/internal/cli/files":   "atomic replacement of a file",
			"weensydb/internal/cli/exit":    "errors and exit codes",
			"weensydb/internal/auth":        "certificates, users and rights",
		},
		tests: why{
			"weensydb/internal/cli": "runs command lines",
			"golang.org/x/sys/unix": "system calls that package syscall lacks",
		},
	},
}
