package repository

import (
	"fmt"
	"net"
	"path"
	"testing"
	"time"

	"weensydb"
	"weensydb/internal/testutil/dbtest"
)

var protocolPages = []string{"docs/protocol.md", "docs/memcached.md"}

// TestProtocolExamples plays the examples of the protocol pages, each on an empty
// database.
func TestProtocolExamples(t *testing.T) {
	for _, page := range protocolPages {
		t.Run(path.Base(page), func(t *testing.T) { playProtocolPage(t, page) })
	}
}

func playProtocolPage(t *testing.T, page string) {
	examples := 0
	for _, b := range blocksOf(string(mustRead(repository, page))) {
		if b.lang == "" {
			continue
		}
		examples++
		t.Run(fmt.Sprint("line ", b.line), func(t *testing.T) {
			db := dbtest.Open(t, weensydb.Config{Weensy: []string{"127.0.0.1:0"}, Memcache: []string{"127.0.0.1:0"}, Dir: t.TempDir()})
			p := &player{
				ports:   map[string]string{"6162": portOf(t, db.WeensyAddr()), "11211": portOf(t, db.MemcacheAddr())},
				timeout: 30 * time.Second,
			}
			if err := p.play(b); err != nil {
				t.Errorf("%s %v", page, err)
			}
		})
	}
	if examples == 0 {
		t.Errorf("%s has no examples", page)
	}
}

func portOf(t *testing.T, addr string) string {
	_, port, err := net.SplitHostPort(addr)
	if err != nil {
		t.Fatal(err)
	}
	return port
}
