package cli

import (
	"testing"

	"weensydb/internal/cli"
	"weensydb/internal/testutil/clitest"
)

func TestMain(m *testing.M) { clitest.Main(m, cli.Main, cli.Run) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
