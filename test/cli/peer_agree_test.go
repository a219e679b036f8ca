//go:build integration

package cli

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/protocols/byzantine"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// makeGroup creates the keys of peers 1 to 4, and returns their directory.
func makeGroup(t *testing.T) (dir string) {
	t.Helper()
	var peers []string
	for id, address := range testutil.PeerAddrs[string](t, "unix", 4) {
		peers = append(peers, id+"="+address)
	}
	dir = t.TempDir()
	clitest.Succeed(t, "", "peer", "keygen", "--dir", dir, "--peers", strings.Join(peers, ","))
	return dir
}

func agreeArgs(dir string, id int, more ...string) []string {
	at := func(format string) string { return filepath.Join(dir, fmt.Sprintf(format, id)) }
	timeout := "300ms"
	if testing.Short() {
		timeout = "1s" // under the race detector, signatures at the higher rate of STATUS messages take two cores
	}
	return append([]string{"peer", "agree", "--key", at("%d.key"), "--dir", at("state%d"), "--group", filepath.Join(dir, "group.txt"), "--timeout", timeout}, more...)
}

// An agreeing is a process that runs 'peer agree'.
type agreeing struct {
	*clitest.Child
	input  io.WriteCloser
	output string // the name of a file
}

func startAgreeing(t *testing.T, dir string, id int, more ...string) *agreeing {
	t.Helper()
	cmd := exec.Command(os.Args[0], agreeArgs(dir, id, more...)...)
	output, err := os.CreateTemp(dir, "output")
	if err != nil {
		t.Fatal(err)
	}
	defer output.Close()
	cmd.Stdout = output
	p := &agreeing{output: output.Name()}
	if p.input, err = cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	p.Child = clitest.StartAs(t, cmd)
	t.Cleanup(p.kill)
	return p
}

func (p *agreeing) kill() {
	p.Cmd.Process.Kill()
	p.Cmd.Wait()
}

func (p *agreeing) propose(lines ...string) {
	p.T.Helper()
	if _, err := io.WriteString(p.input, strings.Join(lines, "\n")+"\n"); err != nil {
		p.T.Fatal(err)
	}
}

// agreed waits until the peers have printed count decisions, checks that they are the same and
// numbered in order, and returns them without their numbers.
func agreed(t *testing.T, count int, peers ...*agreeing) (decisions []string) {
	t.Helper()
	var first []byte
	for i, p := range peers {
		var output []byte
		for printed := 0; printed < count; printed = bytes.Count(output, []byte("\n")) { // only a standstill times out
			testutil.Eventually(t, fmt.Sprintf("decision %d of %d from %q", printed+1, count, p.Cmd.Args[1:]), func() bool {
				output, _ = os.ReadFile(p.output) // an error shows as a timeout
				return bytes.Count(output, []byte("\n")) > printed
			})
		}
		if i == 0 {
			first = output
		} else if !bytes.Equal(output, first) {
			t.Fatalf("the outputs differ:\n%.500s\n%.500s", first, output)
		}
	}
	for line := range strings.Lines(string(first)) {
		number, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		if decisions = append(decisions, rest); number != fmt.Sprint(len(decisions)) || len(decisions) > count {
			t.Fatalf("line %d is %.80q", len(decisions), line)
		}
	}
	return decisions
}

func TestAgreeWhilePrimaryLies(t *testing.T) {
	t.Parallel()
	dir := makeGroup(t)
	startAgreeing(t, dir, 1, "--lie")
	var honest []*agreeing
	for id := 2; id <= 4; id++ {
		honest = append(honest, startAgreeing(t, dir, id))
		honest[id-2].propose("first", "second")
	}
	got := agreed(t, 6, honest...)
	for id := 2; id <= 4; id++ {
		if first := slices.Index(got, fmt.Sprint(id, " first")); first < 0 || slices.Index(got, fmt.Sprint(id, " second")) < first {
			t.Errorf("the proposals of peer %d are missing or reordered: %q", id, got)
		}
	}
	honest[0].Expect("entered view")
}

// TestAgreeWhilePrimaryIsKilled also restarts the primary, far behind the stable checkpoint.
func TestAgreeWhilePrimaryIsKilled(t *testing.T) {
	t.Parallel()
	dir := makeGroup(t)
	var peers []*agreeing
	for id := 1; id <= 4; id++ {
		peers = append(peers, startAgreeing(t, dir, id))
	}
	peers[0].propose("before")
	agreed(t, 1, peers...)
	peers[0].kill()

	want := []string{"1 before"}
	for i := range testutil.Size(24, 300, 300) { // more than a frame; in the soak, more than a snapshot's metadata
		line := fmt.Sprintf("%0*d", byzantine.MaxValue, i)
		want = append(want, "3 "+line)
		peers[2].propose(line)
	}
	agreed(t, len(want), peers[1:]...)
	peers[1].Expect("entered view")

	for i := 1; i < 4; i++ { // the messages that wait for peer 1 are lost
		peers[i].kill()
	}
	for i := range peers {
		peers[i] = startAgreeing(t, dir, i+1)
	}
	peers[0].Expect("fetched decisions 2 to .* by state transfer")
	peers[0].propose("after")
	if got := agreed(t, len(want)+1, peers...); !slices.Equal(got, append(want, "1 after")) {
		t.Errorf("%.20q", got)
	}
}

