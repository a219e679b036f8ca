package cli

import (
	"strings"
	"testing"

	"weensydb/internal/cli/exit"
	"weensydb/internal/cluster/storage"
	"weensydb/internal/testutil/clitest"
	"weensydb/internal/testutil/clustertest"
)

func TestRecoverRefusesWhileAnotherMemberRuns(t *testing.T) {
	t.Parallel()
	c := clustertest.Start(t, 3, nil)
	stopped := c.Follower()
	stopped.Stop()
	before, _ := storage.ReadIdentity(stopped.Config.Dir)
	args := []string{"cluster", "recover", "--dir", stopped.Config.Dir, "--memory", "64MiB"}
	refused := clitest.Invoke(t, "", args...)
	if after, err := storage.ReadIdentity(stopped.Config.Dir); refused.Code != exit.CodeRefused || !strings.Contains(refused.Stderr, "still running") || after != before {
		t.Fatalf("%+v; the identity is %+v (%v)", refused, after, err)
	}
	if forced := clitest.Invoke(t, "", append(args, "--force")...); forced.Code != exit.CodeOK {
		t.Fatalf("with --force: %+v", forced)
	}
}
