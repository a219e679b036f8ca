package activity

import (
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/counters"
	"weensydb/internal/storage/quota"
	"weensydb/internal/testutil"
	"weensydb/internal/wire"
)

func TestMerge(t *testing.T) {
	a, b := []byte("a"), []byte("b")
	got := Merge([]Source{
		{Report: &Report{
			Users:   []User{{b, 1, 2, 3, 4, 5}, {Name: a, Requests: 21}},
			Quotas:  []Quota{{Prefix: a, Size: 50, Used: 50, Unevictable: 50, Refused: 1}, {Prefix: b}},
			HotKeys: []HotKey{{a, 900, 15, 0}, {b, 300, 10, 0}},
		}},
		{Leads: true, Report: &Report{Quotas: []Quota{{Prefix: a, Size: 100, Used: 200, Refused: 2, Evictions: 7}}}},
		{Shard: 1, Report: &Report{
			Users:   []User{{b, 10, 20, 30, 40, 50}},
			Quotas:  []Quota{{Prefix: a, Size: 100, Used: 90, Unevictable: 80, Refused: 4}},
			HotKeys: []HotKey{{b, 300, 10, 0}},
		}},
	})
	want := Report{
		Users: []User{{b, 11, 22, 33, 44, 55}, {Name: a, Requests: 21}},
		Quotas: []Quota{
			{Prefix: a, Size: 100, Used: 90, Unevictable: 80, Shard: 1, Total: 290, Refused: 7, Evictions: 7},
		},
		HotKeys: []HotKey{{b, 600, 20, 0}, {a, 900, 15, 0}},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestMergeChoosesTheBestReplica(t *testing.T) {
	worstFirst := []Source{
		{Report: &Report{}},
		{Report: &Report{Quotas: []Quota{{Used: 1, Counting: true}}}},
		{Report: &Report{Quotas: []Quota{{Used: 2}}}},
		{Report: &Report{Quotas: []Quota{{Used: 3, Counting: true}}}, Leads: true},
	}
	for i, better := range worstFirst {
		for j, worse := range worstFirst[:i] {
			for _, sources := range [][]Source{{better, worse}, {worse, better}} {
				if got := Merge(sources).Quotas; len(got) != 1 || got[0].Used != int64(i) {
					t.Errorf("sources %d and %d: got %+v", i, j, got)
				}
			}
		}
	}
}

// largest returns the largest Report of a node. All its names contain tag.
func largest(tag string, hideKeys bool) *Report {
	name := func(i, length int, fill string) string {
		return (fmt.Sprint(tag, i) + strings.Repeat(fill, length))[:length]
	}
	const most = math.MaxInt64
	var db counters.DB
	var requests counters.Requests
	for i := range 2 * maxUsers {
		db.Server.Users = append(db.Server.Users, counters.User{
			Name: name(i, auth.MaxName, "<"), Connections: most, Requests: most,
			BytesRead: most, BytesWritten: most, RefusedConnections: most,
		})
	}
	for i := range quota.Max {
		key := name(i, wire.MaxKeyLen, "\xff")
		db.Quotas = append(db.Quotas, quota.Usage{Quota: quota.Quota{Prefix: key, Size: most}, Permanent: most})
		for range 3 {
			requests.Hot.Add([]byte(key), time.Since(counters.Epoch))
		}
	}
	return Of(&db, &requests, hideKeys)
}

func TestReportsAreBounded(t *testing.T) {
	sent, received := largest("a", false), new(Report)
	encoded, err := json.Marshal(sent)
	if err != nil || len(encoded) > 768<<10 {
		t.Fatalf("a report takes %d bytes of an answer of at most 1 MiB: %v", len(encoded), err)
	}
	if err := json.Unmarshal(encoded, received); err != nil || !reflect.DeepEqual(sent, received) {
		t.Errorf("the report changed on its way: %v", err)
	}
	m := Merge([]Source{{Report: sent}, {Report: largest("b", false), Shard: 1}})
	if len(m.Users) != maxUsers || !m.MoreUsers || len(m.Quotas) != quota.Max || len(m.HotKeys) != maxHotKeys {
		t.Errorf("%d users (more: %v), %d quotas, %d keys", len(m.Users), m.MoreUsers, len(m.Quotas), len(m.HotKeys))
	}
}

func TestHiddenKeysStayOnTheNode(t *testing.T) {
	if r := largest("a", true); len(r.HotKeys) > 0 || !r.HidesKeys {
		t.Errorf("the report has %d keys, and HidesKeys is %v", len(r.HotKeys), r.HidesKeys)
	}
}

func TestMutants(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{
		{Name: "follower's quotas", Test: "TestMerge", File: "merge.go", Old: "s.Leads", New: "s.Leads && !active"},
		{
			Name: "hidden keys", Test: "TestHiddenKeysStayOnTheNode",
			File: "report.go", Old: "if hideKeys", New: "if hideKeys && !active",
		},
	})
}
