package testutil

import (
	"testing"

	"weensydb/internal/base/sys/freeport"
)

// ReserveAddr returns a loopback TCP address that is free and stays free until the
// test ends, for a server that cannot listen on port 0 or must restart on its port.
func ReserveAddr(t testing.TB) string {
	t.Helper()
	addr, release, err := freeport.Reserve()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(release)
	return addr
}
