package ports

import (
	"os"
	"slices"
	"strconv"
	"testing"

	"weensydb/internal/testutil"
)

func TestListeningInodes(t *testing.T) {
	const table = `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 0100007F:1812 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 111 1 0 100 0 0 10 0
   1: 0100007F:1812 0100007F:9C40 01 00000000:00000000 00:00000000 00000000     0        0 222 1 0 100 0 0 10 0
   2: 00000000:1813 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 333 1 0 100 0 0 10 0
   3: 00000000:1812
`
	if got := listeningInodes([]byte(table), 6162); !slices.Equal(got, []string{"111"}) {
		t.Errorf("%q", got)
	}
}

func TestHolder(t *testing.T) {
	addr := testutil.Listen(t).Addr().String()
	if pid, _ := Holder(addr); pid != strconv.Itoa(os.Getpid()) {
		t.Errorf("process %q holds %s, and it is this one", pid, addr)
	}
	for _, addr := range []string{"unix:/x", "127.0.0.1:x", "127.0.0.1:1"} {
		if pid, _ := Holder(addr); pid != "" {
			t.Errorf("%s: process %s", addr, pid)
		}
	}
}
