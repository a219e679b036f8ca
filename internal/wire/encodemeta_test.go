package wire

import (
	"bytes"
	"testing"
)

// metaTable lists the meta requests that a client can write, the bytes they must
// become, and what the server's parser must read from them.
var metaTable = []struct {
	got     []byte
	want    string
	request []Request
}{
	{Memcache.AppendFetch(nil, "k"), "mg k v f c t\r\n", []Request{{Op: MetaGet, Key: raw("k"), Meta: Meta{Value: true}}}},
	{Memcache.AppendPeek(nil, "k"), "mg k u v f c t\r\n", []Request{{Op: MetaGet, Key: raw("k"), Meta: Meta{Value: true, NoBump: true}}}},
	{Memcache.AppendPeek(nil, "a b"), "mg YSBi b u v f c t\r\n",
		[]Request{{Op: MetaGet, Key: raw("a b"), Meta: Meta{Value: true, NoBump: true}}}},
	{Memcache.AppendFetchTouch(nil, "k", -1), "mg k T-1 v f c t\r\n",
		[]Request{{Op: MetaGet, Key: raw("k"), Exptime: -1, Meta: Meta{Value: true, HasTouch: true}}}},
	{Memcache.AppendStore(nil, "k", nil, Store{}), "ms k 0\r\n\r\n", []Request{{Op: MetaSet, Key: raw("k"), Meta: Meta{Mode: 'S'}}}},
	{Memcache.AppendStore(nil, "k", raw("v\r\n"), Store{Mode: 'R', HasCompare: true, Compare: 1<<64 - 1, Flags: 1<<32 - 1, Exptime: 60}),
		"ms k 3 MR C18446744073709551615 F4294967295 T60\r\nv\r\n\r\n",
		[]Request{{Op: MetaSet, Key: raw("k"), Value: raw("v\r\n"), Flags: 1<<32 - 1, Exptime: 60, Compare: 1<<64 - 1,
			Meta: Meta{Mode: 'R', HasCAS: true, HasTouch: true}}}},
	{Memcache.AppendNoop(nil), "mn\r\n", []Request{{Op: MetaNoop}}},
	{Memcache.AppendCompareDelete(nil, "k", 12), "md k C12\r\n", []Request{{Op: MetaDelete, Key: raw("k"), Compare: 12, Meta: Meta{HasCAS: true}}}},
	{Memcache.AppendExpect(nil, "k", 12), "ms k 0 MA C12 E12\r\n\r\n",
		[]Request{{Op: MetaSet, Key: raw("k"), Compare: 12, Meta: Meta{Mode: 'A', HasCAS: true, HasNew: true, NewCAS: 12}}}},
	{Memcache.AppendExpectNone(nil, "k"), "ms k 0 ME\r\n\r\nmd k\r\n",
		[]Request{{Op: MetaSet, Key: raw("k"), Meta: Meta{Mode: 'E'}}, {Op: MetaDelete, Key: raw("k")}}},
}

func TestEncodeMeta(t *testing.T) {
	for _, c := range metaTable {
		if string(c.got) != c.want {
			t.Errorf("%q, want %q", c.got, c.want)
		}
		rest := c.got
		for _, want := range c.request {
			var r Request
			r, rest = firstRequest(t, Memcache, rest)
			if !sameEncoded(&r, &want) || !sameMeta(&r.Meta, &want.Meta) {
				t.Errorf("the parser reads %q as %+v", c.got, r)
			}
		}
		if len(rest) > 0 {
			t.Errorf("%q: the parser leaves %q", c.want, rest)
		}
	}
}

func sameMeta(m, want *Meta) bool {
	return m.Value == want.Value && m.NoBump == want.NoBump && m.Mode == want.Mode && m.HasTouch == want.HasTouch &&
		m.HasCAS == want.HasCAS && m.HasNew == want.HasNew && m.NewCAS == want.NewCAS && !m.Quiet && !m.Stale && !m.Drop && !m.Vivify
}

func TestEncodeTransaction(t *testing.T) {
	for _, d := range []Dialect{Weensy, Memcache} {
		got := d.AppendAbort(d.AppendCommit(d.AppendBegin(nil)))
		if want := raw("begin\r\ncommit\r\nabort\r\n"); !bytes.Equal(got, want) {
			t.Errorf("%v: %q, want %q", d, got, want)
		}
	}
}
