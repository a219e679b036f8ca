package testutil

import (
	"cmp"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// A Mutant replaces the text Old in a source file by New, in which the word "active" stands for a
// condition that is true while this mutant runs. Test is the test that must catch it.
type Mutant struct {
	Name, Test     string
	File, Old, New string
}

// BuildMutants builds the tests of the current package once, with all mutants, whose files are relative
// to dir. The environment variable MUTANT selects one by its name. Unless Full, it skips t.
func BuildMutants(t *testing.T, dir string, mutants []Mutant) (program string) {
	declareMutants(t)
	sources := patchSources(t, dir, mutants)
	program = filepath.Join(t.TempDir(), "mutants.exe")
	buildMutants(t, sources, program)
	return program
}

// declareMutants leaves a test that builds mutants to the step mutants of .ci/soak, which selects tests by name.
func declareMutants(t *testing.T) {
	t.Helper()
	if test, _, _ := strings.Cut(t.Name(), "/"); !strings.Contains(test, "Catch") && !strings.Contains(test, "Mutants") {
		t.Fatal(`a test that builds mutants needs "Catch" or "Mutants" in its name`)
	}
	if raceDetector {
		skipAsDeclared(t, "mutants are built without the race detector")
	}
	SoakOnly(t)
}

var packageClause = regexp.MustCompile(`(?m)^package \w+`)

// patchSources returns the contents of the files that the mutants change or add, by absolute path.
func patchSources(t *testing.T, dir string, mutants []Mutant) map[string]string {
	root, err := filepath.Abs(dir)
	if err != nil {
		t.Fatal(err)
	}
	sources := map[string]string{}
	for _, m := range mutants {
		path := filepath.Join(root, m.File)
		if sources[path] == "" {
			sources[path] = ReadSource(t, path)
		}
		if strings.Count(sources[path], m.Old) != 1 {
			t.Fatalf("%s: %s does not contain %q exactly once", m.Name, m.File, m.Old)
		}
		replacement := strings.ReplaceAll(m.New, "active", `(mutant == "`+m.Name+`")`)
		sources[path] = strings.Replace(sources[path], m.Old, replacement, 1)
		selector := packageClause.FindString(sources[path]) + `; import "os"; var mutant = os.Getenv("MUTANT")`
		sources[filepath.Join(filepath.Dir(path), "mutant.go")] = selector
	}
	return sources
}

func buildMutants(t *testing.T, sources map[string]string, program string) {
	overlay := WriteOverlay(t, sources)
	const noSymbols = "-ldflags=-s -w"   // links faster
	const allTests = "-tags=integration" // a tag on the command line of this run is not inherited
	Output(t, exec.Command("go", "test", "-c", "-vet=off", noSymbols, allTests, "-overlay", overlay, "-o", program))
}

// inheritedOverlay returns the replacements of the overlay in GOFLAGS, such as that of .ci/macos.
func inheritedOverlay(t *testing.T) map[string]string {
	overlay := struct{ Replace map[string]string }{map[string]string{}}
	for option := range strings.FieldsSeq(os.Getenv("GOFLAGS")) {
		if file, ok := strings.CutPrefix(option, "-overlay="); ok {
			text, err := os.ReadFile(file)
			Must(t, err)
			Must(t, json.Unmarshal(text, &overlay))
		}
	}
	return overlay.Replace
}

// ReadSource returns the contents of a file, as the go command sees it if path is absolute.
func ReadSource(t *testing.T, path string) string {
	source, err := os.ReadFile(cmp.Or(inheritedOverlay(t)[path], path))
	if err != nil {
		t.Fatal(err)
	}
	return string(source)
}

// WriteOverlay returns a file for the go command's -overlay flag. sources maps absolute paths to their new contents.
func WriteOverlay(t *testing.T, sources map[string]string) (file string) {
	dir := t.TempDir()
	write := func(name string, data []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	replace := inheritedOverlay(t) // the flag overrides GOFLAGS
	for path, source := range sources {
		replace[path] = write(filepath.Base(filepath.Dir(path))+"-"+filepath.Base(path), []byte(source))
	}
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": replace})
	if err != nil {
		t.Fatal(err)
	}
	return write("overlay.json", overlay)
}

// CatchMutants builds the mutants, and fails for each that its Test does not catch. A crash is no catch.
func CatchMutants(t *testing.T, dir string, mutants []Mutant) {
	program := BuildMutants(t, dir, mutants)
	for _, m := range mutants {
		if m.Test == "" { // a further change of the previous mutant
			continue
		}
		cmd := exec.Command(program, "-test.run=^"+m.Test+"$", "-test.failfast", "-test.timeout=10m")
		cmd.Env = append(os.Environ(), "MUTANT="+m.Name)
		output, _ := cmd.CombinedOutput()
		if !strings.Contains(string(output), "--- FAIL: "+m.Test) || strings.Contains(string(output), "panic:") {
			t.Errorf("%s: the mutant survives:\n%.2000s", m.Name, output)
		}
	}
}
