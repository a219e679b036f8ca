package counters

import (
	"fmt"
	"maps"
	"slices"
	"sort"
	"testing"

	"weensydb/internal/storage/lock"
)

func TestSurveyIsBoundedAndPublishesOnlyWholePasses(t *testing.T) {
	const perStep = surveyPage * surveyPages
	var all []lock.Mailbox
	for i := range 2*perStep + 1 {
		all = append(all, lock.Mailbox{Name: fmt.Sprintf("%06d", i), Messages: 1, Memory: int64(i * 7919 % 10007), Age: 5})
	}
	all[3].Name += ":dead"
	all[3].Age, all[3].Messages, all[3].Percent = 1000, 7, 80
	all[perStep].Percent, all[len(all)-1].Age = 79, 900
	read := 0
	list := func(r lock.Range) []lock.Mailbox {
		if r.Limit < 1 || r.Limit > surveyPage {
			t.Fatalf("one page has the limit %d", r.Limit)
		}
		rest := all[sort.Search(len(all), func(i int) bool { return all[i].Name > r.After }):]
		page := rest[:min(len(rest), r.Limit)]
		read += len(page)
		return page
	}

	var s MailboxSurvey
	s.Step(list)
	s.Reset()
	read = 0
	for step := 1; step <= 2; step++ {
		if s.Step(list); s.Latest() != nil || read != step*perStep {
			t.Fatalf("step %d has read %d mailboxes, with the result %v", step, read, s.Latest())
		}
	}
	s.Step(list)
	got := s.Latest()
	if got.MaxAge != 900 || got.DeadLetters != 7 || got.Fullest != all[3] {
		t.Errorf("got the age %d, %d dead letters, and the fullest %+v", got.MaxAge, got.DeadLetters, got.Fullest)
	}
	bySize := slices.Clone(all)
	slices.SortStableFunc(bySize, func(a, b lock.Mailbox) int { return int(b.Memory - a.Memory) })
	if !slices.Equal(got.Largest, bySize[:MaxLargest]) {
		t.Errorf("the largest are %v", got.Largest)
	}

	if s.Step(list); s.Latest() != got {
		t.Error("a partial pass has replaced the result")
	}
	if s.Reset(); s.Latest() != nil {
		t.Error("a reset has kept the result")
	}
}

func TestSurveyKeepsCrowdedMailboxes(t *testing.T) {
	var s Mailboxes
	s.add(lock.Mailbox{Name: "roomy", Percent: CrowdedPercent - 1})
	want := map[string]int{"": 99}
	for i := range maxCrowded {
		s.add(lock.Mailbox{Name: fmt.Sprint(i), Percent: CrowdedPercent})
		want[fmt.Sprint(i)] = CrowdedPercent
	}
	s.add(lock.Mailbox{Name: "too many", Percent: 99})
	s.add(lock.Mailbox{Name: "even more", Percent: 90})
	if !maps.Equal(s.Crowded, want) {
		t.Errorf("got %v", s.Crowded)
	}
}
