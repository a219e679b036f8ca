//go:build integration

package cli

import (
	"testing"

	"weensydb/internal/testutil/clitest"
)

func TestTakeRenewGivesBack(t *testing.T) {
	clitest.NeedShell(t)
	_, memcache := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", memcache)
	clitest.Invoke(t, "", "send", "box", "job")
	available := clitest.ChildStep{Args: "mailboxes", Stdout: "box 1 0 3 0\n"}

	terminated(t, 9, "take", "box", "--renew", "--lease", "1h")
	clitest.Play(t, []clitest.ChildStep{available})
	terminated(t, 0, "take", "box", "--renew", "--wait", "0")
	clitest.Play(t, []clitest.ChildStep{
		{Args: "mailboxes"},
		{Args: "send box job", Stdout: `SENT #\d+\n`},
		{Args: "take box --renew --lease 1h", Script: "cat; exit 3", Stdout: "job", Code: 3},
		{Args: "send box job", Stdout: `SENT #\d+\n`},
		{Args: "take box --renew --lease 1h", Script: "kill $$", Code: 143, Stderr: "terminated"},
		{Args: "mailboxes", Stdout: "box 2 2 6 0\n"}, // a failing job is not retried at once
	})
}

func TestTakeRenewsUnlessTheLeaseIsGiven(t *testing.T) {
	clitest.NeedShell(t)
	_, memcache := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", memcache)
	refusing := clitest.Interfere(t, memcache, "lease ", "LOST", false) // it shows the first renewal
	clitest.Play(t, []clitest.ChildStep{
		{Args: "send box job", Stdout: `SENT #\d+\n`},
		{Args: "take box --lease 1h --server " + refusing, Script: "cat", Stdout: "job"},
		{Args: "send box job", Stdout: `SENT #\d+\n`},
		{Args: "take box --server " + refusing, Script: "cat", Code: 1, Stderr: "cannot renew the lease"},
	})
}

func TestTakeRenewStopsAtLoss(t *testing.T) {
	clitest.NeedShell(t)
	_, memcache := clitest.Open(t)
	t.Setenv("WEENSYDB_SERVER", memcache)
	clitest.Invoke(t, "", "send", "box", "job")
	clitest.Play(t, []clitest.ChildStep{{
		Args: "take box --renew --lease 4s", Script: "$weensydb purge mailboxes box >/dev/null; exec sleep 1000",
		Code: 1, Stderr: "the lease of the message was lost",
	}})
}
