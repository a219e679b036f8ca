package peer_test

import (
	"flag"
	"testing"

	"go.uber.org/goleak"

	"weensydb/internal/testutil"
)

const longWait = testutil.Timeout

// TestMain makes the test binary a peer, if a test has started it as one.
func TestMain(m *testing.M) {
	counterRole.Main(work)
	flag.Set("test.parallel", "16") // the parallel tests mostly wait
	goleak.VerifyTestMain(m)
}

var must = testutil.Must

// addresses finds places for peers "1", "2", ...
var addresses = testutil.PeerAddrs[string]
