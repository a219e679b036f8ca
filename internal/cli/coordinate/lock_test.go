package coordinate

import (
	"fmt"
	"strings"
	"testing"

	"weensydb/internal/wire"
)

func TestUnlimitedLease(t *testing.T) {
	for ms, want := range map[int64]string{1500: " 1.5s", wire.MaxTime - 86_400_000: " unlimited"} {
		for _, entry := range []fmt.Stringer{lockEntry{TTLMS: ms}, endpointEntry{TTLMS: ms}} {
			if !strings.Contains(entry.String(), want) {
				t.Errorf("got %q, want %q in it", entry, want)
			}
		}
	}
}
