package exercise

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"weensydb/internal/base/sys/disk"
)

//go:embed _skeletons
var skeletons embed.FS

// WriteSkeleton writes the task and an incomplete solution in "go" or "python" to dir, which must be
// new or empty. It returns the path of the file to complete.
func (e *Exercise) WriteSkeleton(dir, language string) (string, error) {
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		if !disk.IsVolumeEntry(entry.Name()) {
			return "", fmt.Errorf("the directory is not empty (found %q)", entry.Name())
		}
	}
	read := func(name string) string {
		text, _ := skeletons.ReadFile("_skeletons/" + name)
		return string(text)
	}
	extension, files := ".py", map[string]string{}
	if language == "go" {
		extension, files["go.mod"] = ".go", "module solution\n\ngo 1.27\n"
	}
	files["README.md"] = read(e.Name+".md") + "\n" + strings.ReplaceAll(read("protocol.md"), "EXERCISE", e.Name)
	files["node"+extension] = read("node" + extension)
	files["solution"+extension] = read(e.Name + extension)
	err := os.MkdirAll(dir, 0o777)
	for name, text := range files {
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, name), []byte(text), 0o666)
		}
	}
	return filepath.Join(dir, "solution"+extension), err
}

// Build returns the Program, without a Timeout, that runs the Go or Python solution in dir. It may
// keep a file in the directory scratch. An error means that the solution cannot be graded here.
func Build(ctx context.Context, dir, scratch string) (Program, *Problem, error) {
	has := func(name string) bool {
		_, err := os.Stat(filepath.Join(dir, name))
		return !errors.Is(err, fs.ErrNotExist)
	}
	switch inGo, inPython := has("solution.go"), has("solution.py"); {
	case inGo == inPython:
		return Program{}, nil, errors.New("the directory must have either solution.go or solution.py; for another language, add -- COMMAND")
	case inPython:
		python, err := exec.LookPath(pythonName())
		if runtime.GOOS == "windows" {
			return Program{Dir: dir, Command: []string{python, "-B", "solution.py"}}, nil, err
		}
		return Program{Dir: dir, Command: []string{python, "-B", "-c", pythonLauncher}, dump: pythonDump()}, nil, err
	}
	// Optimizing a solution takes longer than it saves.
	program := filepath.Join(scratch, "solution.exe")
	build := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-ldflags=-w", "-gcflags=-N -l -dwarf=false", "-o", program, ".")
	build.Dir, build.Env = dir, append(os.Environ(), "GOWORK=off")
	output, err := build.CombinedOutput()
	if _, failed := err.(*exec.ExitError); failed {
		p := problem(DoesNotStart, "go build failed (%v)", err)
		p.Stderr = string(output)
		return Program{}, p, nil
	}
	return Program{Dir: dir, Command: []string{program}, dump: goDump()}, nil, err
}

func pythonName() string {
	if runtime.GOOS == "windows" {
		return "python"
	}
	return "python3"
}
