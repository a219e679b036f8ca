package crash_test

import (
	"flag"
	"math/rand/v2"
	"os"
	"testing"

	"weensydb/internal/testutil"
)

var (
	killsFlag = flag.Int("kills", testutil.Pick(3, 10), "how often each test kills the server")
	seedFlag  = flag.Uint64("seed", testutil.DefaultSeed(), "of the random streams; 0 takes a new one")
)

// TestMain makes the test binary a server if a test has started it as one.
func TestMain(m *testing.M) {
	testutil.ParallelInPlainRun(4)
	serverRole.Main(serve)
	os.Exit(m.Run())
}

// newRand is a random stream of the seed that -seed gives, or of a new one.
func newRand(t *testing.T) *rand.Rand {
	return rand.New(rand.NewPCG(testutil.FlagSeed(t, *seedFlag), 0))
}
