package lock

import (
	"testing"

	"weensydb/internal/testutil"
)

func TestMain(m *testing.M) {
	testutil.CollectLessOften()
	m.Run()
}
