package health

import (
	"fmt"
	"slices"
	"time"
)

const (
	differenceTime = time.Minute      // how long settings must differ before a Judge reports it
	differenceGap  = 10 * time.Second // how long an election or a restart may hide a difference that continues
)

// A Verdict is the result of the rules for a cluster.
type Verdict struct {
	Conditions finding
	Warnings   []string // in the words of 'weensydb cluster status'
	Notes      []string // those of the Warnings that no condition repeats at once

	prefix            string   // of the next warnings
	skewed, wasSkewed []uint64 // the members with ClockSkew, now and at the previous check
}

// Assess applies the rules to a survey: of one Group, or of all shards in order. Differences count at once.
func Assess(groups ...Group) (v Verdict) {
	if groups[0].Shard == nil {
		v.checkSettings(groups)
		v.checkGroup(&groups[0])
		return v
	}
	for _, g := range groups {
		first := len(v.Conditions)
		v.prefix = fmt.Sprintf("shard %d: ", *g.Shard)
		v.checkGroup(&g)
		copy(v.Conditions[first:], Within("shard", uint64(*g.Shard), v.Conditions[first:]...))
	}
	v.prefix = ""
	v.checkSettings(groups)
	return v
}

func (v *Verdict) warn(format string, args ...any) {
	v.Warnings = append(v.Warnings, v.prefix+fmt.Sprintf(format, args...))
}

func (v *Verdict) note(format string, args ...any) {
	v.warn(format, args...)
	v.Notes = append(v.Notes, v.Warnings[len(v.Warnings)-1])
}

// differ adds one of differenceNames, once. It names no node as its place, because any of them may be the wrong one.
func (v *Verdict) differ(name, advice, summary string, args ...any) {
	if !slices.ContainsFunc(v.Conditions, func(c Condition) bool { return c.Name == name && c.Where == "" }) {
		v.Conditions.add(name, Warning, fmt.Sprintf(summary, args...), advice)
	}
}

// IsDifference reports whether a condition is about settings that differ.
func IsDifference(c Condition) bool { return slices.Contains(differenceNames, c.Name) }

// Differences compares shards, each of which is described by one node that stands for its leader.
// It sorts shards.
func Differences(shards []Group) []Condition {
	if len(shards) < 2 {
		return nil
	}
	slices.SortFunc(shards, func(a, b Group) int { return *a.Shard - *b.Shard })
	var v Verdict
	v.checkSettings(shards)
	return v.Conditions
}

// A Judge applies the rules for a running node. Like Local, it remembers earlier checks.
type Judge struct {
	skewed          []uint64
	inGroup, across periods
}

// CheckGroup returns the conditions of the node's group. They do not name the shard.
func (j *Judge) CheckGroup(now time.Time, g Group) []Condition {
	v := Verdict{wasSkewed: j.skewed}
	v.checkGroup(&g)
	v.checkSettings([]Group{g})
	j.skewed = v.skewed
	return j.inGroup.lasting(now, v.Conditions)
}

// CheckShards returns those Differences that have lasted, unless one with the same name is known within a shard.
// That shard may be described by its only node that differs.
func (j *Judge) CheckShards(now time.Time, shards []Group, known []Condition) []Condition {
	return slices.DeleteFunc(j.across.lasting(now, Differences(shards)), func(c Condition) bool {
		return slices.ContainsFunc(known, func(k Condition) bool { return k.Name == c.Name })
	})
}

// periods records when each difference was found first and last, by its name.
type periods map[string]struct{ first, last time.Time }

// lasting removes the recent differences from found. A Monitor cannot do that, because other shards repeat what
// they are told, and may run an older release.
func (p *periods) lasting(now time.Time, found []Condition) []Condition {
	if *p == nil {
		*p = periods{}
	}
	return slices.DeleteFunc(found, func(c Condition) bool {
		period := (*p)[c.Name]
		if now.Sub(period.last) > differenceGap {
			period.first = now
		}
		period.last = now
		(*p)[c.Name] = period
		return IsDifference(c) && now.Sub(period.first) < differenceTime
	})
}
