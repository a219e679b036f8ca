//go:build integration

package repository

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// A site is a set of machines on a network of their own. Each machine is a shell with a network and system
// directories of its own, and with the Debian package's files. testdata/site stands in for systemd and SSH.
type site struct {
	t        *testing.T
	dir      string
	machines map[string]*shell
}

// newSite starts machines whose DNS names are NAME.example.com. They share one process namespace,
// so that their daemons end with the test.
func newSite(t *testing.T, names ...string) *site {
	testutil.NeedTools(t, "unshare", "nsenter", "mount", "ip", "getent", "bash", "curl")
	isolated := []string{"unshare", "--user", "--map-root-user", "--net", "--mount", "--pid", "--fork", "sh"}
	if exec.Command(isolated[0], isolated[1:]...).Run() != nil {
		testutil.Lacks(t, "user namespaces")
	}
	s := &site{t: t, dir: t.TempDir(), machines: map[string]*shell{}}
	hosts := "127.0.0.1 localhost\n"
	for i, name := range names {
		hosts += fmt.Sprintf("192.0.2.%d %s.example.com %[2]s\n", i+1, name)
	}
	testutil.Must(t, os.WriteFile(filepath.Join(s.dir, "hosts"), []byte(hosts), 0o644))
	network := startShell(t, isolated, s.dir)
	s.must(network, "ip link add switch up type bridge")
	enter := []string{"nsenter", "--target", s.processID(network), "--user", "--preserve-credentials", "--mount", "--pid"}

	source, err := filepath.Abs(".")
	testutil.Must(t, err)
	standIns := filepath.Join(source, "test/repository/testdata/site")
	path := strings.Replace(installed(t), "PATH=", "PATH="+standIns+":", 1)
	for i, name := range names {
		root := filepath.Join(s.dir, name)
		env := []string{
			path, "source=" + source, "machine=" + root, "HOME=" + root + "/root",
			"no_proxy=*", "TZ=UTC", "WEENSYDB_TIMEOUT=" + testutil.Timeout.String(),
		}
		machine := startShell(t, append(enter, "unshare", "--net", "--mount", "sh"), s.dir, env...)
		s.machines[name] = machine
		pid := strings.TrimSpace(s.must(machine, "echo $$"))
		s.must(network, fmt.Sprintf("ip link add %s up master switch type veth peer name eth0 netns %s", name, pid))
		s.must(machine, fmt.Sprintf("ip address add 192.0.2.%d/24 dev eth0 && ip link set eth0 up && ip link set lo up", i+1))
		s.must(machine, `. "$source"/test/repository/testdata/site/boot`)
	}
	t.Cleanup(s.logIfFailed)
	return s
}

// processID returns the ID that a shell has outside its process namespace.
func (s *site) processID(sh *shell) string {
	return strings.TrimSpace(s.must(sh, "read -r pid rest </proc/self/stat && echo $pid"))
}

func (s *site) logIfFailed() {
	if !s.t.Failed() {
		return
	}
	logs, _ := filepath.Glob(filepath.Join(s.dir, "*", "*.log")) // the pattern is valid
	for _, name := range logs {
		log, err := os.ReadFile(name)
		s.t.Logf("%s: %s %v", name, log, err)
	}
}

// try returns the output of a command, and an error if the command fails.
func try(sh *shell, command string) (string, error) {
	const failed = "the command has failed\n"
	output, err := sh.run(fmt.Sprintf("{ %s\n} || printf '%s'", command, failed))
	if err == nil && strings.HasSuffix(output, failed) {
		err = errors.New("nonzero exit code")
	}
	return output, err
}

func (s *site) must(sh *shell, command string) string {
	s.t.Helper()
	output, err := try(sh, command)
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", command, err, output)
	}
	return output
}

// execute runs a command on a machine.
func (s *site) execute(machine, command string) (string, error) {
	output, err := try(s.machines[machine], command)
	return skewWarning.ReplaceAllString(output, ""), err
}

// output returns what a command prints, and requires that it succeeds.
func (s *site) output(machine, command string) string {
	s.t.Helper()
	output, err := s.execute(machine, command)
	if err != nil {
		s.t.Fatalf("on %s: %s: %v\n%s", machine, command, err, output)
	}
	return output
}

// A comparison reports how a command's output differs from the lines of an example.
type comparison func(output string, want []string) error

var compareExactly comparison = new(player).compare

