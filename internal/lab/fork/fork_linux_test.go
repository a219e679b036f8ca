package fork

import (
	"errors"
	"os"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// TestRun forks while the garbage collector runs, whose threads the child does not have.
func TestRun(t *testing.T) {
	go func() {
		for t.Context().Err() == nil {
			runtime.GC()
		}
	}()
	want := regexp.MustCompile(`^parent  mmap\(\d+ bytes, MAP_SHARED\|MAP_ANONYMOUS\) = (0x\w+)
parent  stores shared = 1 at 0x\w+, ordinary = 1 at (0x\w+)
parent  fork\(\) = [1-9]\d*
parent  stores shared = 2 at 0x\w+, ordinary = 2 at 0x\w+
child   fork\(\) = 0
child   reads  shared = 2 at 0x\w+, ordinary = 1 at 0x\w+
$`)
	for range 20 {
		var out strings.Builder
		err := Run(&out)
		text := out.String()
		addresses := want.FindStringSubmatch(text)
		if err != nil || addresses == nil {
			t.Fatalf("%v:\n%s", err, text)
		}
		if strings.Count(text, addresses[1]) != 4 || strings.Count(text, addresses[2]) != 3 {
			t.Fatalf("an address changes:\n%s", text)
		}
	}
	wantNoChild(t)
}

func TestOutputFails(t *testing.T) {
	var closed *os.File
	if err := Run(closed); !errors.Is(err, os.ErrInvalid) {
		t.Errorf("got %v, want the error of the output", err)
	}
	wantNoChild(t)
}

func wantNoChild(t *testing.T) {
	t.Helper()
	if pid, err := unix.Wait4(-1, nil, unix.WNOHANG, nil); err != unix.ECHILD {
		t.Errorf("a child is left: wait4 returns %d, %v", pid, err)
	}
}
