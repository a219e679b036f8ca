package handshake

import (
	"errors"
	"fmt"
	"net"
	"slices"

	"weensydb/internal/wire"
)

// ErrNotOneCluster means that the addresses of a list lead to different databases.
var ErrNotOneCluster = errors.New("the addresses are not those of one cluster")

// An identity is the reply to the request of that name. It is zero from memcached.
type identity struct {
	database uint64
	process  uint64 // 0 in a cluster
	sharded  bool
}

func askIdentity(conn net.Conn) (identity, error) {
	line, err := roundTrip(conn, wire.Memcache.AppendIdentity(nil))
	if err != nil {
		return identity{}, err
	}
	if IsNoLeader([]byte(line)) || line == wire.ErrOutcome {
		return identity{}, ErrNoLeader
	}
	var r wire.Reply
	if _, err := wire.ParseReply(wire.Memcache, []byte(line+"\r\n"), 0, &r); err != nil || r.Kind != wire.ReplyIdentity {
		return identity{}, nil
	}
	return identity{r.ID, r.Number, string(r.Data) == "sharded"}, nil
}

// agrees reports whether both can come from one server or cluster.
func (a identity) agrees(b identity) bool { return a.process == b.process && a.database == b.database }

func (a identity) String() string {
	switch {
	case a.database == 0:
		return "a server that reports no identity"
	case a.process == 0:
		return "a node of cluster " + wire.FormatIdentity(a.database)
	}
	return "a separate server with database " + wire.FormatIdentity(a.database)
}

// A database is what a Tracker knows about the one that it uses.
type database struct {
	identity
	addrs []string // that have led to it, or to one that it has replaced; empty before the first choice
}

// recognizes reports whether p has reached the database, and notes its address if so.
func (d *database) recognizes(p probe) bool {
	restarted := d.database == p.database && slices.Contains(d.addrs, p.addr)
	if len(d.addrs) == 0 || !restarted && !d.agrees(p.identity) {
		return false
	}
	d.note(p)
	return true
}

func (d *database) note(p probe) {
	d.identity = p.identity
	if !slices.Contains(d.addrs, p.addr) {
		d.addrs = append(d.addrs, p.addr)
	}
}

// adopt makes d the database that all answers come from. It may replace an earlier one, as after a
// restore, only if an address of that one is among them.
func (d *database) adopt(answers []probe) error {
	for i, p := range answers {
		for _, q := range answers[:i] {
			if !p.agrees(q.identity) {
				return fmt.Errorf("%w: %s is %v, and %s is %v", ErrNotOneCluster, q.addr, q.identity, p.addr, p.identity)
			}
		}
	}
	if len(d.addrs) > 0 && !slices.ContainsFunc(answers, func(p probe) bool { return slices.Contains(d.addrs, p.addr) }) {
		return fmt.Errorf("%w: %s was %v, and %s is %v", ErrNotOneCluster, d.addrs[0], d.identity, answers[0].addr, answers[0].identity)
	}
	for _, p := range answers {
		d.note(p)
	}
	return nil
}
