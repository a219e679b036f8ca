//go:build integration

package faults

import (
	"testing"

	"weensydb/internal/cli"
	"weensydb/internal/testutil"
	"weensydb/internal/testutil/clitest"
)

func TestMain(m *testing.M) {
	testutil.ParallelInPlainRun(4)
	clitest.Main(m, cli.Main, cli.Run)
}
