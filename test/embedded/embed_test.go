package embedded

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"weensydb/internal/testutil"
)

// goCommand runs the go command in a folder and returns what it prints.
func goCommand(t *testing.T, dir string, arguments ...string) string {
	t.Helper()
	testutil.NeedTools(t, "go")
	cmd := exec.Command("go", arguments...)
	cmd.Dir = dir
	// Everything is here: a module that would have to be fetched is one too many.
	cmd.Env = append(os.Environ(), "GOFLAGS="+os.Getenv("GOFLAGS")+" -mod=readonly", "GOPROXY=off", "GOWORK=off")
	return testutil.Output(t, cmd)
}

// allowed is what a program that embeds the database depends on: packages of
// these modules, the standard library aside.
var allowed = []string{
	"weensydb", "golang.org/x/sys", "golang.org/x/crypto", "golang.org/x/sync", "golang.org/x/text",
	"github.com/klauspost/compress", "github.com/docker/go-units",
}

// checkDependencies looks at lines of "module package".
func checkDependencies(list string) (faults []string) {
	for line := range strings.Lines(list) {
		module, name, _ := strings.Cut(strings.TrimSpace(line), " ")
		if name != "" && !slices.Contains(allowed, module) {
			faults = append(faults, fmt.Sprintf("embedding the database pulls in %s", name))
		}
	}
	return faults
}

func TestDependencies(t *testing.T) {
	for _, system := range []string{"linux", "darwin", "windows"} {
		t.Setenv("GOOS", system)
		list := goCommand(t, "../..", "list", "-deps", "-f", "{{if not .Standard}}{{.Module.Path}} {{.ImportPath}}{{end}}", ".", "./client")
		if !strings.Contains(list, "weensydb weensydb/internal/storage/store\n") {
			t.Errorf("the list lacks store: %q", list)
		}
		for _, fault := range checkDependencies(list) {
			t.Errorf("%s: %s", system, fault)
		}
	}
}

func TestDependenciesCatches(t *testing.T) {
	const sound = "weensydb weensydb/internal/storage/store\ngolang.org/x/sys golang.org/x/sys/unix\n\n"
	if faults := checkDependencies(sound); faults != nil {
		t.Errorf("faults in a sound list: %q", faults)
	}
	if faults := checkDependencies(sound + "golang.org/x/system golang.org/x/system\n"); len(faults) != 1 {
		t.Errorf("faults %q, want one", faults)
	}
}

// TestExampleEmbed builds the example, a module of its own, and counts words with
// it. A memcached client looks on, and counts, too.
func TestExampleEmbed(t *testing.T) {
	testutil.SoakOnly(t)
	t.Parallel()
	program := filepath.Join(t.TempDir(), "embed")
	if runtime.GOOS == "windows" {
		program += ".exe"
	}
	goCommand(t, "../../examples/embed", "build", "-ldflags=-s", "-o", program, ".")
	example, err := testutil.StartChild(exec.Command(program))
	must(t, err)
	t.Cleanup(example.Kill)

	first, err := example.ReadLine()
	must(t, err)
	addr, ok := strings.CutPrefix(strings.TrimSpace(first), "serving memcached clients on ")
	if !ok {
		t.Fatalf("it begins with %q", first)
	}
	_, err = io.WriteString(example.Stdin, "to be or not to be\n")
	must(t, err)
	client := testutil.Dial(t, addr)
	testutil.Eventually(t, "the word is counted twice", func() bool { return askValue(t, client, "be") == "2" })
	testutil.Talk(t, client, "incr be 5\r\n", "7\r\n")
	example.Stdin.Close()
	for _, line := range []string{"2 to", "7 be", "1 or", "1 not"} {
		example.Expect(t, line)
	}
	if rest, err := example.ReadLine(); rest != "" || err != io.EOF {
		t.Errorf("it ends with %q (%v)", rest, err)
	}
	must(t, example.Stop())
}

// askValue gets a value as a memcached client does; "" if there is none.
func askValue(t *testing.T, client io.ReadWriter, key string) string {
	t.Helper()
	_, err := fmt.Fprintf(client, "mg %s v\r\n", key)
	must(t, err)
	in := bufio.NewReaderSize(client, 1<<10)
	line, err := in.ReadString('\n')
	must(t, err)
	if !strings.HasPrefix(line, "VA ") {
		return ""
	}
	value, err := in.ReadString('\n')
	must(t, err)
	return strings.TrimSpace(value)
}
