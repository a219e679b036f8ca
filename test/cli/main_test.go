package cli

import (
	"testing"

	"weensydb/internal/cli"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

func TestMain(m *testing.M) {
	testutil.ParallelInPlainRun(8)
	clitest.Main(m, cli.Main, cli.Run)
}

var check = testutil.Must
