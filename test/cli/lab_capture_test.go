package cli

import (
	"os"
	"strings"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil/clitest"
)

func TestLabCapture(t *testing.T) {
	t.Chdir(t.TempDir())
	const magic = "\xd4\xc3\xb2\xa1"
	piped := clitest.Invoke(t, "", "lab", "run", "network/set-and-get", "--format", "pcap")
	saved := clitest.Invoke(t, "", "lab", "run", "network/set-and-get", "--out", "run.pcap")
	if piped.Code != exit.CodeOK || !strings.HasPrefix(piped.Stdout, magic) || !strings.Contains(saved.Stdout, "wrote run.pcap") {
		t.Errorf("%+v\n%+v", piped, saved)
	}
	for _, out := range []string{"-", "new.pcap", "run.pcap"} {
		o := clitest.Invoke(t, "", "lab", "run", "rpc/one-call", "--format", "pcap", "--out", out)
		if o.Code != exit.CodeUsage || o.Stdout != "" || !strings.Contains(o.Stderr, "rpc/one-call: no Ethernet frames") {
			t.Errorf("--out %s: %+v", out, o)
		}
	}
	if file, err := os.ReadFile("run.pcap"); err != nil || string(file) != piped.Stdout {
		t.Errorf("the file differs from standard output: %v", err)
	}
	if entries, err := os.ReadDir("."); err != nil || len(entries) != 1 {
		t.Errorf("the directory has %v, %v", entries, err)
	}
}

func TestLabPrintsTraffic(t *testing.T) {
	o := clitest.Invoke(t, "", "lab", "run", "network/slow-start")
	_, summary, _ := strings.Cut(o.Stdout, "\n\ncongestion window of client: maximum ")
	if !strings.Contains(summary, "\nutilization: ") || !strings.HasSuffix(summary, "\ngreen: all invariants hold\n") {
		t.Errorf("the output ends with %q", summary)
	}
}
