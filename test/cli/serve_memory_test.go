//go:build integration && !race

package cli

import (
	"os"
	"regexp"
	"strconv"
	"testing"

	"weensydb/internal/testutil/clitest"
)

// sumOf adds up the numbers that the group of a pattern matches, of which there must be some.
func sumOf(t *testing.T, pattern, text string) (sum float64) {
	t.Helper()
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		n, err := strconv.ParseFloat(match[1], 64)
		check(t, err)
		sum += n
	}
	if sum == 0 {
		t.Fatalf("no match for %s in\n%s", pattern, text)
	}
	return sum
}

// TestServeStartsSmall bounds what a server allocates before its first request. That stays
// resident, since serving items hardly allocates and so does not start the garbage collector.
func TestServeStartsSmall(t *testing.T) {
	t.Setenv("WEENSYDB_TIMEOUT", "") // restores it afterwards
	os.Unsetenv("WEENSYDB_TIMEOUT")  // to recognize another command's variable, serve builds the grammar of all
	t.Setenv("WEENSYDB_MEMORY", "64M")
	c := clitest.Start(t, "serve", "--cache", "--threads", "1", "--memcache", "127.0.0.1:0", "--weensy", "127.0.0.1:0", "--http", "127.0.0.1:0")
	metrics := fetch(t, "http://"+c.Expect(`^  http +(.*)$`)+"/metrics")
	if n := sumOf(t, `(?m)^go_memstats_alloc_bytes_total (\S+)`, metrics); n > 6.5e6 {
		t.Errorf("starting a server allocates %.0f bytes", n)
	}
}

// TestServeKnowsClientVariables checks that only a variable that no command reads gets a warning.
func TestServeKnowsClientVariables(t *testing.T) {
	t.Setenv("WEENSYDB_TIMEOUT", "1s")
	t.Setenv("WEENSYDB_TYPO", "1")
	c := clitest.Start(t, "serve", "--cache", "--memcache", "127.0.0.1:0", "--weensy", "127.0.0.1:0", "--http", "127.0.0.1:0")
	if first := c.Expect(`(WEENSYDB_\w+) has no effect`); first != "WEENSYDB_TYPO" {
		t.Errorf("a warning about %s", first)
	}
}
