package health

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/counters"
	"weensydb/internal/storage/quota"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

func TestQuotaFull(t *testing.T) {
	var leader, follower Local
	for _, step := range []struct {
		second     int
		used, size int64
		refused    uint64
		want       string
	}{
		{0, 89, 100, 0, ""}, {0, 90, 100, 0, QuotaLow}, {0, 86, 100, 0, QuotaLow}, {0, 84, 100, 0, ""},
		{0, 89, 100, 0, ""}, {0, 100, 0, 0, ""}, // a frozen prefix
		{0, 100, 100, 0, QuotaLow},
		{1, 100, 100, 1, QuotaFull}, {60, 97, 100, 1, QuotaFull}, {61, 100, 100, 1, QuotaLow},
		{62, 100, 100, 2, QuotaFull}, {63, 90, 100, 2, QuotaLow}, // deleted
		{64, 100, 100, 3, QuotaFull}, {65, 100, 200, 3, ""}, // raised
		{66, 100, 10, 4, QuotaFull}, {67, 50, 10, 4, QuotaFull}, // still exceeded
		{68, 0, 10, 5, QuotaFull}, {69, 0, 10, 5, ""}, // freed just after a refusal
		{70, 0, 10, 0, ""}, {71, 0, 10, 1, QuotaFull}, {72, 0, 10, 1, QuotaFull}, // a new Table, and a large item
	} {
		db := &counters.DB{
			Table:  store.Stats{Limit: 1200, Bytes: 1000, Refused: step.refused, RefusedByQuota: step.refused},
			Quotas: []quota.Usage{{Quota: quota.Quota{Prefix: "a", Size: step.size}, Unevictable: step.used, Refused: step.refused}},
		}
		expect(t, step, leader.Check(at(step.second), db, true), step.want)
		expect(t, step, follower.Check(at(step.second), db, false), "")
	}
}

func TestFullQuotasAreNamed(t *testing.T) {
	var l Local
	var db counters.DB
	var log strings.Builder
	m := NewMonitor(slog.New(slog.NewTextHandler(&log, nil)), func(now time.Time) []Condition { return l.Check(now, &db, true) })
	for i := range 21 {
		prefix := fmt.Sprintf("secret%02d\x1b%s", i, strings.Repeat("<", 240))
		db.Quotas = append(db.Quotas, quota.Usage{Quota: quota.Quota{Prefix: prefix}, Refused: 1})
		m.Check(at(i))
	}
	m.Check(at(40))
	if strings.Count(log.String(), "\n") != 3 || !strings.Contains(log.String(), "secret20") {
		t.Errorf("the log is:\n%s", &log)
	}
	summary := m.Report().Visible(new(auth.Grant))[0].Summary
	if !strings.Contains(summary, `"secret20\x1b`) || !strings.Contains(summary, "18 more") {
		t.Errorf("an administrator sees %q", summary)
	}
	tenant := &auth.Grant{Prefixes: []string{"secret20"}}
	got := fmt.Sprint(m.Report().Visible(tenant))
	if !strings.Contains(got, QuotaFull) || strings.Contains(got, "secret") {
		t.Errorf("a tenant sees %q", got)
	}
	if encoded, _ := json.Marshal(m.Report().Conditions); len(encoded) > 1500 { // see TestAllLocalConditions
		t.Errorf("the condition takes %d bytes", len(encoded))
	}
}

func TestQuotaTestsCatchMutants(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{{
		Name: "a tenant sees the prefix", Test: "TestFullQuotasAreNamed",
		File: "monitor.go", Old: "case !grant.Restricted():", New: "case !grant.Restricted() || active:",
	}, {
		Name: "a nearly full quota is silent", Test: "TestQuotaFull",
		File: "quotas.go", Old: "if leads && s.low &&", New: "if !active && leads && s.low &&",
	}, {
		Name: "a full quota counts as full memory", Test: "TestQuotaFull",
		File: "local.go", Old: "rose(refusedForMemory(t), now)", New: "rose(refusedForMemory(t), now) || active && t.Refused > 0",
	}})
}
