//go:build integration

package cli

import (
	"fmt"
	"strings"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/testutil/clitest"
)

// serveEmpty starts the program on an empty directory, and returns its memcache address.
func serveEmpty(t *testing.T) string {
	t.Helper()
	c := clitest.Start(t, "serve", "--dir", t.TempDir(), "--memory=64M", "--weensy=", "--http=", "--memcache=127.0.0.1:0")
	return c.Expect(`^  memcache +(.*)$`)
}

func TestEmptyDirectoryIssuesHigherTokens(t *testing.T) {
	t.Parallel()
	lock := func(addr string) (token uint64) {
		_, err := fmt.Sscanf(clitest.Ask(t, addr, "lock report 3600000"), "LOCKED %d", &token)
		check(t, err)
		return token
	}
	stale := lock(serveEmpty(t))
	addr := serveEmpty(t)
	if token := lock(addr); token <= stale {
		t.Errorf("the replacement issues the token %d after %d", token, stale)
	}
	o := clitest.Invoke(t, fmt.Sprintf("fence report %d\nset report Ada\n", stale), "txn", "--server", addr)
	if !strings.Contains(o.Stderr, "STALE") {
		t.Errorf("the write of the stale holder: %+v", o)
	}
	says(t, exit.CodeOK, "STORED", "set", "report", "Grace", "--server", addr)
	says(t, exit.CodeOK, `PUT report "Grace"`, "watch", "report", "--after=0", "--count=1", "--server", addr)
	if reply := clitest.Ask(t, addr, fmt.Sprint("watch all after ", stale)); !strings.Contains(reply, "not in the log") {
		t.Errorf("a watch from a position of the lost database: %s", reply)
	}
}

// TestNewDatabaseKeepsImportedTokens imports a token of memcached and one of an earlier database. A second import
// could have other values, so its items get new tokens.
func TestNewDatabaseKeepsImportedTokens(t *testing.T) {
	t.Parallel()
	var earlier uint64
	_, err := fmt.Sscanf(clitest.Ask(t, serveEmpty(t), "ms k 1 c\r\nx"), "HD c%d", &earlier)
	check(t, err)
	for _, token := range []uint64{7, earlier} {
		addr := serveEmpty(t)
		for _, wantKept := range []bool{true, false} {
			importToken(t, addr, token)
			if got := clitest.Ask(t, addr, "mg k c"); (got == fmt.Sprint("HD c", token)) != wantKept {
				t.Errorf("token %d: the item has %q, want it kept: %v", token, got, wantKept)
			}
		}
	}
}
