package cli

import (
	"strings"
	"testing"

	"weensydb/internal/testutil/clitest"
)

func TestDeletePrefix(t *testing.T) {
	weensy, memcache := clitest.Open(t)
	for _, server := range []string{weensy, memcache} {
		for _, c := range []struct {
			args, stdin string
			code        int
			output      string
		}{
			{"txn", "set p1 x\nset p2 x\nset q x", 0, "COMMITTED"},
			{"delete", "", 2, "either a KEY or --prefix"},
			{"delete q --prefix p", "", 2, "either a KEY or --prefix"},
			{"delete --prefix ", "", 2, "prefix"},
			{"delete --prefix " + strings.Repeat("p", 251), "", 2, "1 to 250 bytes"},
			{"txn", "delete --prefix p", 1, "not allowed in a transaction"},
			{"delete q --dry-run", "", 2, "--dry-run needs --prefix"},
			{"txn", "delete --prefix p --dry-run", 2, "not allowed in a transaction"},
			{"delete --prefix p --dry-run", "", 0, "would delete 2 keys"},
			{"delete --prefix r --dry-run", "", 0, "would delete 0 keys (0B)\n"},
			{"delete --prefix p", "", 0, "DELETED 2\n"},
			{"delete --prefix p", "", 0, "DELETED 0\n"},
			{"delete q", "", 0, "DELETED"},
		} {
			o := clitest.Invoke(t, c.stdin, append(strings.Split(c.args, " "), "--server", server)...)
			if o.Code != c.code || !strings.Contains(o.Stdout+o.Stderr, c.output) {
				t.Errorf("got %+v, want %+v", o, c)
			}
		}
	}
}
