package group

import "time"

// A Bottleneck is the resource that makes a node slow. The zero value means none.
type Bottleneck string

// The bottlenecks.
const (
	SlowCPU     Bottleneck = "cpu"
	SlowDisk    Bottleneck = "disk"
	SlowNetwork Bottleneck = "network"
)

// Bottlenecks lists them all.
var Bottlenecks = [...]Bottleneck{SlowCPU, SlowDisk, SlowNetwork}

// Vitals are what a node measures of its own speed, and reports to its peers.
type Vitals struct {
	// Slow is set while the node has symptoms that have lasted.
	Slow Bottleneck `json:"slow,omitempty"`

	// Resting is why it has recently handed over leadership. A long Backlog sets it too, so that the node campaigns
	// late.
	Resting Bottleneck `json:"resting,omitempty"`

	// Cost is about what a small round would take if it replaced the leader. It is never 0 in a report.
	Cost time.Duration `json:"cost,omitempty"`

	// Stalled is about how long its process, disk or link has stalled in the last 30 election timeouts. A node of
	// 0.7.0 counts only its disk. Backlog is how long committed entries wait to be applied.
	Stalled time.Duration `json:"stalled,omitempty"`
	Backlog time.Duration `json:"backlog,omitempty"`

	// CutOff is set by a follower that hears its leader, but cannot send it requests reliably, and by a leader that
	// has lost a channel. The other voters then measure their Bandwidth, and compare it with that to the leader.
	CutOff bool `json:"cut_off,omitempty"`

	// Congested is set by a leader that may have a slow link. The other voters then measure their Bandwidth.
	Congested bool  `json:"congested,omitempty"`
	Bandwidth int64 `json:"bandwidth,omitempty"` // to another voter, in bytes per second; 0: not measured recently
}

// Suspected returns the bottleneck to tell an operator, or "". A link that was too slow for a leader may suffice
// for a follower, so it is named until the node has rested.
func (v *Vitals) Suspected() Bottleneck {
	if v.Slow == "" && v.Resting == SlowNetwork {
		return SlowNetwork
	}
	return v.Slow
}
