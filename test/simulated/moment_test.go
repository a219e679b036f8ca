package simulated

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// A moment is what the clients know about the target of a restore. It uses nothing of the archive.
type moment struct {
	includes func(span) bool // is true only for a request that the restore must include
	end      time.Duration   // it includes no request that was decided later
	without  *flush          // which it must not include, or nil

	// These are Unix ms.
	expired    int64 // an item with this expiry or an earlier one is gone
	mayExpire  int64 // likewise, but it may be gone
	extendedBy int64
}

func (m *moment) excludes(s span) bool { return s.decided > m.end }

// atPosition returns the moment of a position, by the nearest checkpoints.
func (j *journal) atPosition(position uint64) moment {
	var begin time.Duration
	m := moment{end: never, includes: func(s span) bool { return s.ack < begin }}
	for _, c := range j.checkpoints {
		if c.position <= position {
			begin = max(begin, c.call)
		}
		if c.position >= position {
			m.end = min(m.end, c.ack)
		}
	}
	return m
}

// isExact reports whether a moment leaves no choice, apart from requests with unknown outcomes.
func (j *journal) isExact(m *moment) bool {
	open := func(s span) bool { return s.ack != never && !m.includes(s) && !m.excludes(s) }
	for _, c := range j.chapters {
		if slices.ContainsFunc(c.writes, func(w *write) bool { return open(w.span) }) {
			return false
		}
	}
	return !slices.ContainsFunc(j.flushes, func(f *flush) bool { return open(f.span) })
}

// explain returns an error unless restored entries are a state of the database at a moment. In that state, each
// cell has a prefix of its writes, and each transaction and immediate flush is whole or absent.
func (j *journal) explain(m *moment, restored map[string]entry) error {
	byChapter := map[string]map[string]entry{}
	for _, c := range j.chapters {
		byChapter[c.name] = map[string]entry{}
	}
	for key, e := range restored {
		if name := chapterOf(key, e); name != "" {
			byChapter[name][key] = e
		}
	}
	var best error
	furthest := -1
	for _, flushed := range j.flushChoices(m) {
		a := attempt{j, m, flushed}
		i := slices.IndexFunc(j.chapters, func(c *chapter) bool { return !a.fits(c, byChapter[c.name]) })
		if i < 0 {
			return nil
		}
		if i > furthest {
			furthest, best = i, a.mismatch(j.chapters[i], byChapter[j.chapters[i].name])
		}
	}
	return best
}

// flushChoices returns the sets of flushes that a moment may include. Each has all delayed ones that have begun.
func (j *journal) flushChoices(m *moment) [][]*flush {
	choices := [][]*flush{nil}
	for _, f := range j.flushes {
		if m.excludes(f.span) || f == m.without {
			continue
		}
		var with [][]*flush
		for _, choice := range choices {
			with = append(with, append(slices.Clip(choice), f))
		}
		if f.delayed || m.includes(f.span) {
			choices = nil
		}
		choices = append(choices, with...)
	}
	return choices
}

// An attempt explains a restore with one choice of flushes.
type attempt struct {
	*journal
	*moment
	flushed []*flush
}

// fits reports whether the cells have prefixes that match got, and agree on each transaction.
func (a attempt) fits(c *chapter, got map[string]entry) bool {
	var choose func(lengths []int) bool
	choose = func(lengths []int) bool {
		if len(lengths) == cells {
			return !slices.ContainsFunc(c.writes, func(w *write) bool { return splits(lengths, slices.Index(c.writes, w), w) })
		}
		return slices.ContainsFunc(a.prefixes(c, len(lengths), got), func(n int) bool { return choose(append(lengths, n)) })
	}
	return choose(make([]int, 0, cells))
}

// splits reports whether the prefixes of the cells have only a part of a chapter's write.
func splits(lengths []int, index int, w *write) bool {
	has := func(c change) bool { return index < lengths[c.cell] }
	return slices.ContainsFunc(w.changes, func(c change) bool { return has(c) != has(w.changes[0]) })
}

// A stored entry is one with the write that has left it.
type stored struct {
	change
	by *write
}

// prefixes returns each number of a chapter's writes after which a cell may be as in got.
func (a attempt) prefixes(c *chapter, cell int, got map[string]entry) (lengths []int) {
	state := map[string]stored{}
	if a.matches(cell, state, got) {
		lengths = append(lengths, 0)
	}
	for i, w := range c.writes {
		k := slices.IndexFunc(w.changes, func(c change) bool { return c.cell == cell })
		if k < 0 {
			continue
		}
		if a.includes(w.span) {
			lengths = nil
		}
		if a.excludes(w.span) || a.followsOmittedFlush(w) {
			break
		}
		state[w.changes[k].key] = stored{w.changes[k], w}
		if a.matches(cell, state, got) {
			lengths = append(lengths, i+1)
		}
	}
	return lengths
}

func (a attempt) followsOmittedFlush(w *write) bool {
	return slices.ContainsFunc(a.flushes, func(f *flush) bool {
		return f.ack < w.decided && !slices.Contains(a.flushed, f)
	})
}

func cellOf(key string) int {
	if strings.HasPrefix(key, bodyPrefix) {
		return mailboxCell
	}
	return int(key[strings.IndexByte(key, '.')+1] - '0')
}

func (a attempt) matches(cell int, state map[string]stored, got map[string]entry) bool {
	for key := range got {
		if cellOf(key) == cell && state[key].by == nil {
			return false
		}
	}
	for key, s := range state {
		mayStay, mayGo := a.fate(s)
		want := s.entry
		if want.expiry != 0 {
			want.expiry += a.extendedBy
		}
		e, present := got[key]
		if present && (!mayStay || e != want) || !present && !mayGo {
			return false
		}
	}
	return true
}

// fate reports whether an entry may still exist, and whether it may be gone.
func (a attempt) fate(s stored) (mayStay, mayGo bool) {
	switch {
	case s.value == "" || s.expiry != 0 && s.expiry <= a.expired:
		return false, true
	case s.cell == mailboxCell:
		return true, false
	}
	mayGo = s.expiry != 0 && (s.expiry <= a.mayExpire || a.load.evict != "")
	for _, f := range a.flushed {
		if s.by.ack < f.call && (!f.delayed || a.includes(f.span)) {
			return false, true
		}
		mayGo = mayGo || s.by.call <= f.over
	}
	return true, mayGo
}

func (a attempt) mismatch(c *chapter, got map[string]entry) error {
	describe := func(s span) string {
		need := "may"
		if a.includes(s) {
			need = "must"
		} else if a.excludes(s) {
			need = "must not"
		}
		return fmt.Sprintf("\n  %.4f to %.4f, %s be included:", s.call.Seconds(), min(s.ack, 999*time.Second).Seconds(), need)
	}
	text := "the restore has"
	for _, key := range slices.Sorted(maps.Keys(got)) {
		text += fmt.Sprintf("\n  %s %v", key, got[key])
	}
	text += fmt.Sprintf("\nbut with expiry at %d to %d, extended by %d, the requests were", a.expired, a.mayExpire, a.extendedBy)
	for _, w := range c.writes {
		text += fmt.Sprint(describe(w.span), " ", w.changes)
	}
	for _, f := range a.flushes {
		text += fmt.Sprintf("%s flush (delayed: %t, assumed: %t)", describe(f.span), f.delayed, slices.Contains(a.flushed, f))
	}
	return errors.New(text)
}
