package uptime

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"testing"
	"time"

	"weensydb/internal/testutil"
)

// A time namespace moves CLOCK_BOOTTIME ahead of CLOCK_MONOTONIC, as a suspension does.
func TestNowIncludesSuspension(t *testing.T) {
	const suspended = 1000 * time.Hour
	if before := os.Getenv("UPTIME_BEFORE"); before != "" {
		began, err := time.ParseDuration(before)
		testutil.Must(t, err)
		if passed := Now() - began; passed < suspended || passed > suspended+time.Hour {
			t.Errorf("%v have passed, want %v", passed, suspended)
		}
		return
	}
	unshare := []string{"--user", "--map-root-user", "--time", "--boottime", strconv.Itoa(int(suspended.Seconds())), "--fork"}
	if output, err := exec.Command("unshare", append(unshare, "true")...).CombinedOutput(); err != nil {
		testutil.Lacks(t, fmt.Sprintf("unshare with time namespaces (%v: %s)", err, output))
	}
	child := exec.Command("unshare", append(unshare, os.Args[0], "-test.run=^"+t.Name()+"$")...)
	child.Env = append(os.Environ(), "UPTIME_BEFORE="+Now().String())
	testutil.Output(t, child)
}
