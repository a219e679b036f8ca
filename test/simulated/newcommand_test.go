//go:build integration

package simulated

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// multiplyPatch adds the command "mul KEY N", which multiplies a counter. Each insertion goes before
// its anchor. The new wire.Op and store.Op have higher numbers than all others.
var multiplyPatch = []struct{ file, anchor, insertion string }{
	{"internal/wire/request.go", "\topCount\n", "Multiply\n"},
	{"internal/wire/request.go", "}\n\n// String returns", `Multiply: "mul",`},
	{"internal/wire/classic.go", `case "incr":`, `case "mul": p.classicArith(rest, r, Multiply);`},
	{"internal/backend/operation.go", "wire.Incr:", `wire.Multiply: item(OneKey, readWrite, store.Multiply, "MULTIPLIED"),`},
	{"internal/server/plan.go", "case wire.Incr, wire.Decr:", "case wire.Multiply: op.Delta = r.Delta;"},
	{"internal/storage/store/op.go", "\n)\n\n// A Scope", "\nMultiply Op = 100"},
	{"internal/storage/store/op.go", "}\n\n// Properties returns", `Multiply: {Scope: ScopeOneItem, Arithmetic: true},`},
	{"internal/storage/store/decide.go", "case Incr, Decr:", `case Multiply:
		if cur == nil {
			res.Status = NotFound
			return
		}
		n, _ := counter.Parse(t.arena.append(nil, cur.value))
		res.put(req, cur, raw(strconv.AppendUint(res.digits[:0], n*req.Delta, 10)))
	`},
}

// TestNewCommandWorksAcrossShards follows "Adding a command" in CONTRIBUTING.md, and runs the result.
func TestNewCommandWorksAcrossShards(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	root, err := filepath.Abs("../..")
	must(t, err)
	_, section, _ := strings.Cut(testutil.ReadSource(t, filepath.Join(root, "CONTRIBUTING.md")), "\n## Adding a command\n")
	section, _, _ = strings.Cut(section, "\n## ")

	sources := map[string]string{}
	for _, p := range multiplyPatch {
		if !strings.Contains(section, "\n| `"+p.file+"` |") {
			t.Fatalf("the table in CONTRIBUTING.md does not list %s", p.file)
		}
		path := filepath.Join(root, p.file)
		if sources[path] == "" {
			sources[path] = testutil.ReadSource(t, path)
		}
		if strings.Count(sources[path], p.anchor) != 1 {
			t.Fatalf("%s does not contain %q exactly once", p.file, p.anchor)
		}
		sources[path] = strings.Replace(sources[path], p.anchor, p.insertion+p.anchor, 1)
	}

	const pkg = "./testdata/newcommand"
	args := []string{"test", "-count=1", "-vet=off", "-ldflags=-s -w", "-overlay", testutil.WriteOverlay(t, sources)}
	for _, name := range recompiledPackages(t, pkg) {
		args = append(args, "-gcflags="+name+"=-N -l -dwarf=false")
	}
	cmd := exec.Command("go", append(args, pkg)...)
	cmd.Env = append(cmd.Environ(), "GOGC=800") // saves a tenth of the compiler's time
	output, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
}

// recompiledPackages lists the packages in the test of pkg that depend on multiplyPatch. Only those
// should get flags for a quick compilation, so that all others come from the build cache.
func recompiledPackages(t *testing.T, pkg string) (names []string) {
	listing := testutil.Output(t, exec.Command("go", "list", "-deps", "-test", "-f", `{{.ImportPath}} {{join .Deps " "}}`, pkg))
	for line := range strings.Lines(listing) {
		closure := strings.Fields(line)
		if slices.Contains(closure, "weensydb/internal/storage/store") || slices.Contains(closure, "weensydb/internal/wire") {
			names = append(names, closure[0])
		}
	}
	return names
}