// check runs a command on a machine, and returns an error unless it succeeds with the wanted output.
func (s *site) check(machine string, step consoleStep, compare comparison) error {
	output, err := s.execute(machine, step.command)
	if err == nil {
		err = compare(output, step.output)
	}
	if err != nil {
		return fmt.Errorf("on %s: %.300s: %w\n%s", machine, step.command, err, output)
	}
	return nil
}

func (s *site) run(machine, command string, want ...string) {
	s.t.Helper()
	testutil.Must(s.t, s.check(machine, consoleStep{command, want}, compareExactly))
}

// await repeats a command that only reads, until it has the wanted output.
func (s *site) await(machine, command string, want ...string) {
	s.t.Helper()
	testutil.Retry(s.t, func() error { return s.check(machine, consoleStep{command, want}, compareExactly) })
}

// locate returns where a machine keeps a file. The path is under /etc, or relative to the home directory.
func (s *site) locate(machine, path string) string {
	if !filepath.IsAbs(path) {
		path = filepath.Join("root", path)
	}
	return filepath.Join(s.dir, machine, path)
}

func (s *site) write(machine, path, content string) {
	s.t.Helper()
	testutil.Must(s.t, os.WriteFile(s.locate(machine, path), []byte(content+"\n"), 0o644))
}

// edit applies the lines of a diff to a file. Without context, it appends them.
func (s *site) edit(machine, path string, diff ...string) {
	s.t.Helper()
	var before, after string
	for _, line := range diff {
		if line[0] != '+' {
			before += line[1:] + "\n"
		}
		if line[0] != '-' {
			after += line[1:] + "\n"
		}
	}
	content, err := os.ReadFile(s.locate(machine, path))
	testutil.Must(s.t, err)
	at := strings.LastIndex(string(content), before)
	if at < 0 {
		s.t.Fatalf("%s lacks %q:\n%s", path, before, content)
	}
	edited := string(content[:at]) + after + string(content[at+len(before):])
	s.write(machine, path, strings.TrimSuffix(edited, "\n"))
}

// placement is the first line of an example: "# on db1 and db2" before commands, or "# PATH on db1" before a file.
var placement = regexp.MustCompile(`^# (?:(\S+) )?on (.+)$`)

// smallSizes fits the manual's sizes to a test.
var smallSizes = strings.NewReplacer(`"4G"`, `"16M"`, "--memory 4G", "--memory 16M", `"256MiB"`, `"1MiB"`)

// play runs the commands and writes the files of a part of a page.
func (s *site) play(markdown string) {
	s.t.Helper()
	s.playBlocks(blocksOf(smallSizes.Replace(markdown)))
}

func (s *site) playBlocks(blocks []block) {
	s.t.Helper()
	if len(blocks) == 0 {
		s.t.Fatal("the section is missing or has no examples")
	}
	for _, b := range blocks {
		if b.lang == "text" {
			continue
		}
		found := placement.FindStringSubmatch(b.lines[0])
		if found == nil {
			s.t.Fatalf("the block %q does not say where it belongs", b.lines)
		}
		path, machines := found[1], regexp.MustCompile(", | and ").Split(found[2], -1)
		for _, machine := range machines {
			switch {
			case path == "":
				s.playCommands(machine, b)
			case b.lang == "diff":
				s.edit(machine, path, b.lines[1:]...)
			default:
				content := strings.Join(b.lines, "\n")
				s.write(machine, path, strings.Replace(content, `advertise = "db1.`, `advertise = "`+machine+".", 1))
			}
		}
	}
}

// delayedReport matches the commands that show a change only some time after it was made.
var delayedReport = regexp.MustCompile(`^weensydb (health$|top$|cluster status$|archive log )`)

// awaitAgreement waits until 'setup check' passes. On a loaded machine, that can outlast the time limit of a command.
func (s *site) awaitAgreement(want ...string) {
	s.t.Helper()
	s.await("ops", "weensydb setup check . --wait 5s", want...)
}

func (s *site) playCommands(machine string, b block) {
	s.t.Helper()
	compare := compareExactly
	if b.lang == sampleFence {
		compare = compareSample
	}
	for _, step := range consoleSteps(b.lines[1:]) {
		if before, _, isCheck := strings.Cut(step.command, "weensydb setup check ."); isCheck {
			s.output(machine, before+"true")
			s.awaitAgreement(step.output...)
			continue
		}
		if !delayedReport.MatchString(step.command) {
			testutil.Must(s.t, s.check(machine, step, compare))
			continue
		}
		if step.command == "weensydb health" && step.output[0] != "healthy" {
			step.command = "! " + step.command
		}
		testutil.Retry(s.t, func() error { return s.check(machine, step, compare) })
	}
}