// TestAgreeInput: lines stay text, oversized ones are reported, and --count ends the peers.
func TestAgreeInput(t *testing.T) {
	t.Parallel()
	dir := makeGroup(t)
	input := "\uFEFFcaf\u00e9\r\n\n\x1b[2J\rx\n" + strings.Repeat("x", byzantine.MaxValue+1) + "\n" + strings.Repeat("y", 100_000) + "\nlast"
	var others []*agreeing
	for id := 2; id <= 4; id++ {
		others = append(others, startAgreeing(t, dir, id, "--count", "3"))
	}
	o := clitest.Invoke(t, input, agreeArgs(dir, 1, "--count", "3")...)
	if o.Code != exit.CodeRefused || o.Stdout != "1 1 caf\u00e9\n2 1 \\x1b[2J\\rx\n3 1 last\n" ||
		!strings.Contains(o.Stderr, "line 4 is longer than 4096 bytes") || !strings.Contains(o.Stderr, "line 5 is longer") {
		t.Errorf("%+v", o)
	}
	for _, p := range others {
		wantCleanExit(t, p.Child)
	}
	agreed(t, 3, others...)

	args := agreeArgs(dir, 2, "--dir", filepath.Join(dir, "state1"))
	if o := clitest.Invoke(t, "", args...); o.Code != exit.CodeRefused || o.Stdout != "" || !strings.Contains(o.Stderr, "belongs to another member") {
		t.Errorf("with the directory of peer 1: %+v", o)
	}
}

func TestAgreeAlone(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no way to send SIGINT to a process")
	}
	t.Parallel()
	dir := makeGroup(t)
	p := startAgreeing(t, dir, 1)
	p.input.Close()
	p.Expect("End of input")
	p.Expect("Peer . is unreachable")
	if o := clitest.Invoke(t, "", agreeArgs(dir, 1)...); o.Code != exit.CodeRefused || !strings.Contains(o.Stderr, "already running") {
		t.Errorf("%+v", o)
	}
	p.Signal(os.Interrupt)
	wantCleanExit(t, p.Child)
}

func TestKeygen(t *testing.T) {
	dir := makeGroup(t)
	name := filepath.Join(dir, "4.key")
	before, _ := os.ReadFile(name)
	if info, err := os.Stat(name); err != nil || runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", info, err)
	}
	for peers, want := range map[string]string{
		"0=a:1,4=b:1": "never overwritten",
		"0=a:1":       "group.txt",
		"../0=a:1":    "must be 1 to 32 letters",
		"0=a":         "must be host:port",
		"0=a:1,5=a:1": "same address",
		"a=a:1,A=b:1": "listed twice",
		"0=unix:/a b": "contains a space",
	} {
		if o := clitest.Invoke(t, "", "peer", "keygen", "--dir", dir, "--peers", peers); o.Code != exit.CodeUsage || !strings.Contains(o.Stderr, want) {
			t.Errorf("%s: %+v", peers, o)
		}
	}
	after, _ := os.ReadFile(name)
	if left, _ := os.ReadDir(dir); len(left) != 5 || !bytes.Equal(before, after) {
		t.Errorf("the directory has changed: %v", left)
	}
}

func TestAgreeMistakes(t *testing.T) {
	dir := makeGroup(t)
	read := func(name string) string { b, _ := os.ReadFile(filepath.Join(dir, name)); return string(b) }
	lines := slices.Collect(strings.Lines(read("group.txt")))
	group := func(lines ...string) []string {
		return []string{"--group", clitest.InputFile(t, strings.Join(lines, ""))}
	}
	var many []string
	for i := range 14 {
		many = append(many, fmt.Sprintf("%d a:%[1]d %s\n", i, base64.StdEncoding.EncodeToString(make([]byte, 64))))
	}
	secret := strings.Fields(read("1.key"))[1]
	for want, args := range map[string][]string{
		"'weensydb peer keygen' creates it": {"--key", filepath.Join(dir, "absent")},
		"not a private key":                 {"--key", clitest.InputFile(t, read("1.key")+"x")},
		"does not belong to any peer":       {"--key", filepath.Join(makeGroup(t), "1.key")},
		"line 1 is a private key":           group(read("1.key")),
		"at least 4 peers":                  group(lines[:4]...),
		"at most 13 peers":                  group(many...),
		"line 6: peer 4 is listed twice":    group(read("group.txt"), lines[4]),
		"line 6: expected ID":               group(read("group.txt"), "5 a:1"),
		"peer 5 is truncated":               group(read("group.txt"), "5 a:1 AAAA"),
		"peer 9 is invalid":                 group(read("group.txt"), many[9]),
		"same ID or key":                    group(read("group.txt"), "5 a:1 "+strings.Fields(lines[4])[2]),
		"numbered from 1":                   {"--count", "0"},
		"greater than 0":                    {"--timeout", "0s"},
		"unexpected argument":               {"--", "true"},
	} {
		o := clitest.Invoke(t, "", agreeArgs(dir, 1, args...)...)
		if o.Code != exit.CodeUsage || !strings.Contains(o.Stderr, want) || strings.Contains(o.Stderr, secret) {
			t.Errorf("%s: %+v", want, o)
		}
	}
	if o := clitest.Invoke(t, "", "peer", "--id=1", "--peers=1=a:1", "agree"); o.Code != exit.CodeUsage || !strings.Contains(o.Stderr, "directly follow") {
		t.Errorf("%+v", o)
	}
}
