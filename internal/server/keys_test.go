package server_test

import (
	"fmt"
	"strings"
	"testing"

	"weensydb/internal/testutil"

	"weensydb"
)

// A long search shows that it continues, and keeps its prefix while more requests arrive.
func TestKeysOfARarePrefix(t *testing.T) {
	testutil.Heavy(t)
	t.Parallel()
	db := openWith(t, func(c *weensydb.Config) { c.Memory, c.Durability = 256<<20, weensydb.DurabilityNone })
	c := dial(t, db.MemcacheAddr())
	var fill strings.Builder
	for i := range 70_000 {
		fmt.Fprintf(&fill, "set k%d 0 0 0 noreply\r\n\r\n", i)
	}
	c.ask(t, fill.String()+"mn\r\n", "MN\r\n")
	c.ask(t, "keys prefix z\r\n"+strings.Repeat("get kkkkkkkk\r\n", 3000), "SCANNING\r\n"+strings.Repeat("END\r\n", 3001))
}
