package server

import (
	"strings"
	"testing"

	"weensydb/internal/backend"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil/packet"
	"weensydb/internal/wire"
)

// A stalledDisk makes every request wait for a read, and records the hints up to the key "last".
type stalledDisk struct {
	executorBackend
	keys []string
}

func (d *stalledDisk) Execute(_ *store.Request, _ *store.Result, t *backend.Ticket) bool {
	t.Disk = d
	return false
}

func (d *stalledDisk) ReadAhead(key []byte) bool {
	d.keys = append(d.keys, string(key))
	return string(key) != "last"
}

func TestReadAhead(t *testing.T) {
	for _, c := range []struct {
		dialect  wire.Dialect
		in, want string
	}{
		{wire.Memcache, "get a\r\n", ""},
		{wire.Memcache, "get a b\r\nset x 0 0 7\r\nget y\r\n\r\ngat 1 c d\r\ndelete z\r\nget e", "b c d"},
		{wire.Memcache, "mg a v\r\nmg x s\r\nmg Yg== b v\r\nnonsense\r\nmg c v\r\n", "b c"},
		{wire.Memcache, packet.Requests(pk{Op: packet.Get, Key: "a"}, pk{Op: packet.Delete, Key: "x"}, pk{Op: packet.GetKQ, Key: "b"}), "b"},
		{wire.Weensy, "get a\r\nget b\r\nget last\r\nget c\r\n", "b last"},
		{wire.Memcache, "get" + strings.Repeat(" a", 2*maxReadAhead) + "\r\n", strings.Repeat(" a", maxReadAhead)[1:]},
	} {
		d, config := &stalledDisk{executorBackend: executorBackend{newSlowLog()}}, testConfig(nil)
		config.Backend = d
		client := &pooledClient{pool: &sessionPool{env: &env{Config: config}}, idle: idleState{dialect: c.dialect}}
		if client.say(c.in); strings.Join(d.keys, " ") != c.want {
			t.Errorf("%.60q: read ahead %q, want %q", c.in, d.keys, c.want)
		}
	}
}
