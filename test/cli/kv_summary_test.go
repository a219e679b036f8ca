package cli

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// checkSummary fills the empty server at addr.
func checkSummary(t *testing.T, addr string) {
	t.Helper()
	requests := []string{"set big/x:y 0 0 9000\r\n" + strings.Repeat("v", 9000), "set plain_key 0 0 1\r\nv"}
	for i := range 12 {
		requests = append(requests, fmt.Sprintf("set app:%d:%d 0 0 1\r\nv", i/9, i))
	}
	clitest.Ask(t, addr, requests...)
	const head, size = ` +MEMORY +KEYS  PREFIX\n`, ` +[\d.]+(Ki)?B +`
	table := func(rows ...string) string { return head + size + strings.Join(rows, `\n`+size) + `  \(total\)\n` }
	keys := "keys --server " + addr
	clitest.Play(t, []clitest.ChildStep{
		{Args: keys + " --summary", Stdout: table("1  big/", "12  app:", `1  \(no delimiter\)`, "14")},
		{Args: keys + " --summary app:", Stdout: table("9  app:0:", "3  app:1:", "12")},
		{Args: keys + " --summary p --delimiters _", Stdout: table("1  plain_", "1")},
		{Args: keys + " --summary none", Stdout: table("0")},
		{Args: keys + " --summary b --json", Stdout: `\[\n{"kind":"prefix","prefix":"big/","keys":1,"bytes":9\d\d\d}\n\]\n`},
		{Args: keys + " --delimiters _", Code: 2, Stderr: "only to --summary"},
	})
}

// checkDryRun follows checkSummary.
func checkDryRun(t *testing.T, addr string) {
	t.Helper()
	command := "delete --prefix app: --server " + addr
	clitest.Play(t, []clitest.ChildStep{
		{Args: command + " --dry-run", Stdout: `would delete 12 keys \(\d+B\)\n(  app:.*\n){10}  and 2 more\n`},
		{Args: command, Stdout: `DELETED 12\n`},
	})
}

func TestKeysSummary(t *testing.T) {
	quotas, err := weensydb.LoadQuotas(testutil.TempFile(t, "big/ 1M\n"))
	testutil.Must(t, err)
	db, err := weensydb.Open(weensydb.Config{Cache: true, Memcache: []string{"127.0.0.1:0"}, Quotas: quotas})
	testutil.Must(t, err)
	defer db.Close()
	addr := db.MemcacheAddr()
	checkSummary(t, addr)
	checkDryRun(t, addr)

	var rows []struct{ Bytes int }
	testutil.Must(t, json.Unmarshal([]byte(clitest.Succeed(t, "", "keys", "--summary", "--json", "--server", addr)), &rows))
	clitest.Ask(t, addr, "ms Gzo= 1 b\r\nv") // ESC and a colon
	clitest.Play(t, []clitest.ChildStep{
		{Args: "stats quotas --server " + addr, Stdout: fmt.Sprintf(`(?s).*1:used %d\n.*`, rows[0].Bytes)},
		{Args: "keys --summary --server " + addr, Stdout: `(?s).*1  "\\x1b:"\n.*`},
		{Args: "delete --dry-run --prefix \x1b --server " + addr, Stdout: `would delete 1 key .*\n  "\\x1b:"\n`},
	})
}
