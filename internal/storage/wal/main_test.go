package wal

import (
	"runtime/debug"
	"testing"
)

func TestMain(m *testing.M) {
	// The tests open a log many thousand times with almost no live heap. At the default
	// setting, the collector takes half of their time.
	debug.SetGCPercent(800)
	defer mutants.Remove()
	m.Run()
}
