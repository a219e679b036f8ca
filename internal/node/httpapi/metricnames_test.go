package httpapi

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"weensydb"
	"weensydb/internal/backend/counters"
	"weensydb/internal/storage/quota"
)

// withNames adds users and half-full quotas. A later name has more requests.
type withNames struct {
	clusterNode
	names []string
}

func (n withNames) Counters() *counters.DB {
	c := n.clusterNode.Counters()
	for i, name := range n.names {
		c.Server.Users = append(c.Server.Users, counters.User{Name: name, Requests: uint64(i)})
		if i < quota.Max {
			c.Quotas = append(c.Quotas, quota.Usage{Quota: quota.Quota{Prefix: name, Size: 8}, Unevictable: 4})
		}
	}
	return c
}

func TestMetricsHaveNoNamesByDefault(t *testing.T) {
	t.Parallel()
	s := serve(t, Options{})
	s.SetNode(withNames{fakeNode{db: open(t, weensydb.Config{Cache: true})}, []string{"private"}})
	s.wantMetrics(t, map[string]float64{"quota_fullest_ratio": 0.5})
	if _, body := s.get("/metrics"); strings.Contains(body, "private") {
		t.Error("the metrics name a user or a prefix")
	}
}

// withFrozenPrefix adds a quota of 0 that has data.
type withFrozenPrefix struct{ clusterNode }

func (n withFrozenPrefix) Counters() *counters.DB {
	c := n.clusterNode.Counters()
	c.Quotas = append(c.Quotas, quota.Usage{Quota: quota.Quota{Prefix: "frozen"}, Unevictable: 100})
	return c
}

func TestFrozenPrefixIsNotTheFullest(t *testing.T) {
	t.Parallel()
	s, n := serve(t, Options{}), fakeNode{db: open(t, weensydb.Config{Cache: true})}
	s.SetNode(withFrozenPrefix{withNames{n, []string{"a"}}})
	s.wantMetrics(t, map[string]float64{"quota_fullest_ratio": 0.5})
}

func TestNamesInMetrics(t *testing.T) {
	t.Parallel()
	s, n := serve(t, Options{MetricsNames: true}), fakeNode{db: open(t, weensydb.Config{Cache: true})}
	exported := func(label string, names []string) []string {
		s.SetNode(withNames{n, names})
		_, body := s.get("/metrics")
		return find(`\{`+label+`="(.*)"\}`, body)
	}
	similar := []string{"\xff", "\xfe", `\xff`, "\ufffd", "ÿ", "\n", `\n`, `"`, `\"`}
	for _, label := range []string{"user", "prefix"} {
		if got := exported(label, similar); len(got) != len(similar) {
			t.Errorf("the values of %s are %q", label, got)
		}
	}

	var names []string
	for i := range 300 {
		names = append(names, fmt.Sprintf("%03d", i))
	}
	for _, step := range []struct {
		what        string
		users, want []string
	}{
		{"the busiest get the places", names[:260], names[4:260]},
		{"busier users displace nobody", names, names[4:260]},
		{"a removed user frees its place", names[5:], slices.Concat(names[5:260], names[299:])},
	} {
		if got := exported("user", step.users); !slices.Equal(got, step.want) {
			t.Errorf("%s: got %v", step.what, got)
		}
	}
	s.wantMetrics(t, map[string]float64{"omitted_users": 295 - 256})
}
