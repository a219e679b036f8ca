//go:build integration

package cluster

import (
	"flag"
	"testing"

	"weensydb/internal/cli"
	"weensydb/internal/testutil/clitest"
)

func TestMain(m *testing.M) {
	flag.Set("test.parallel", "5") // the tests mostly wait; -parallel overrides this
	clitest.Main(m, cli.Main, cli.Run)
}
