package cluster

import (
	"testing"

	"weensydb/internal/cli"
	"weensydb/internal/testutil/clitest"
)

func TestMain(m *testing.M) { clitest.Main(m, cli.Main, cli.Run) }
