package load

import (
	"os"
	"testing"

	"weensydb/internal/testutil"
)

// TestProcessorTime compares /proc with getrusage.
func TestProcessorTime(t *testing.T) {
	for testutil.CPUTime() < 5*Jiffy {
	}
	before := testutil.CPUTime()
	got, err := ProcessorTime(os.Getpid())
	// User and system time are each rounded down to a Jiffy.
	if after := testutil.CPUTime(); err != nil || got < before-2*Jiffy || got > after+Jiffy {
		t.Errorf("got %v, %v; want from %v to %v", got, err, before, after)
	}
	if _, err := ProcessorTime(-1); err == nil {
		t.Error("no error for a process that does not exist")
	}
}
