package cli

import (
	"strings"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

func TestImportOfListedKeys(t *testing.T) {
	t.Parallel()
	_, source := clitest.Open(t)
	clitest.Ask(t, source, "ms a1 3\r\nold", "ms a2 3\r\nold", "ms /wo= 3 b\r\nold")
	list := clitest.Succeed(t, "", "keys", "--server", source) + "absent"
	clitest.Ask(t, source, "ms a3 3\r\nold")
	backup := clitest.InputFile(t, backupOf(t, source))
	export := clitest.InputFile(t, clitest.Succeed(t, "", "export", "--server", source))
	const unlisted = "1 left out: not in the list of keys\n"
	const missing = "1 listed key left unchanged: not in the source\n  \"absent\"\n"
	for _, from := range []string{backup, export, "--from-memcached=" + source} {
		_, target := clitest.Open(t)
		clitest.Ask(t, target, "ms a1 5\r\nnewer", "ms a3 5\r\nnewer")
		for _, c := range [][2]string{
			{"--dry-run", "3 items would be imported\n1 of those would overwrite an existing item\n" + unlisted},
			{"--if-absent --prefix a", "1 item imported\n" + unlisted + "1 left out: without the prefix\n1 left out: the key exists\n"},
			{"", "3 items imported\n" + unlisted},
		} {
			args := append([]string{"import", from, "--keys", "-", "--server", target}, strings.Fields(c[0])...)
			if got := clitest.Succeed(t, list, args...); got != c[1]+missing {
				t.Errorf("%q: got %q, want %q", args, got, c[1]+missing)
			}
		}
		testutil.Talk(t, testutil.Dial(t, target), "mg a1 s\r\nmg a3 s\r\n", "HD s3\r\nHD s5\r\n")
	}
}

func TestImportKeysMistakes(t *testing.T) {
	t.Parallel()
	_, target := clitest.Open(t)
	items := clitest.InputFile(t, `{"key":"a","value":"v"}`)
	allSay(t, "import --server "+target, []commandLine{
		{items + " --keys=", exit.CodeUsage, "--keys is empty"},
		{items + " --keys -", exit.CodeUsage, "has no keys"},
		{items + " --keys - --messages", exit.CodeUsage, "not both"},
		{items + " --keys " + items + ".absent", exit.CodeUsage, "--keys: open"},
		{items + " --keys " + clitest.InputFile(t, "a\n\x00"), exit.CodeUsage, "line 2"},
		{"--keys -", exit.CodeUsage, "both be standard input"},
		{"- --keys -", exit.CodeUsage, "both be standard input"},
		{clitest.InputFile(t, `{"kind":"delete","key":"a","value":""}`), exit.CodeRefused, `kind "delete" cannot`},
		{clitest.InputFile(t, `{"shard":1,"kind":"flush"}`), exit.CodeRefused, `kind "flush" cannot`},
	})
	testutil.Talk(t, testutil.Dial(t, target), "mg a\r\n", "EN\r\n")
}
