//go:build integration && unix

package repository

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// skewWarning matches what a busy machine can cause by delaying a report.
var skewWarning = regexp.MustCompile(`weensydb: warning: .*the clock of node .*\n`)

func TestClusterPage(t *testing.T) { playRunbook(t, "docs/cluster.md") }
func TestShardsPage(t *testing.T)  { playRunbook(t, "docs/shards.md") }

// playRunbook runs the commands of a page. They share one shell, because they use its variables and jobs.
func playRunbook(t *testing.T, page string) {
	t.Parallel()
	dir := t.TempDir()
	p := &player{ports: map[string]string{}}
	documented := []string{"7001", "7002", "7003", "11211", "11212", "11213"}
	var reserved []string
	for range documented {
		reserved = append(reserved, strings.TrimPrefix(testutil.ReserveAddr(t), loopback))
	}
	slices.Sort(reserved) // founders get their IDs in the order of their addresses
	for i, port := range documented {
		p.ports[port] = reserved[i]
	}
	sh := startShell(t, []string{"sh"}, dir, installed(t), "WEENSYDB_ELECTION_TIMEOUT=500ms", "WEENSYDB_MEMORY=64MiB")
	commands := 0
	for _, b := range blocksOf(string(mustRead(repository, page))) {
		if b.lang != "console" {
			continue
		}
		for _, step := range consoleSteps(b.lines) {
			output, err := sh.run(p.translate(step.command))
			if err == nil {
				err = p.compare(skewWarning.ReplaceAllString(output, ""), step.output)
			}
			if commands++; err != nil {
				logs, _ := filepath.Glob(filepath.Join(dir, "*.log"))
				for _, name := range logs {
					log, _ := os.ReadFile(name)
					t.Logf("%s:\n%s", filepath.Base(name), log)
				}
				t.Fatalf("%s, block at line %d: %s: %v\n%s", page, b.line, step.command, err, output)
			}
		}
	}
	if commands == 0 {
		t.Errorf("%s has no commands", page)
	}
}

// A consoleStep is a command of a console block, with its expected output.
type consoleStep struct {
	command string
	output  []string
}

func consoleSteps(lines []string) (steps []consoleStep) {
	for _, text := range strings.Split("\n"+strings.Join(lines, "\n"), "\n$ ")[1:] {
		lines := strings.Split(text, "\n")
		steps = append(steps, consoleStep{lines[0], lines[1:]})
	}
	return steps
}

// A shell runs commands one after another in the same process.
type shell struct {
	in     io.Writer
	pipe   *os.File
	output *bufio.Reader // of pipe
}

// startShell starts a shell in dir, with a command line that ends in "sh". It is killed with its jobs at the end of the test.
func startShell(t *testing.T, args []string, dir string, env ...string) *shell {
	output, input := testutil.Pipe(t)
	defer input.Close()
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = dir, append(os.Environ(), env...), input, input
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	in, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		cmd.Wait()
	})
	fmt.Fprintln(in, "trap 'kill -s KILL 0' EXIT") // in case the test binary dies
	return &shell{in, output, bufio.NewReader(output)}
}

// run returns the output of a command line.
func (s *shell) run(command string) (string, error) {
	const end = "end of command\n"
	fmt.Fprintf(s.in, "{ %s\n} </dev/null; printf '%s'\n", command, end)
	s.pipe.SetReadDeadline(time.Now().Add(2 * testutil.Timeout)) // the command itself may wait for Timeout
	var output string
	for !strings.HasSuffix(output, end) {
		line, err := s.output.ReadString('\n')
		if output += line; err != nil {
			return output, err
		}
	}
	return strings.TrimSuffix(output, end), nil
}
