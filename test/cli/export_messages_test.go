package cli

import (
	"strings"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil/clitest"
)

func TestExportCarriesMessages(t *testing.T) {
	t.Parallel()
	_, source := clitest.Open(t)
	_, target := clitest.Open(t)
	clitest.Succeed(t, "set k v\nsend box 1\nsend box 2\nsend box 3\nsend late 4 --delay 1h\n", "txn", "--server", source)
	clitest.Ask(t, source, "send box 1\r\n\xff", "take box 600000")
	export := clitest.Succeed(t, "", "export", "--server", source)
	load := func(lines, flags string, code int, want string) {
		t.Helper()
		o := clitest.Invoke(t, lines, append([]string{"import", "--server", target}, strings.Fields(flags)...)...)
		if o.Code != code || !strings.Contains(o.Stdout+o.Stderr, want) {
			t.Errorf("import %s: got %+v, want %q", flags, o, want)
		}
	}
	load(export, "", exit.CodeOK, "1 item imported\n5 left out: messages\n")
	load(export, "--messages --prefix late", exit.CodeOK, "1 message imported\n")
	load(export, "--messages", exit.CodeOK, "4 messages imported\n1 message left out: imported before")
	load(export, "--messages", exit.CodeOK, "0 messages imported\n")
	for _, body := range []string{"5", "6"} { // each file is new, although neither has numbers
		load(`{"kind":"message","mailbox":"box","body":"`+body+`"}`, "--messages", exit.CodeOK, "1 message imported\n")
	}
	load(`{"kind":"message","mailbox":"box"}`, "--messages", exit.CodeRefused, "line 1: missing body")
	const valid = `{"kind":"message","mailbox":"box","body":"7"}` + "\n"
	for _, damaged := range []string{
		`{"kind":"mess`,
		`{"kind":"message","mailbox":"box","body":"\ud83d"}`,
		`{"kind":"message","mailbox":"box","body":"` + "\xe9" + `"}`,
		`{"kind":"message","mailbox":"box","body":"a","body":"b"}`,
		`{"kind":"messages","mailbox":"box","body":"a"}`,
		`{"mailbox":"box","body":"a"}`,
	} {
		load(valid+damaged, "--messages", exit.CodeRefused, "no message was imported, because line 2")
	}
	load(`{"kind":"message","mailbox":"other","body":"8"}`+"\n"+`{"key":"k"}`, "--messages", exit.CodeRefused, "1 message imported\n")

	for _, want := range []string{"1", "2", "3", "\xff", "5", "6"} {
		if got := clitest.Succeed(t, "", "recv", "box", "--wait", "0", "--server", target); strings.TrimSpace(got) != want {
			t.Errorf("got the message %q, want %q", got, want)
		}
	}
	if got := clitest.Succeed(t, "", "peek", "late", "--server", target); !strings.Contains(got, "delayed") {
		t.Errorf("the delay is lost: %q", got)
	}
	t.Run("rollback", func(t *testing.T) {
		if o := clitest.Invoke(t, export, "import", "--server", clitest.Memcached(t)); o.Code != exit.CodeOK {
			t.Errorf("an import into memcached: %+v", o)
		}
	})
}

func TestPlaceholdersAreNotMoved(t *testing.T) {
	t.Parallel()
	_, source := clitest.Open(t)
	_, target := clitest.Open(t)
	clitest.Ask(t, source, "protocol memcache", "mg loading N600", "ms empty 0 T600\r\n", "mg empty R900")
	if lines := clitest.Exported(t, source); len(lines) != 1 || !strings.Contains(lines[0], `"empty"`) {
		t.Errorf("the export has %q", lines)
	}
	clitest.Invoke(t, backupOf(t, source), "import", "--if-absent", "--server", target)
	if keys := clitest.Succeed(t, "", "keys", "--server", target); keys != "empty\n" {
		t.Errorf("the import has stored %q", keys)
	}
}
