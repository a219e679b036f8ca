package embedded

import (
	"testing"

	"weensydb/internal/testutil"
)

func TestMain(m *testing.M) {
	testutil.TempDirsInMemory()
	m.Run()
}
