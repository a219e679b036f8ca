//go:build integration && !race

// Step 2 has a deliberate data race. Package misbehave tests it under the race detector.

package cli

import (
	"io"
	"os"
	"strings"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/lab/misbehave"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// TestLabStepsTable compares the whole measured table with the recorded one.
func TestLabStepsTable(t *testing.T) {
	table, err := os.ReadFile("testdata/lab_steps.txt")
	if err != nil {
		t.Fatal(err)
	}
	want := strings.ReplaceAll(string(table), "\r\n", "\n")
	if o := clitest.Invoke(t, "", "lab", "steps"); o.Code != exit.CodeOK || o.Stdout != want {
		t.Errorf("exit code %d:\n%s%s\nwant:\n%s", o.Code, o.Stdout, o.Stderr, want)
	}
}

func TestLabSession(t *testing.T) {
	const want = `client sends    "get fruit\r\n"
server replies  "END\r\n"
client sends    "set fruit 5\r\napple\r\n"
server replies  "STORED #1\r\n"
client sends    "get fruit\r\n"
server replies  "VALUE fruit 5 #1\r\napple\r\nEND\r\n"
client sends    "delete fruit\r\n"
server replies  "DELETED #1\r\n"
client sends    "get fruit\r\n"
server replies  "END\r\n"
client closes the connection
`
	allSay(t, "lab", []commandLine{
		{"session", exit.CodeOK, want},
		{"session --step 8", exit.CodeOK, want},
		{"session --step 9", exit.CodeUsage, "the steps are 1 to 8"},
	})
}

func TestLabStepServer(t *testing.T) {
	server := clitest.Start(t, "lab", "server", "--step", "7", "--listen", "127.0.0.1:0")
	addr := server.Expect(`listening on (\S+);`)
	for _, c := range [][2]string{
		{"set left L --server", "STORED #1"},
		{"set right R --server", "STORED #2"},
		{"exch left right --server", "EXCHANGED #1 #2"},
		{"get left --server", "R"},
		{"delete left --server", "DELETED #1"},
		{"lab misbehave exch-same --timeout 15s --addr", "result: ok"},
	} {
		o := clitest.Invoke(t, "", append(strings.Fields(c[0]), addr)...)
		if o.Code != exit.CodeOK || !strings.Contains(o.Stdout, c[1]) {
			t.Errorf("%s: %+v, want %q", c[0], o, c[1])
		}
	}
}

func TestLabStepServerReportsWaits(t *testing.T) {
	server := clitest.Start(t, "lab", "server", "--step", "6", "--listen", "127.0.0.1:0")
	io.WriteString(testutil.Dial(t, server.Expect(`listening on (\S+);`)), "exch a a\n")
	server.Expect(`waits for bucket 97, held by (\S+): deadlock`)
}

func TestLabStepArguments(t *testing.T) {
	unused := testutil.ReserveAddr(t)
	allSay(t, "lab", []commandLine{
		{"misbehave half-set --step 4", exit.CodeOK, "to send a value\n  served after the bad client disconnected\nresult: blocked\n"},
		{"misbehave silent --step 9", exit.CodeUsage, "the steps are 1 to 8"},
		{"misbehave silent --step 1 --addr " + unused, exit.CodeUsage, "can't be used together"},
		{"misbehave flood --step 8 --connections 0", exit.CodeUsage, "between 1 and"},
		{"misbehave rude --step 1", exit.CodeUsage, "never-reads"},
		{"misbehave silent --addr " + unused, exit.CodeUnreachable, "weensydb lab server --step N"},
		{"server --step 0 --listen 127.0.0.1:0", exit.CodeUsage, "the steps are 1 to 8"},
		{"server --step 1 --listen " + testutil.Listen(t).Addr().String(), exit.CodeRefused, "is in use"},
	})
}

func TestLabMisbehaveKinds(t *testing.T) {
	var names []string
	for _, client := range misbehave.Clients {
		names = append(names, client.Name)
	}
	want := `must be one of "` + strings.Join(names, `","`) + `" but`
	if o := clitest.Invoke(t, "", "lab", "misbehave", "rude", "--step", "1"); !strings.Contains(o.Stderr, want) {
		t.Errorf("%+v, want %s", o, want)
	}
}
