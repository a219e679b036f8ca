package exercise

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

var allMutants = flag.Bool("mutants", false, "grade every mutant of every solution in testdata, which takes minutes")

// A mutant is a solution with one mechanical change.
type mutant struct {
	name    string
	program Program
}

// TestMutants grades each mutant as the command does by default. Exactly those in survivors.txt pass.
func TestMutants(t *testing.T) {
	testutil.Sequential(t)
	if !*allMutants {
		t.Skip("slow: runs with -mutants")
	}
	testutil.NeedTools(t, "go")
	needPython(t)
	survivors := readSurvivors(t)
	for _, file := range solutionFiles(t) {
		t.Run(file, func(t *testing.T) {
			mutants := buildMutants(t, file)
			t.Logf("%d mutants, of which %d are listed as survivors", len(mutants), len(survivors[file]))
			for _, m := range mutants {
				reason, harmless := survivors[file][m.name]
				t.Run(m.name, func(t *testing.T) {
					t.Parallel()
					e := exerciseOf(file)
					e.firstFailure = true
					p := e.Grade(t.Context(), m.program, DefaultRuns, func(Stage) {})
					switch {
					case p == nil && !harmless:
						t.Errorf("it passes; add a schedule, or list it in survivors.txt:\n%s", m.name)
					case p != nil && harmless:
						t.Errorf("%v\nbut survivors.txt says: %s", p, reason)
					case p != nil && p.Run != nil:
						t.Logf("%s, seed %d: %v\n%s", p.Run.Title, p.Run.Seed, p, p.Cause)
					}
				})
			}
		})
	}
}

// TestSurvivorsExist finds an entry of survivors.txt that a change of a solution has outdated.
func TestSurvivorsExist(t *testing.T) {
	for file, reasons := range readSurvivors(t) {
		_, names := mutateGo(t, "testdata/"+file) // no Python mutant survives
		for name := range reasons {
			if !slices.Contains(names, name) {
				t.Errorf("%s has no mutant %q", file, name)
			}
		}
	}
}

// solutionFiles returns the names of the solutions in testdata. Each begins with its exercise's.
func solutionFiles(t *testing.T) (files []string) {
	for _, e := range All() {
		paths, err := filepath.Glob("testdata/" + e.Name + ".*")
		check(t, err)
		for _, path := range paths {
			files = append(files, filepath.Base(path))
		}
	}
	return files
}

func exerciseOf(file string) *Exercise {
	name, _, _ := strings.Cut(file, ".")
	return find(name)
}

// readSurvivors returns the reasons in survivors.txt, by solution and mutant.
func readSurvivors(t *testing.T) map[string]map[string]string {
	text, err := os.ReadFile("testdata/survivors.txt")
	check(t, err)
	survivors := map[string]map[string]string{}
	var file, reason string
	for line := range strings.SplitSeq(string(text), "\n") {
		switch name, isMutant := strings.CutPrefix(line, "\t"); {
		case line == "" || line[0] == '#':
		case line[0] == '[':
			file, reason = strings.Trim(line, "[]"), ""
			survivors[file] = map[string]string{}
		case !isMutant:
			reason = line
		case reason == "":
			t.Errorf("survivors.txt has no reason for %s", name)
		default:
			survivors[file][name] = reason
		}
	}
	return survivors
}

func buildMutants(t *testing.T, file string) (mutants []mutant) {
	if filepath.Ext(file) == ".py" {
		return buildPythonMutants(t, file)
	}
	dir := t.TempDir()
	solution, err := exerciseOf(file).WriteSkeleton(dir, "go")
	check(t, err)
	source, names := mutateGo(t, "testdata/"+file)
	check(t, os.WriteFile(solution, []byte(source), 0o666))
	check(t, os.WriteFile(filepath.Join(dir, "mutant.go"), []byte(mutantSupport), 0o666))
	program := build(t, dir)
	for i, name := range names {
		mutants = append(mutants, mutant{name, withArgument(program, fmt.Sprint(i))})
	}
	return mutants
}

func buildPythonMutants(t *testing.T, file string) (mutants []mutant) {
	output, err := exec.Command(pythonName(), "testdata/mutate.py", "testdata/"+file).Output()
	check(t, err)
	var sources []struct{ Name, Source string }
	check(t, json.Unmarshal(output, &sources))
	for _, s := range sources {
		dir := t.TempDir()
		solution, err := exerciseOf(file).WriteSkeleton(dir, "python")
		check(t, err)
		check(t, os.WriteFile(solution, []byte(s.Source), 0o666))
		mutants = append(mutants, mutant{s.Name, build(t, dir)})
	}
	return mutants
}

// build returns the program of the solution in dir.
func build(t *testing.T, dir string) Program {
	program, p, err := Build(t.Context(), dir, dir)
	if check(t, err); p != nil {
		t.Fatal(p, p.Stderr)
	}
	program.Timeout = testutil.Timeout
	if _, err := os.Stat(filepath.Join(dir, "solution.py")); err == nil {
		python, err := interpreter()
		check(t, err)
		program.Command[0] = string(python)
	}
	return program
}

func withArgument(p Program, argument string) Program {
	p.Command = []string{p.Command[0], argument}
	return p
}
