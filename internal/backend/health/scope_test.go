package health

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"weensydb/internal/backend/auth"
	"weensydb/internal/backend/counters"
	"weensydb/internal/storage/lock"
	"weensydb/internal/storage/quota"
	"weensydb/internal/storage/store"
	"weensydb/internal/testutil"
)

// A pair is a leader, and a follower that monitors the leader's reports.
type pair struct {
	db       counters.DB
	quotas   []quota.Quota // of the follower
	follower *Monitor
}

func newPair(t *testing.T, quotaPrefixes ...string) *pair {
	p := &pair{db: counters.DB{Now: 1 << 40}}
	slices.Sort(quotaPrefixes)
	for _, prefix := range quotaPrefixes {
		q := quota.Quota{Prefix: prefix, Size: 100}
		p.quotas = append(p.quotas, q)
		p.db.Quotas = append(p.db.Quotas, quota.Usage{Quota: q})
	}
	var leader Local
	p.follower = NewMonitor(slog.New(slog.DiscardHandler), func(now time.Time) (received []Condition) {
		sent, err := json.Marshal(leader.Check(now, &p.db, true))
		testutil.Must(t, err)
		testutil.Must(t, json.Unmarshal(sent, &received))
		return received
	})
	p.follower.Quotas = func() []quota.Quota { return p.quotas }
	return p
}

func (p *pair) usage(prefix string) *quota.Usage {
	return &p.db.Quotas[slices.IndexFunc(p.db.Quotas, func(u quota.Usage) bool { return u.Prefix == prefix })]
}

// views maps the prefixes of a user, with spaces between them, to the conditions that the user should see.
type views map[string]string

func (p *pair) want(t *testing.T, second int, want views) {
	t.Helper()
	p.follower.Check(at(second))
	for prefixes, conditions := range want {
		visible := p.follower.Report().Visible(&auth.Grant{Prefixes: strings.Fields(prefixes)})
		expect(t, fmt.Sprintf("second %d, prefixes %q", second, prefixes), visible, conditions)
		if slices.ContainsFunc(visible, func(c Condition) bool { return c.Scope != "" || c.NearlyFull != "" || c.Detail != "" }) {
			t.Errorf("the user of %q gets %+v", prefixes, visible)
		}
	}
}

func TestQuotaAlarmsConcernTheirPrefixes(t *testing.T) {
	p := newPair(t, "app:", "b:", "c:", "\xff:", "\xfe:", "*")
	p.usage("app:").Refused, p.usage("\xff:").Refused = 1, 1
	p.usage("b:").Unevictable = 95
	p.db.Log = &counters.Log{SnapshotFailed: true}
	const full, low, server = "quota_full; snapshot_failed", "quota_low; snapshot_failed", "snapshot_failed"
	const all = "quota_full; quota_low; snapshot_failed"
	p.want(t, 0, views{
		"": all, "app:": full, "app:part": full, "a": full, "\xff:": full, "c: app:": full, "b:": low, "app: b:": all,
		"c:": server, "\xfe:": server, "app2:": server, "unlisted:": server,
	})
	expect(t, "a removed user", p.follower.Report().Visible(nil), server)
}

func TestAlarmOfTheQuotaForOtherNames(t *testing.T) {
	prefixes := []string{"*"}
	for i := range quota.Max - 1 {
		prefixes = append(prefixes, fmt.Sprintf("tenant%03d:", i))
	}
	p := newPair(t, prefixes...)
	p.usage("*").Refused = 1
	p.want(t, 0, views{
		"tenant254:": "", "tenant001:part": "",
		"tenant": QuotaFull, "unlisted:": QuotaFull, "*": QuotaFull, "tenant001: unlisted:": QuotaFull,
	})
	p.quotas = append(p.quotas, quota.Quota{Prefix: "unlisted:"}) // the leader counts it under "*"
	p.want(t, 1, views{"unlisted:": QuotaFull})
}

func TestFullQuotaReplacesItsOwnWarning(t *testing.T) {
	p := newPair(t, "a:")
	p.usage("a:").Unevictable = 95
	p.want(t, 0, views{"": QuotaLow})
	p.usage("a:").Refused = 1
	p.want(t, 1, views{"": QuotaFull})
}

func TestMailboxAlarmsConcernTheirNames(t *testing.T) {
	p := newPair(t)
	survey := func(fullest int, crowded map[string]int) {
		p.db.Mailboxes = &counters.Mailboxes{Fullest: lock.Mailbox{Percent: fullest}, Crowded: crowded}
	}
	refuse := func(name string) {
		p.db.Table.FullMailboxes++
		p.db.Incidents.Full[name] = p.db.Table.FullMailboxes
	}
	p.db.Incidents.Full = map[string]uint64{}

	survey(95, map[string]int{"a:jobs": 95, "b:jobs": 90, "c:jobs": 89, "app": 90})
	p.want(t, 0, views{"a:": MailboxFull, "b:": MailboxFull, "app": MailboxFull, "c:": "", "app2:": "", "a:jobs:": ""})
	survey(95, map[string]int{"a:jobs": 95, "b:jobs": 85, "c:jobs": 89})
	p.want(t, 1, views{"b:": MailboxFull, "c:": "", "app": ""})

	survey(0, nil)
	p.want(t, 10, views{"": ""})
	refuse("d:jobs") // a large message
	p.want(t, 11, views{"d:": MailboxFull, "a:": "", "e:": ""})
	refuse("e:jobs")
	p.want(t, 70, views{"d:": MailboxFull, "e:": MailboxFull})
	p.want(t, 71, views{"d:": "", "e:": MailboxFull})
	refuse("") // one of too many
	p.want(t, 72, views{"f:": MailboxFull})
}

