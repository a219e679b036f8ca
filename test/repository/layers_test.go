package repository

import (
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// Sets of packages. See contains for the notation.
const (
	product    = "./... -./test/... -./internal/testutil/... -./bench/... -./deploy/... "
	command    = "./cmd/... ./internal/cli/... "
	laboratory = "./lab/... ./internal/lab/... ./sim ./trace ./internal/cluster/simulation ./internal/cluster/shard/simulation "
	frontEnds  = "./server ./internal/httpapi/... "
	core       = "./store ./lock ./stable ./wire ./internal/core/... ./internal/slot "
	engine     = "./internal/engine/... ./internal/ssd "
	system     = "./internal/sys/... "
)

// A ban forbids the packages of one set to import those of another, even through other
// packages of this repository. Test files are exempt.
type ban struct {
	from, to, why string
	direct        bool // only a direct import is forbidden
}

// bans keep imports pointing downwards. docs/dev/packages.md draws the layers.
var bans = []ban{
	{from: product, to: "./test/... ./internal/testutil/...", why: "test helpers are not part of the product"},
	{from: product + without(command), to: command, why: "the command is the top layer"},
	{from: product + without(laboratory+"./cmd/... ./internal/cli ./internal/cli/lab"), to: laboratory, why: "only the lab commands link the laboratory"},
	{from: product + without(command+laboratory+". ./examples/..."), to: ".", why: "the root package is only the public API"},
	{from: "./server ./client", to: engine + "./internal/assembly ./internal/cluster/...", why: "sessions and clients do not depend on a particular backend"},
	{from: "./internal/httpapi/rpc", to: engine, direct: true, why: "calls reach the engine through internal/backend"},
	{from: engine + "./internal/backend/... ./internal/admission", to: frontEnds + "./client ./internal/assembly ./internal/cluster/...", why: "front ends and clients are above the engine"},
	{from: "./internal/backend/...", to: engine, why: "the contract is below its implementations"},
	{from: "./internal/cluster/admin", to: "./internal/cluster", why: "the administrative protocol is below the node"},
	{from: core, to: "./... " + without(core+"./lockcheck ./internal/chans ./internal/sys/disk ./internal/sys/heaplimit"), why: "the core is the database's bottom layer"},
	{from: system, to: "./... " + without(system), why: "wrappers of the operating system are below all layers"},
	{from: ". ./client", to: "libraries " + without("github.com/klauspost/compress/... github.com/docker/go-units golang.org/x/sys/... golang.org/x/crypto/..."), why: "programs that use the Go API link few libraries"},

	{from: product + without(command+"./internal/archive/s3"), to: "github.com/minio/...", why: "only the command links the S3 library"},
	{from: "./store ./wire ./sim ./lockcheck", to: "net os", direct: true, why: "it does no I/O"},
	{from: "./stable", to: "net", direct: true, why: "the log uses no sockets"},
	{from: "./store", to: "math/rand/...", direct: true, why: "replaying a log must be deterministic"},
	{from: "./wire", to: "time sync", direct: true, why: "parsers have no clock and no shared state"},
	{from: "./load", to: "./wire", direct: true, why: "the load generator must not share the server's bugs"},
}

// contains reports whether a package is in a set, which is a list of patterns. As for the go
// command, "./a" is a package of this repository, and "a/..." includes the packages below a.
// "libraries" matches all other modules. A pattern that starts with "-" removes packages.
func contains(set, name string) (found bool) {
	for pattern := range strings.FieldsSeq(set) {
		pattern, remove := strings.CutPrefix(pattern, "-")
		root, below := strings.CutSuffix(pattern, "/...")
		if name == root || below && strings.HasPrefix(name, root+"/") || pattern == "libraries" && strings.Index(name, ".") > 0 {
			found = !remove
		}
	}
	return found
}

func without(set string) string { return "-" + strings.Join(strings.Fields(set), " -") }

// An importGraph maps each package to its imports.
type importGraph map[string][]string

// readImports reads the files that are not tests, whatever their build constraints.
func readImports(t *testing.T, tree fs.FS) importGraph {
	graph := importGraph{}
	for _, name := range goFiles(tree) {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, mustRead(tree, name), parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		from := strings.TrimSuffix("./"+path.Dir(name), "/.")
		for _, spec := range file.Imports {
			to := strings.Trim(spec.Path.Value, `"`)
			if contains("weensydb/...", to) {
				to = "." + strings.TrimPrefix(to, "weensydb")
			}
			if !slices.Contains(graph[from], to) {
				graph[from] = append(graph[from], to)
			}
		}
	}
	return graph
}

// violation returns the shortest chain of imports by which a package breaks b, or nil.
func (g importGraph) violation(from string, b ban) []string {
	seen := map[string]bool{from: true}
	for chains := [][]string{{from}}; len(chains) > 0; chains = chains[1:] {
		for _, to := range g[chains[0][len(chains[0])-1]] {
			if seen[to] {
				continue
			}
			seen[to] = true
			chain := append(slices.Clone(chains[0]), to)
			if contains(b.to, to) {
				return chain
			} else if !b.direct {
				chains = append(chains, chain)
			}
		}
	}
	return nil
}

func (g importGraph) check(from string) (faults []string) {
	for _, b := range bans {
		if !contains(b.from, from) {
			continue
		}
		if chain := g.violation(from, b); chain != nil {
			faults = append(faults, fmt.Sprintf("%s: %s", strings.Join(chain, " imports "), b.why))
		}
	}
	return faults
}

func TestLayers(t *testing.T) {
	graph := readImports(t, repository)
	for _, from := range slices.Sorted(maps.Keys(graph)) {
		wantFault(t, graph.check(from), "")
	}
}

// TestLayersCatches adds one wrong import at a time to the real graph.
func TestLayersCatches(t *testing.T) {
	actual := readImports(t, repository)
	for _, c := range []struct{ from, to, rejected, why string }{
		{"./internal/engine", "./server", "./internal/engine", "above the engine"},
		{"./internal/engine", "./client", "./internal/engine", "above the engine"},
		{"./internal/engine/keyqueue", "./client", "./internal/engine", "above the engine"},
		{"./internal/backend", "./internal/engine", "./internal/backend", "below its implementations"},
		{"./internal/cli/grammar", "./lab", "./internal/cli/grammar", "link the laboratory"},
		{"./internal/cli/grammar", "./lab", "./internal/cli/serve", "link the laboratory"},
		{"./internal/clients/handshake", "./internal/cli/exit", "./client", "top layer"},
		{"./internal/new", "./internal/cli/exit", "./internal/new", "top layer"},
		{"./internal/httpapi", ".", "./internal/httpapi", "only the public API"},
		{"./internal/httpapi/rpc", "./internal/engine", "./internal/httpapi/rpc", "through internal/backend"},
		{"./server", "./internal/engine", "./server", "particular backend"},
		{"./server", "./internal/testutil", "./server", "test helpers"},
		{"./store", "./internal/watch", "./store", "bottom layer"},
		{"./internal/core/new", "./internal/watch", "./internal/core/new", "bottom layer"},
		{"./internal/sys/disk", "./internal/slot", "./internal/sys/disk", "below all layers"},
		{"./server", "./internal/ssd", "./server", "particular backend"},
		{".", "./internal/cluster/group", ".", "go.etcd.io/raft"},
		{".", "./api", ".", "few libraries"},
		{"./server", "github.com/prometheus/client_golang/prometheus", ".", "few libraries"},
		{"./client", "go.etcd.io/raft/v3", "./client", "few libraries"},
		{"./wire", "google.golang.org/protobuf/proto", "./client", "few libraries"},
		{"./client", "github.com/prometheus/client_golang/prometheus", "./client", "few libraries"},
		{"./store", "os", "./store", "no I/O"},
		{"./store", "math/rand/v2", "./store", "deterministic"},
		{"./stable", "net", "./stable", "no sockets"},
		{"./wire", "time", "./wire", "no clock"},
		{"./load", "./wire", "./load", "server's bugs"},
	} {
		graph := maps.Clone(actual)
		graph[c.from] = append(slices.Clone(graph[c.from]), c.to)
		if faults := graph.check(c.rejected); !strings.Contains(strings.Join(faults, "\n"), c.why) {
			t.Errorf("if %s imports %s, %s has the faults %q, want one with %q", c.from, c.to, c.rejected, faults, c.why)
		}
	}
	t.Run("files", func(t *testing.T) {
		const source = "//go:build plan9\n\npackage wire; import \"weensydb/server\""
		for name, fault := range map[string]string{"wire/a.go": "./wire imports ./server", "wire/a_test.go": ""} {
			wantFault(t, readImports(t, fstest.MapFS{name: {Data: []byte(source)}}).check("./wire"), fault)
		}
	})
}
