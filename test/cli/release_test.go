//go:build integration

package cli

import (
	"os/exec"
	"strings"
	"testing"

	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

// startRelease returns the addresses of both listeners of a released server.
func startRelease(t *testing.T, commit string) (weensy, memcache string) {
	weensy, memcache = testutil.ReserveAddr(t), testutil.ReserveAddr(t)
	released := testutil.BuildRelease(t, commit)
	clitest.StartAs(t, exec.Command(released, "serve", "--memory", "32M", "--http", "", "--weensy", weensy, "--memcache", memcache))
	for _, addr := range []string{weensy, memcache} {
		testutil.Eventually(t, "the server", func() bool { return clitest.Invoke(t, "", "cli", "--raw", "--server", addr).Code == 0 })
	}
	return weensy, memcache
}

func TestCommandsRefuseRelease6(t *testing.T) {
	testutil.SoakOnly(t)
	weensy, memcache := startRelease(t, "6a2167a0")
	before := clitest.Ask(t, memcache, "position")
	for _, server := range []string{weensy, memcache} {
		t.Setenv("WEENSYDB_SERVER", server)
		for _, args := range []string{"set k v", "send box job", "take box -- true", "lock a -- true", "import", "backup -", "version"} {
			expectText(t, 1, "runs WeensyDB 0.6.0, and this client needs 0.7.0 or later: upgrade the server", "", strings.Fields(args)...)
		}
	}
	if after := clitest.Ask(t, memcache, "position"); after != before {
		t.Errorf("%s, and then %s", before, after)
	}
}

func TestCommandsAgainstRelease7(t *testing.T) {
	testutil.SoakOnly(t)
	clitest.NeedShell(t)
	weensy, memcache := startRelease(t, "11e1b9e5")
	for _, server := range []string{weensy, memcache} {
		t.Setenv("WEENSYDB_SERVER", server)
		clitest.Succeed(t, "set n 1 --ttl 1h\nincr n\nsend from job", "txn")
		clitest.Succeed(t, `{"key":"k","value":"v"}`, "import", "--messages")
		clitest.Play(t, []clitest.ChildStep{
			{Args: "get n k", Stdout: `n "2"\nk "v"\n`},
			{Args: "move from box", Stdout: "1 message moved\n"},
			{Args: "take box --max-attempts 2", Script: "echo $WEENSYDB_ATTEMPT $(cat)", Stdout: "1 job\n"},
			{Args: "lock a --holder me", Script: "$weensydb locks --long", Stdout: `a .* me\n`},
		})
	}
}