func TestMailboxAlarmHasTheUsersSeverity(t *testing.T) {
	p := newPair(t)
	p.db.Mailboxes = &counters.Mailboxes{Fullest: lock.Mailbox{Percent: 100}, Crowded: map[string]int{"a:jobs": 100, "b:jobs": 90}}
	p.db.Table.FullMailboxes, p.db.Incidents.Full = 1, map[string]uint64{"a:jobs": 1}
	p.want(t, 0, views{"a:": MailboxFull, "b:": MailboxFull, "c:": ""})
	for prefix, severity := range map[string]string{"a:": Critical, "b:": Warning} {
		c := p.follower.Report().Visible(&auth.Grant{Prefixes: []string{prefix}})[0]
		if c.Severity != severity || strings.Contains(c.Summary, "refused") != (severity == Critical) {
			t.Errorf("the user of %q gets %+v", prefix, c)
		}
	}
}

func TestStallsConcernTheirNames(t *testing.T) {
	p := newPair(t)
	old, recent := p.db.Now-maxFailingTime.Milliseconds(), p.db.Now-1
	p.db.Table.FailingSince, p.db.Table.PreparedSince = old, old
	p.db.Incidents.Failing = map[string]int64{"a:jobs": old, "b:jobs": recent}
	p.db.Incidents.Prepared = []store.Holding{
		{Since: old, Keys: []string{"c:key"}, Locks: []string{"d:lock"}}, {Since: recent, Keys: []string{"b:key"}},
	}
	p.want(t, 0, views{"a:": JobsFailing, "b:": "", "c:": TransactionStuck, "d:": TransactionStuck})

	p.db.Incidents.Prepared = []store.Holding{{Since: old}} // an empty transaction
	p.want(t, 1, views{"": "jobs_failing; transaction_stuck", "c:": ""})
}

func TestLargeScopesAreShortened(t *testing.T) {
	concerns := func(s Scope, prefix string) bool { return s.concerns(&auth.Grant{Prefixes: []string{prefix}}, nil) }
	var clustered, scattered []string
	for i := range maxScopeNames / 2 {
		clustered = append(clustered, fmt.Sprintf("shop:order:%d", i), strings.Repeat("long", 60)+fmt.Sprint(i))
		scattered = append(scattered, string([]byte{byte(i), 1}))
	}
	scope := nameScope(clustered)
	if len(scope) > maxScopeSize || concerns(scope, "shop2:") {
		t.Errorf("the scope is %q", scope)
	}
	for _, name := range clustered {
		if !concerns(scope, name) {
			t.Fatalf("%q lacks %q", scope, name)
		}
	}
	for _, names := range [][]string{scattered, append(clustered, "one more")} {
		if scope := nameScope(names); !concerns(scope, "any") {
			t.Errorf("the scope of %d names is %q", len(names), scope)
		}
	}
}

func TestScopeTestsCatchMutants(t *testing.T) {
	testutil.SoakOnly(t)
	testutil.CatchMutants(t, ".", []testutil.Mutant{{
		Name: "every user gets every alarm", Test: "TestQuotaAlarmsConcernTheirPrefixes",
		File: "monitor.go", Old: "case c.Scope.concerns(", New: "case active || c.Scope.concerns(",
	}, {
		Name: "a nearly full mailbox gets the alarm of a full one", Test: "TestMailboxAlarmHasTheUsersSeverity",
		File: "monitor.go", Old: "c.Severity, c.Summary = Warning, mailboxNearlyFull",
		New: "if !active {\nc.Severity, c.Summary = Warning, mailboxNearlyFull\n}",
	}, {
		Name: "a full quota hides the warning of another", Test: "TestQuotaAlarmsConcernTheirPrefixes",
		File: "monitor.go", Old: "worse.Scope == e.Scope", New: "(active || worse.Scope == e.Scope)",
	}, {
		Name: "a user within a quota misses its alarm", Test: "TestQuotaAlarmsConcernTheirPrefixes",
		File: "scope.go", Old: "|| strings.HasPrefix(own, term)", New: "|| !active && strings.HasPrefix(own, term)",
	}, {
		Name: "a node trusts quotas that the leader lacks", Test: "TestAlarmOfTheQuotaForOtherNames",
		File: "scope.go", Old: "|| term != othersTerm(quotas)", New: "|| !active && term != othersTerm(quotas)",
	}, {
		Name: "unknown mailboxes concern nobody", Test: "TestMailboxAlarmsConcernTheirNames",
		File: "scope.go", Old: `|| slices.Contains(names, "")`, New: `|| !active && slices.Contains(names, "")`,
	}, {
		Name: "a recent transaction counts as stuck", Test: "TestStallsConcernTheirNames",
		File: "stalls.go", Old: "if db.Now-h.Since >=", New: "if active || db.Now-h.Since >=",
	}})
}
