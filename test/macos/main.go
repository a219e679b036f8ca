// Macos writes a file for the go command's -overlay flag, with which Linux compiles the files that macOS would.
// It runs in the root of the repository, and writes overlay.json and the changed sources into the directory that
// its argument names. See .ci/macos.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// A substitution replaces something that Linux lacks, or has in another form than macOS.
type substitution struct {
	in       string // the beginning of the paths to which it applies
	old, new string
}

// The substitutions apply in this order. Each must change some file.
var substitutions = []substitution{
	// These lessons show the system calls of the real kernel.
	{"internal/lab/sockets/", `runtime.GOOS == "darwin"`, `runtime.Compiler == "none"`},
	{"", "runtime.GOOS", `(runtime.GOOS[:0] + "darwin")`}, // keeps the import in use
	{"", `os.ReadFile("/proc/`, `os.ReadFile("/absent/`},
	{"", `os.ReadDir("/proc/`, `os.ReadDir("/absent/`},
	{"", "procfs.NewProc(", "func(int) (procfs.Proc, error) { return procfs.NewProc(-1) }("},
	{"", "procfs.AllProcs()", "procfs.Procs{}, 0"},
	{"internal/storage/arena/", "unix.MADV_FREE_REUSABLE", "unix.MADV_FREE"},
	{"internal/storage/arena/", "unix.MADV_FREE_REUSE", "unix.MADV_NORMAL"},
	{"internal/storage/arena/", "systemPageSize = unix.Getpagesize()", "systemPageSize = 16 << 10"},
	{"internal/base/sys/disk/", "unix.ByteSliceToString(s.Fstypename[:])", `"apfs"`},
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: macos DIRECTORY")
	}
	if err := run(os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

func run(dir string) error {
	mac, err := readSources("darwin")
	if err != nil {
		return err
	}
	linux, err := readSources("linux")
	if err != nil {
		return err
	}
	changed, err := imitate(mac, linux, substitutions)
	if err != nil {
		return err
	}
	return writeOverlay(dir, changed)
}

// sources holds the contents of Go files by their relative paths.
type sources map[string]string

// readSources returns the files that a system compiles for "go test ./...", except those of this program.
func readSources(system string) (sources, error) {
	const format = `{{$p := .ImportPath}}{{range .GoFiles}}{{$p}}/{{.}} {{end}}{{range .CgoFiles}}{{$p}}/{{.}} {{end}}` +
		`{{range .TestGoFiles}}{{$p}}/{{.}} {{end}}{{range .XTestGoFiles}}{{$p}}/{{.}} {{end}}`
	cmd := exec.Command("go", "list", "-find", "-f", format, "./...")
	cmd.Env = append(os.Environ(), "GOOS="+system, "CGO_ENABLED=1")
	cmd.Stderr = os.Stderr
	list, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("listing the files of %s: %w", system, err)
	}
	files := sources{}
	for path := range strings.FieldsSeq(string(list)) {
		path = strings.TrimPrefix(path, "weensydb/")
		if strings.HasPrefix(path, "test/macos/") {
			continue
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		files[path] = string(text)
	}
	return files, nil
}

// imitate returns the files that must change or be added for Linux to compile those of macOS.
func imitate(mac, linux sources, substitutions []substitution) (sources, error) {
	changed := sources{}
	for path, text := range linux {
		if _, shared := mac[path]; !shared {
			changed[path] = excluded(text)
		}
	}
	applied := map[substitution]bool{}
	for path, text := range mac {
		for _, s := range substitutions {
			if strings.HasPrefix(path, s.in) && strings.Contains(text, s.old) {
				text = strings.ReplaceAll(text, s.old, s.new)
				applied[s] = true
			}
		}
		if original, shared := linux[path]; !shared {
			changed[strings.Replace(path, "_darwin", "_macos", 1)] = withoutConstraint(text)
		} else if text != original {
			changed[path] = text
		}
	}
	for _, s := range substitutions {
		if !applied[s] {
			return nil, fmt.Errorf("no file in ./%s contains %s any more; update test/macos", s.in, s.old)
		}
	}
	return changed, nil
}

var constraint = regexp.MustCompile(`\A//go:build .*`)

func withoutConstraint(text string) string { return constraint.ReplaceAllString(text, "") }

// excluded returns a file that is not compiled. A lesson may still embed it and cite its lines, so the
// constraint replaces the first blank line.
func excluded(text string) string {
	return "//go:build ignore\n" + strings.Replace(withoutConstraint(text), "\n\n", "\n", 1)
}

func writeOverlay(dir string, changed sources) error {
	replace := map[string]string{}
	for path, text := range changed {
		original, err := filepath.Abs(path)
		if err != nil {
			return err
		}
		replace[original] = filepath.Join(dir, strings.ReplaceAll(path, "/", "-"))
		if err := os.WriteFile(replace[original], []byte(text), 0o600); err != nil {
			return err
		}
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "overlay.json"), overlay, 0o600)
}
