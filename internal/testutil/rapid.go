package testutil

import (
	"flag"
	"fmt"
	"testing"
)

// SeedRapid makes package rapid use Seed instead of a random seed, unless
// -rapid.seed is set. Call it before rapid.Check.
func SeedRapid(t testing.TB) {
	t.Helper()
	if seed := flag.Lookup("rapid.seed").Value; seed.String() == "0" {
		if err := seed.Set(fmt.Sprint(Seed(t))); err != nil {
			t.Fatal(err)
		}
	}
}
