package mutex

import (
	"math"
	"time"

	"weensydb/internal/protocols/clock"
	"weensydb/machine"
)

// presence is what a Member says of itself with every message.
type presence struct {
	View   View   `json:"view"`             // that it is in
	Sent   stamp  `json:"sent"`             // now
	Got    stamp  `json:"got"`              // the newest from the receiver
	Joined uint64 `json:"joined,omitempty"` // the view since which the receiver has been a member of all that the sender was in
	Lonely bool   `json:"lonely,omitempty"` // no majority answers the sender
}

// A stamp is a time of a node's clock. That begins anew with each life of the node.
type stamp struct {
	Life clock.Lamport `json:"life"` // from 1
	Time time.Duration `json:"time"`
}

func (s stamp) before(t stamp) bool {
	return s.Life < t.Life || s.Life == t.Life && s.Time < t.Time
}

// never is earlier than every time, and can still be added to.
const never = time.Duration(math.MinInt64 / 2)

// peer is what a Member knows of another one. Times are of its own clock.
type peer struct {
	ID       machine.NodeID
	Joined   uint64        // see presence
	View     uint64        // the newest that it is known to be in
	Sent     stamp         // its newest message
	Heard    time.Duration // when that came
	Answered time.Duration // when the newest message left that it has answered in our view
	Alive    time.Duration // until then it is taken for alive
}

// hear takes what a peer says of itself at this time.
func (p *peer) hear(s *presence, now time.Duration) {
	if p.Sent.before(s.Sent) {
		p.Sent, p.Heard = s.Sent, now
	}
	p.View = max(p.View, s.View.Number)
}
