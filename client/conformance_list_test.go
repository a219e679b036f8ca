package client_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/client"
)

func checkList(t *testing.T, db database) {
	ctx := t.Context()
	keys := []string{"*", "*a", "b", "limit", "HTTP/1.1", "k \r\n", "k\xff", strings.Repeat("k", 250)}
	for i := range 1500 {
		keys = append(keys, fmt.Sprintf("k%d", i))
	}
	slices.Sort(keys)
	values := map[string][]byte{}
	for i, key := range keys {
		values[key] = []byte(strings.Repeat(key, i%100))
	}
	values["k7"] = make([]byte, 300<<10)
	must(t, db.SetMulti(ctx, values, client.Flags(7), client.TTL(time.Hour)))

	random := rand.New(rand.NewPCG(1, 2))
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	for range 60 {
		r := client.Range{
			Prefix: pick("", "", "*", "k", "k", "k1", "k ", "HTTP/", "none", strings.Repeat("k", 251)),
			After:  pick("", "", "*", "b", pick(keys...)), Before: pick("", "", "limit", pick(keys...)),
			Reverse: random.IntN(2) == 0, KeysOnly: random.IntN(2) == 0, Limit: []int{0, 0, 1, 20, 1400}[random.IntN(5)],
		}
		want := slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
			return !strings.HasPrefix(key, r.Prefix) || key <= r.After || r.Before != "" && key >= r.Before
		})
		if r.Reverse {
			slices.Reverse(want)
		}
		if r.Limit > 0 {
			want = want[:min(len(want), r.Limit)]
		}
		var got []string
		for item, err := range db.List(ctx, r) {
			must(t, err)
			got = append(got, item.Key)
			value := values[item.Key]
			if r.KeysOnly {
				value = nil
			}
			ttl := time.Until(item.Expiry).Round(time.Hour)
			if string(item.Value) != string(value) || item.Flags != 7 || item.CAS == 0 || ttl != time.Hour {
				t.Fatalf("%+v: the item %q is wrong", r, item.Key)
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("%+v: got %d keys, want %d:\n%q\n%q", r, len(got), len(want), got, want)
		}
	}

	for item := range db.List(ctx, client.Range{}) { // The client has then requested a page in advance.
		if item.Key == "k5" {
			break
		}
	}
	wantError(t, firstError(db.List(ctx, client.Range{Prefix: "k", After: strings.Repeat("k", 251)})), "List", "k", client.ErrKey)
	if firstError(db.List(ctx, client.Range{Limit: -1})) == nil {
		t.Error("a negative limit was accepted")
	}
}
