package lock

import (
	"slices"
	"strings"
	"testing"
)

func TestInvalid(t *testing.T) {
	a, long := []string{"a"}, strings.Repeat("x", MaxNameLen+1)
	for _, r := range []Request{
		{},
		{Op: Lease + 1, Names: a},
		{Op: Lease, Names: a, TTL: -1},
		{Op: Lease, Names: a, TTL: MaxTTL + 1},
		{Op: Lock, TTL: 1},
		{Op: Lock, TTL: 1, Names: slices.Repeat(a, MaxNames+1)},
		{Op: Lock, TTL: 1, Names: []string{""}},
		{Op: Lock, TTL: 1, Names: []string{"a", "b c"}},
		{Op: Lock, TTL: 1, Names: []string{long}},
		{Op: Lock, TTL: 1, Names: a, ID: long},
		{Op: Lock, TTL: 1, Names: a, ID: "a b"},
		{Op: Lock, TTL: 1, Names: a, Wait: -1},
		{Op: Lock, TTL: 1, Names: a, Wait: MaxTTL + 1},
		{Op: Lock, Names: a},
		{Op: Lock, TTL: MaxTTL + 1, Names: a},
		{Op: Renew, Names: a},
		{Op: Take, Names: a},
		{Op: Send, Names: []string{"a", "b"}},
	} {
		if d := New(Options{MaxMessages: 1}).Decide(&r, 0); d.Status != Invalid {
			t.Errorf("%+v: %+v", r, d)
		}
	}
}
