package ports

import (
	"net"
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
   4: 0200007F:1812 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 444 1 0 100 0 0 10 0
   5: 00000000000000000000000001000000:1812 0:0 0A 0:0 0:0 0 0 0 555
   6: 0000000000000000FFFF00000300007F:1812 0:0 0A 0:0 0:0 0 0 0 666
`
	for _, c := range []struct {
		host string
		port uint16
		want []string
	}{
		{"127.0.0.1", 6162, []string{"111"}},
		{"127.0.0.2", 6162, []string{"444"}},
		{"127.0.0.3", 6162, []string{"666"}},
		{"127.0.0.4", 6162, nil},
		{"::1", 6162, []string{"555"}},
		{"::", 6162, []string{"111", "444", "555", "666"}},
		{"localhost", 6162, []string{"111", "444", "555", "666"}},
		{"127.0.0.1", 6163, []string{"333"}},
	} {
		if got := listeningInodes([]byte(table), net.ParseIP(c.host), c.port); !slices.Equal(got, c.want) {
			t.Errorf("port %d of %s: got %q, want %q", c.port, c.host, got, c.want)
		}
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
