package repository

import (
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"
)

// why maps an import path to the reason for it.
type why map[string]string

// A room is a folder of Go files, and what it may import. The standard library
// goes without saying, but for what never names.
type room struct {
	imports why // by the code
	tests   why // by the test files, beyond what the code imports and the room itself
	never   why // standard packages that would break what the room promises
}

// rooms is the table of who may import whom. Imports run downwards only. An
// import that is missing here fails, and so does an entry that nothing uses.
var rooms = map[string]room{
	"cmd/weensydb": {
		imports: why{
			"weensydb/internal/logqueue":  "a server log that never blocks",
			"weensydb/internal/quantity":  "sizes and durations in flags",
			"weensydb/internal/supervise": "the commands of lock, elect, take and peer",
			"weensydb/internal/textio":    "input limits, encodings and escaping",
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
	".": {
		imports: why{
			"weensydb/internal/disk":     "a backup is streamed when the disk is full",
			"weensydb/client":            "items, options and errors are the same inside a program and on the network",
			"weensydb/lockcheck":         "the lock that Close waits for",
			"weensydb/internal/keyqueue": "the order of requests for held keys",
			"weensydb/listen":            "sockets that somebody has left behind, and who can reach them",
			"weensydb/lock":              "the limits of mailboxes, the list of locks",
			"weensydb/server":            "sessions on the listeners",
			"weensydb/stable":            "the log",
			"weensydb/store":             "the Table that they share",
			"weensydb/wire":              "which dialect a listener speaks, and which keys it can carry",
		},
		tests: why{
			"weensydb/sim": "a disk that loses what was not synced",
		},
	},
	"internal/keyqueue": {
		imports: why{"weensydb/store": "the requests and holders", "weensydb/lockcheck": "its lock"},
		tests:   why{"weensydb/lock": "a Table with prepared transactions"},
	},
	"internal/logqueue":     {},
	"internal/quantity":     {imports: why{"github.com/docker/go-units": "parses sizes"}},
	"internal/supervise":    {imports: why{"golang.org/x/sys/unix": "process groups and the terminal"}},
	"internal/testutil/pty": {imports: why{"golang.org/x/sys/unix": "opens a pseudo-terminal"}},
	"internal/textio":       {imports: why{"github.com/docker/go-units": "formats limits"}},
	"repository": {
		tests: why{
			"weensydb": "PROTOCOL.md's examples are played to it",
		},
	},
	"examples/embed": { // a module of its own
		imports: why{"weensydb": "it embeds the database"},
	},
	"examples/transfer": {
		imports: why{
			"weensydb/client":             "the two databases",
			"weensydb/commit/transaction": "what it shows",
		},
	},
	"client": {
		imports: why{
			"weensydb/wire": "requests to bytes, bytes to replies",
		},
		tests: why{
			"weensydb":           "the server, and the database that a program has in it: one suite runs against both",
			"go.uber.org/goleak": "no goroutine stays behind",
		},
	},
	"server": {
		imports: why{
			"weensydb/lockcheck": "its lock, and that none is held at a socket call",
			"weensydb/wire":      "bytes to requests, results to bytes",
			"weensydb/store":     "what a request asks of the Table",
			"weensydb/lock":      "what it asks of locks and mailboxes",
		},
		tests: why{
			"weensydb":                                "system tests open the whole database",
			"github.com/anishathalye/porcupine":       "checks histories for linearizability",
			"github.com/bradfitz/gomemcache/memcache": "a client that people use",
			"go.uber.org/goleak":                      "no goroutine stays behind",
		},
	},
	"load": {
		imports: why{
			"weensydb/internal/quantity":              "sizes such as 4Ki",
			"github.com/HdrHistogram/hdrhistogram-go": "latencies of every operation, in little memory",
			"golang.org/x/sys/unix":                   "epoll, so that the generator takes little of the machine",
		},
		tests: why{
			"weensydb": "the server that it is tried on",
		},
	},
	"bench/rival": { // this and the next ones are a module of its own
		imports: why{
			"weensydb/load":         "a server is a target",
			"golang.org/x/sys/unix": "each has its processor",
		},
	},
	"bench/durable": {
		imports: why{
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
	"crash": {
		tests: why{
			"weensydb":                          "the server that is killed",
			"weensydb/client":                   "transfers by two prepared transactions",
			"github.com/anishathalye/porcupine": "checks histories for linearizability",
		},
	},
	"bench/hitratio":    {},
	"internal/testutil": {}, // all tests may import it
	"test/report":       {},
	"test/compat": {
		tests: why{
			"weensydb":                    "opens the directories of a release",
			"weensydb/peer":               "opens its peer log",
			"weensydb/commit/transaction": "opens its transaction manager log",
		},
	},
	"store": {
		imports: why{
			"weensydb/lock":         "the state of locks and mailboxes, which a Table owns",
			"weensydb/lockcheck":    "locks that have an order",
			"golang.org/x/sys/unix": "memory that the collector does not know",
		},
		tests: why{
			"github.com/anishathalye/porcupine": "checks histories for linearizability",
			"pgregory.net/rapid":                "the model test shrinks what it finds",
		},
		never: why{
			"net":          "a Table knows no socket",
			"os":           "a Table knows no file",
			"math/rand/v2": "no randomness decides anything",
		},
	},
	"lock": {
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
	"lab": {
		imports: why{
			"weensydb/commit":     "a protocol that it shows",
			"weensydb/peer/mutex": "another one",
			"weensydb/machine":    "the cores of both, and flaws around them",
			"weensydb/sim":        "the worlds",
			"weensydb/trace":      "what a run looks like",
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
			"weensydb/machine": "what it runs",
			"weensydb/stable":  "what a machine persists",
			"weensydb/listen":  "sockets that somebody has left behind, and who can reach them",
		},
		tests: why{
			"weensydb/peer/mutex": "a protocol whose messages can be counted",
			"weensydb/sim":        "a disk that refuses",
			"go.uber.org/goleak":  "no goroutine stays behind",
		},
	},
	"peer/mutex": {
		imports: why{
			"weensydb/machine":    "it is two cores",
			"weensydb/peer/clock": "requests are ordered by Lamport's clock",
		},
		tests: why{
			"weensydb/sim": "the world in which they are tried",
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
			"weensydb/internal/textio": "byte order marks and escaping",
			"weensydb/machine":         "what nodes and messages are",
			"weensydb/peer/clock":      "each event has its logical times",
		},
		tests: why{
			"github.com/chromedp/chromedp":        "drives a Chromium in which the page is tried",
			"github.com/chromedp/chromedp/kb":     "the keys that are pressed",
			"github.com/chromedp/cdproto/log":     "what the browser complains of",
			"github.com/chromedp/cdproto/network": "the page asks no network for anything",
			"github.com/chromedp/cdproto/runtime": "exceptions of the page",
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
}

// checkImports compares every Go file below tree, whatever its build
// constraints, with table.
func checkImports(tree fs.FS, table map[string]room) []string {
	var faults []string
	used := map[string]bool{} // "room import" and "room import (test)" pairs seen
	for _, name := range goFiles(tree) {
		dir := path.Dir(name)
		isTest := strings.HasSuffix(name, "_test.go")
		r, ok := table[dir]
		if !ok {
			faults = append(faults, fmt.Sprintf("%s: the table has no room %q", name, dir))
			continue
		}
		for _, imported := range importsOf(tree, name) {
			switch _, byCode := r.imports[imported]; {
			case !isTest && r.never[imported] != "":
				faults = append(faults, fmt.Sprintf("%s: imports %s, but %s", name, imported, r.never[imported]))
			case isStandard(imported), isTest && strings.HasPrefix(imported, "weensydb/internal/testutil"):
			case byCode && isTest, isTest && imported == importPath(dir):
			case byCode:
				used[dir+" "+imported] = true
			case isTest && r.tests[imported] != "":
				used[dir+" "+imported+" (test)"] = true
			default:
				faults = append(faults, fmt.Sprintf("%s: imports %s, which the table does not allow", name, imported))
			}
		}
	}
	for dir, r := range table {
		for imported := range r.imports {
			if !used[dir+" "+imported] {
				faults = append(faults, fmt.Sprintf("%s: the table allows %s, which it does not import", dir, imported))
			}
		}
		for imported := range r.tests {
			if !used[dir+" "+imported+" (test)"] {
				faults = append(faults, fmt.Sprintf("%s: the table allows its tests %s, which they do not import", dir, imported))
			}
		}
	}
	slices.Sort(faults)
	return faults
}

func importsOf(tree fs.FS, name string) []string {
	file, err := parser.ParseFile(token.NewFileSet(), name, mustRead(tree, name), parser.ImportsOnly)
	if err != nil {
		panic(err)
	}
	var paths []string
	for _, spec := range file.Imports {
		p, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			panic(err)
		}
		paths = append(paths, p)
	}
	return paths
}

func importPath(dir string) string { return path.Join("weensydb", dir) }

// isStandard holds for paths without a dot in their first element, the rule
// that the go command itself keeps, but for this module's own.
func isStandard(imported string) bool {
	first, _, _ := strings.Cut(imported, "/")
	return first != "weensydb" && !strings.Contains(first, ".")
}

func TestImports(t *testing.T) {
	for _, fault := range checkImports(repository, rooms) {
		t.Error(fault)
	}
}

func TestImportsCatches(t *testing.T) {
	table := map[string]room{
		"high": {imports: why{"weensydb/low": "to stand on"}, tests: why{"example.org/check": "to check with"}},
		"low":  {never: why{"net": "it knows no socket"}},
	}
	sound := map[string]string{
		"high/a.go":      `package high; import "fmt"; import "weensydb/low"`,
		"high/a_test.go": `package high_test; import "weensydb/high"; import "example.org/check"`,
		"low/b.go":       `package low; import "sort"`,
		"low/b_test.go":  `package low; import "net"`,
	}
	for _, c := range []struct{ name, file, source, fault string }{
		{"sound", "", "", ""},
		{"upwards", "low/c.go", `package low; import "weensydb/high"`, "does not allow"},
		{"a library nobody decided on", "low/c.go", `package low; import "github.com/x/y"`, "does not allow"},
		{"behind a build constraint", "low/c.go", "//go:build plan9\n\npackage low; import \"weensydb/high\"", "does not allow"},
		{"a test's library in the code", "high/c.go", `package high; import "example.org/check"`, "does not allow"},
		{"banned", "low/c.go", `package low; import "net"`, "it knows no socket"},
		{"a new room", "utils/c.go", `package utils`, "no room"},
		{"an entry that nothing uses", "high/a.go", `package high`, "which it does not import"},
		{"a test entry that nothing uses", "high/a_test.go", `package high`, "which they do not import"},
	} {
		t.Run(c.name, func(t *testing.T) {
			tree := fstest.MapFS{}
			for name, source := range sound {
				tree[name] = &fstest.MapFile{Data: []byte(source)}
			}
			if c.file != "" {
				tree[c.file] = &fstest.MapFile{Data: []byte(c.source)}
			}
			wantFault(t, checkImports(tree, table), c.fault)
		})
	}
}
