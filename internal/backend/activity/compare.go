package activity

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"weensydb/internal/backend/counters"
)

// A Load is what has happened between two surveys. All rates are per second.
type Load struct {
	Nodes     []NodeLoad
	Users     []UserLoad // most requests first
	HotKeys   []HotKey   // hottest first
	MoreUsers bool       // a node has left users out
	HidesKeys bool       // a node does not list keys
	MoreKeys  bool       // a node's list of keys is full, and may lack one that is hot
}

// A NodeLoad has either Figures or an Error.
type NodeLoad struct {
	Node
	*Figures
}

// Figures are the measurements of one node. An average is nil if no such event was completed.
type Figures struct {
	Requests        float64             `json:"requests_per_second"`
	CPUPercent      float64             `json:"cpu_percent"` // of one core
	FsyncMillis     *float64            `json:"fsync_ms"`
	RoundTripMillis map[uint64]*float64 `json:"round_trip_ms"` // by the ID of the peer
}

// A UserLoad is a sum over all nodes that have Figures.
type UserLoad struct {
	Name         string  `json:"user"`
	Requests     float64 `json:"requests_per_second"`
	BytesRead    float64 `json:"bytes_in_per_second"`
	BytesWritten float64 `json:"bytes_out_per_second"`
	Connections  int64   `json:"connections"`
}

// Compare returns the load between two surveys. It subtracts for each node before it adds up, so a node that has
// restarted or has answered only once does not distort the sums.
func Compare(before, after Survey) Load {
	var load Load
	var hot []Source
	users := map[string]UserLoad{}
	for _, a := range after {
		span, reason := before.spanUntil(a)
		if reason != "" {
			a.Error = reason
			load.Nodes = append(load.Nodes, NodeLoad{Node: a.Node})
			continue
		}
		load.Nodes = append(load.Nodes, NodeLoad{a.Node, span.figures()})
		span.addUsers(users)
		hot = append(hot, Source{Report: &Report{HotKeys: span.hotKeys()}})
		load.MoreUsers = load.MoreUsers || span.first.MoreUsers || span.last.MoreUsers
		load.MoreKeys = load.MoreKeys || span.mayLackHotKey()
		load.HidesKeys = load.HidesKeys || span.last.HidesKeys
	}
	load.HotKeys = mergeHotKeys(hot)
	load.Users = slices.SortedFunc(maps.Values(users), func(a, b UserLoad) int {
		return cmp.Or(cmp.Compare(b.Requests, a.Requests), cmp.Compare(a.Name, b.Name))
	})
	return load
}

// A span is two reports of one process.
type span struct {
	first, last *Report
	seconds     float64 // by the node's own clock
}

// spanUntil pairs a later answer with that of the same node in s, or returns the reason why it cannot.
func (s Survey) spanUntil(later Answer) (_ span, reason string) {
	last := later.Report
	if last == nil {
		return span{}, cmp.Or(later.Error, "no answer")
	}
	if last.Totals == nil {
		return span{}, "it reports no totals"
	}
	i := slices.IndexFunc(s, func(a Answer) bool { return a.Shard == later.Shard && a.ID == later.ID })
	if i < 0 || s[i].Report == nil {
		return span{}, "no answer at the start of the sample"
	}
	first := s[i].Report
	sameProcess := first.Totals != nil && first.Totals.Started == last.Totals.Started
	if !sameProcess || last.Totals.Uptime <= first.Totals.Uptime {
		return span{}, "it restarted during the sample"
	}
	return span{first, last, (last.Totals.Uptime - first.Totals.Uptime).Seconds()}, ""
}

func (s span) rate(old, current uint64) float64 { return increase(old, current) / s.seconds }

func (s span) figures() *Figures {
	first, last := s.first.Totals, s.last.Totals
	f := &Figures{
		Requests:        s.rate(first.Requests, last.Requests),
		CPUPercent:      100 * (last.CPU - first.CPU).Seconds() / s.seconds,
		FsyncMillis:     last.Fsyncs.millisSince(first.Fsyncs),
		RoundTripMillis: map[uint64]*float64{},
	}
	for id, timing := range last.RoundTrips {
		f.RoundTripMillis[id] = timing.millisSince(first.RoundTrips[id])
	}
	return f
}

// addUsers adds those that are connected or have been active.
func (s span) addUsers(sums map[string]UserLoad) {
	earlier := map[string]User{}
	for _, u := range s.first.Users {
		earlier[string(u.Name)] = u
	}
	for _, u := range s.last.Users {
		name := string(u.Name)
		old, listed := earlier[name]
		unknownStart := !listed && s.first.MoreUsers
		idle := u.Connections == 0 && u.Requests == old.Requests
		if unknownStart || idle {
			continue
		}
		sum := sums[name]
		sum.Name = name
		sum.Requests += s.rate(old.Requests, u.Requests)
		sum.BytesRead += s.rate(old.BytesRead, u.BytesRead)
		sum.BytesWritten += s.rate(old.BytesWritten, u.BytesWritten)
		sum.Connections += u.Connections
		sums[name] = sum
	}
}

func (s span) hotKeys() (keys []HotKey) {
	for _, k := range s.last.HotKeys {
		if old := s.countedEarlier(k.Key); k.Requests > old {
			keys = append(keys, HotKey{Key: k.Key, Requests: k.Requests - old, Rate: s.rate(old, k.Requests)})
		}
	}
	return keys
}

// mayLackHotKey reports whether a key with a tenth of the span's requests could rank below all that the node lists.
func (s span) mayLackHotKey() bool {
	listed := s.last.HotKeys
	requests := increase(s.first.Totals.Requests, s.last.Totals.Requests)
	if len(listed) < maxHotKeys || requests < counters.SampleInterval {
		return false
	}
	return float64(listed[len(listed)-1].Requests) > requests/10
}

// countedEarlier returns the part of a key's last count that precedes the span, or an upper limit for that.
// A count covers two windows, and loses the older one when a new one begins.
func (s span) countedEarlier(key []byte) uint64 {
	listed := s.first.HotKeys
	i := slices.IndexFunc(listed, func(k HotKey) bool { return bytes.Equal(k.Key, key) })
	newWindows := s.last.Totals.HotWindow - s.first.Totals.HotWindow
	switch {
	case newWindows > 1, i < 0 && len(listed) < maxHotKeys:
		return 0
	case i < 0:
		return listed[len(listed)-1].Requests
	case newWindows == 1:
		return listed[i].Recent
	}
	return listed[i].Requests
}
