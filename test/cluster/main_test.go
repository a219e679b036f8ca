package cluster

import (
	"testing"

	"weensydb/internal/cli"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

func TestMain(m *testing.M) {
	testutil.ParallelInPlainRun(5)
	clitest.Main(m, cli.Main, cli.Run)
}
