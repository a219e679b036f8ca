package simulated

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// A mutant breaks the wiring between a node's parts, which the simulations of the cores do not run.
// It replaces a piece of the source. The replacement is active if the variable mutant holds its name.
type mutant struct {
	name, search   string
	file, old, new string
}

var mutants = []mutant{
	{
		"disk: a write is reported without an fsync", "TestCluster",
		"storage/save.go", "s.log.WhenSynced(position, s.onSynced)",
		"if active { s.onSynced() } else { s.log.WhenSynced(position, s.onSynced) }",
	},
	{
		"router: the notes of entries are dropped", "TestCluster",
		"clients.go", "noted = append(noted, route.NewEntry(e))",
		"noted = append(noted, route.NewEntry(e)); if active { noted[len(noted)-1].Notes = nil }",
	},
	{
		"gateway: a listing ends with the first shard", "TestShards",
		"gateway/query.go", "		s := &owners[tour.Done]",
		"s := &owners[tour.Done]; if active { tour.Shards = 1 }",
	},
	{
		"shard leader: a reply leaves before its round", "TestShards",
		"shardleader.go", "return reply, l.rounds.Barrier(0)",
		"round = l.rounds.Barrier(0); if active { round = 0 }; return reply, round",
	},
	{
		"memory: a node loads its data before it has caught up", "TestMembersStartWithLessMemory",
		"replica/overflow.go", "	case r.hasCaughtUp():", "case active || r.hasCaughtUp():",
	},
	{
		"memory: a new leader ignores cache_memlimit", "TestMemoryLimitOfShards",
		"table.go", "		w.engine.SetMemory(w.memory.Load())",
		"w.engine.SetMemory(w.memory.Load()); if active { w.engine.SetMemory(w.node.config.Engine.Memory) }",
	},
	{
		"disk: the log of deletes makes a snapshot due", "TestDiskSpaceReturnsAfterAnHour",
		"diskspace.go", "s.OverdueWithout(shrunk.Log)", "s.OverdueWithout(shrunk.Log) || active && s.Storage.Overdue()",
	},
	{
		"disk: only the leader takes a requested snapshot", "TestSnapshotRequestReachesEveryNode",
		"backup.go", "		if t.WithBytes {", "if t.WithBytes || active {",
	},
}

// buildMutants builds this package's tests once, with all mutants. MUTANT selects one at run time.
func buildMutants(t *testing.T) (program string) {
	root, err := filepath.Abs("../../internal/cluster")
	must(t, err)
	sources := map[string]string{}
	for _, m := range mutants {
		path := filepath.Join(root, m.file)
		if sources[path] == "" {
			sources[path] = readSource(t, path)
		}
		if strings.Count(sources[path], m.old) != 1 {
			t.Fatalf("%s: %s does not contain %q exactly once", m.name, m.file, m.old)
		}
		sources[path] = strings.Replace(sources[path], m.old, strings.ReplaceAll(m.new, "active", `(mutant == "`+m.name+`")`), 1)
		pkg := filepath.Dir(path)
		sources[filepath.Join(pkg, "mutant.go")] = "package " + filepath.Base(pkg) + `; import "os"; var mutant = os.Getenv("MUTANT")`
	}
	program = filepath.Join(t.TempDir(), "mutants.exe")
	testutil.Output(t, exec.Command("go", "test", "-c", "-vet=off", "-overlay", writeOverlay(t, sources), "-o", program))
	return program
}

// TestSearchesCatchMutants runs the default seeds against each mutant. The order of goroutines is
// random, so a seed that usually catches one can miss it, and the seeds get a few passes.
func TestSearchesCatchMutants(t *testing.T) {
	testutil.SkipInPlainRun(t)
	t.Parallel()
	program := buildMutants(t)
	for _, m := range mutants {
		t.Run(m.name, func(t *testing.T) {
			cmd := exec.Command(program, "-test.run=^"+m.search+"$", "-test.count=4", "-test.failfast", "-test.cpu=1", "-test.parallel=1", "-seed=1")
			cmd.Env = append(os.Environ(), "MUTANT="+m.name)
			output, _ := cmd.CombinedOutput() // a crash does not count as a catch
			_, failure, caught := strings.Cut(string(output), "--- FAIL: "+m.search+"/")
			if !caught {
				t.Fatalf("the mutant survives:\n%.5000s", output)
			}
			t.Logf("caught by seed %.400s", failure)
		})
	}
}
