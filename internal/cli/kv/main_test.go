package kv

import (
	"testing"

	"weensydb/internal/testutil/dbtest"
)

func TestMain(m *testing.M) {
	dbtest.StartAtZero()
	m.Run()
}
