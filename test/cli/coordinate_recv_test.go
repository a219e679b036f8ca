package cli

import (
	"strings"
	"testing"

	"weensydb/internal/testutil/clitest"
)

func TestRecvAbortsATransaction(t *testing.T) {
	dialect, memcache := clitest.Open(t)
	for _, server := range []string{dialect, memcache} {
		t.Setenv("WEENSYDB_SERVER", server)
		o := clitest.Invoke(t, "send box one\nbegin\nset k v\nrecv box\ncommit", "cli")
		if !strings.Contains(o.Stderr, "ABORTED 2 CLIENT_ERROR not allowed in a transaction") {
			t.Errorf("the commit: %+v", o)
		}
		o = clitest.Invoke(t, "get k\nrecv box --wait 0", "cli")
		if o.Stdout != "one\n" {
			t.Errorf("want no item, and the message: %+v", o)
		}
	}
}
