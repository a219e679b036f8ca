//go:build integration

package cli

import (
	"fmt"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/clustertest"
	"weensydb/internal/testutil/dbtest"
)

func importToken(t *testing.T, addr string, token uint64) {
	t.Helper()
	clitest.Succeed(t, fmt.Sprintf(`{"key":"k","value":"imported","cas":%d}`, token), "import", "--server", addr)
}

// wantNotReissued changes and recreates k, and expects no token up to the given one.
func wantNotReissued(t *testing.T, addr string, token uint64) {
	t.Helper()
	for _, before := range []string{"mn", "md k"} {
		var got uint64
		if _, err := fmt.Sscanf(clitest.Ask(t, addr, before, "ms k 1 c\r\nx"), "HD c%d", &got); err != nil || got <= token {
			t.Errorf("a write gets token %d after the import of %d (%v)", got, token, err)
		}
	}
}

func TestImportedTokenIsNotReissued(t *testing.T) {
	t.Parallel()
	const token = 20_000 // more than one step
	for name, open := range map[string]func(*testing.T) string{
		"single node": func(t *testing.T) string { _, addr := clitest.Open(t); return addr },
		"cluster": func(t *testing.T) string {
			addr, _, _ := strings.Cut(clustertest.StartCalm(t, 3, nil).MemcacheAddrs(), ",")
			return addr
		},
		"cache": func(t *testing.T) string {
			db := dbtest.Open(t, weensydb.Config{Cache: true, Memcache: []string{"127.0.0.1:0"}})
			return db.MemcacheAddr()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr := open(t)
			importToken(t, addr, token)
			if got := clitest.Ask(t, addr, "mg k c"); got != fmt.Sprint("HD c", token) {
				t.Errorf("the item has %q", got)
			}
			wantNotReissued(t, addr, token)
		})
	}
}

func TestAdvanceSurvivesRestart(t *testing.T) {
	dir := t.TempDir()
	db, addr := clitest.OpenIn(t, dir)
	clitest.Ask(t, addr, "ms other 1\r\no", "flush_all 1000")
	importToken(t, addr, 100)
	db.Close()
	_, addr = clitest.OpenIn(t, dir)
	wantNotReissued(t, addr, 100)
	if o := clitest.Invoke(t, "", "export", "--server", addr); !strings.Contains(o.Stderr, "flush") || !strings.Contains(o.Stdout, "other") {
		t.Errorf("the delayed flush is no longer pending: %+v", o)
	}
}

// TestUnsafeTokensAreReplaced has a token that the target has issued, and one that is too far ahead.
func TestUnsafeTokensAreReplaced(t *testing.T) {
	const maxAdvance, neverIssued = 1 << 22, 1 << 49
	for token, want := range map[uint64]uint64{1: 2, 2 + maxAdvance: 2, neverIssued: neverIssued} {
		_, addr := clitest.Open(t)
		clitest.Ask(t, addr, "ms k 1\r\nz")
		importToken(t, addr, token)
		if got := clitest.Ask(t, addr, "mg k c"); got != fmt.Sprint("HD c", want) {
			t.Errorf("token %d: the item has %q, want %d", token, got, want)
		}
	}
}

func TestTokenOfMemcachedIsNotReissued(t *testing.T) {
	from := clitest.Memcached(t)
	clitest.Ask(t, from, "ms k 1\r\na", "ms k 1\r\nb", "ms k 1\r\nc")
	_, to := clitest.Open(t)
	clitest.Succeed(t, "", "import", "--from-memcached", from, "--server", to)
	wantNotReissued(t, to, 3)
}
