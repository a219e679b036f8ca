package health

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"weensydb/internal/base/textio"
	"weensydb/internal/storage/quota"
)

// Limits of the prefixes in a condition, which must fit in a report to another node.
const (
	maxNamed      = 3
	maxNameLength = 64 // bytes
)

// quotaState follows the refusals of one quota.
type quotaState struct {
	refusals          events
	since             time.Time // when it became full; zero if it is not
	free, refusedFree int64     // bytes, at the previous check and at the latest refusal
	low               bool      // it is nearly full
}

// update ends the condition once a part of the quota has become free, or nothing was refused recently.
func (s *quotaState) update(now time.Time, u quota.Usage) {
	free := max(0, u.Size-u.Unevictable)
	freed := float64(free-s.refusedFree) > memoryMargin*float64(u.Size)
	if s.refusals.rose(u.Refused, now) {
		s.refusedFree = min(free, s.free)
		if s.since.IsZero() {
			s.since = now
		}
	} else if freed || !s.refusals.recent(now) {
		s.since = time.Time{}
	}
	s.free = free
	usage := float64(u.Unevictable) / float64(max(1, u.Size))
	s.low = usage >= memoryLow || s.low && usage >= memoryLow-memoryMargin
	s.refusals.count = u.Refused // a rebuilt Table counts from 0
}

// checkQuotas reports one condition for all quotas that refuse writes, and one for the others that soon will.
func (l *Local) checkQuotas(f *finding, now time.Time, usage []quota.Usage, leads bool) {
	states := make(map[string]quotaState, len(usage))
	var all []quota.Quota
	var full, low []string
	for _, u := range usage {
		s, known := l.quotas[u.Prefix]
		if !known {
			s.free = u.Size
		}
		s.update(now, u)
		states[u.Prefix] = s
		all = append(all, u.Quota)
		if leads && !s.since.IsZero() {
			full = append(full, u.Prefix)
		} else if leads && s.low && u.Size > 0 { // a quota of 0 is full on purpose
			low = append(low, u.Prefix)
		}
	}
	l.quotas = states
	if len(low) > 0 {
		*f = append(*f, Condition{
			Name: QuotaLow, Severity: Warning, Detail: namePrefixes(low), Scope: quotaScope(low, all),
			Summary: "A quota is nearly full, so writes under its prefix may soon be refused.",
			Advice:  "Delete data under it, or raise its size in the quota file. See 'weensydb stats quotas'.",
		})
	}
	if len(full) == 0 {
		return
	}
	// The newest come first, so that quotas which stay full do not hide them.
	slices.SortStableFunc(full, func(a, b string) int { return states[b].since.Compare(states[a].since) })
	*f = append(*f, Condition{
		Name: QuotaFull, Severity: Critical, Detail: namePrefixes(full), Scope: quotaScope(full, all),
		Summary: "A quota is full, and writes under its prefix are refused.",
		Advice: "Other quotas are not affected. " +
			"Delete data under the full one, or raise its size in the quota file. See 'weensydb stats quotas'.",
	})
}

func namePrefixes(prefixes []string) string {
	var names []string
	for _, prefix := range prefixes[:min(len(prefixes), maxNamed)] {
		names = append(names, quoteName(prefix))
	}
	list := strings.Join(names, ", ")
	if more := len(prefixes) - len(names); more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	return "This applies to " + list + "."
}

// quoteName returns a prefix or a name for a Detail, shortened if necessary.
func quoteName(name string) string {
	limit := maxNameLength
	if strings.ContainsAny(name, "<>&") { // each takes six bytes in JSON
		limit /= 2
	}
	return textio.Excerpt(strconv.Quote(name), limit)
}
