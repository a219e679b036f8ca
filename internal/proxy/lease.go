package proxy

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"weensydb/internal/base/chans"
	"weensydb/internal/clients/handshake"
	"weensydb/internal/clients/textconn"
	"weensydb/internal/wire"
)

// A write without a stamp cannot be sent again, and has no deadline. The node therefore executes it only during the
// connection's lease, and the proxy reports an unknown outcome only after that has ended.

const (
	// shortLease is the usual lease. After a crash, the clients with writes in flight wait that long.
	shortLease = 1500 * time.Millisecond

	// longLease outlasts a node's wait for a shard. Several writes to different shards need it: if one ran out of time
	// while a later one succeeded, the node could not declare the rest of the batch unexecuted.
	longLease = 7 * time.Second

	// renewAfter is the age at which a lease is renewed before a write.
	renewAfter = 500 * time.Millisecond
)

// renew starts a lease. The first also makes the connection a pooled one. Memcached knows no leases, and there this only
// shows that the connection works.
func (u *upstream) renew(lease time.Duration) error {
	request := fmt.Appendf(nil, "protocol pooled %d\r\n", lease.Milliseconds())
	if u.dialect == wire.Binary {
		request = newPacket(opPooled, binary.BigEndian.AppendUint32(nil, uint32(lease.Milliseconds())), "", "")
	}
	u.lease, u.renewed, u.suspicions = lease, time.Now(), u.target.suspicions.Load()
	f, err := u.ask(request)
	u.leaseEnd = time.Now().Add(lease + lease/20) // the node's clock may be slower
	switch {
	case err != nil:
		return err
	case f.refusal == "", f.refusal == wire.ErrUnknown && !errors.Is(u.target.status.Load().err, textconn.ErrOldServer):
		return nil
	case f.refusal == wire.ErrUnauthenticated:
		return handshake.ErrRequired
	}
	return handshake.ReplyError(f.refusal)
}

// prepareWrites renews the lease if necessary. It also does so after any connection has failed, because a write on a
// connection that has ended unnoticed would have an unknown outcome.
func (u *upstream) prepareWrites(lease time.Duration) error {
	fresh := u.lease == lease && time.Since(u.renewed) < renewAfter
	if fresh && u.suspicions == u.target.suspicions.Load() {
		return nil
	}
	return u.renew(lease)
}

// prepareLease is upstream.prepareWrites with the lease that the requests need.
func (e *execution) prepareLease(u *upstream) error {
	lease := max(e.lease, shortLease)
	several := count(e.requests, request.hasEffects) > 1 || slices.ContainsFunc(e.requests, request.spreads)
	if several && u.target.status.Load().sharded {
		lease = max(lease, longLease)
	}
	return u.prepareWrites(lease)
}

// noteDeclined follows handshake.ErrNoLeader. If the lease has run out, the link or the node needs a longer one.
func (e *execution) noteDeclined(u *upstream) {
	if u.lease != 0 && time.Since(u.renewed) >= u.lease-renewAfter {
		e.lease = max(e.lease, min(2*u.lease, u.target.Timeout))
	}
}

// awaitLease returns when no write that was sent over u can take effect any more.
func (e *execution) awaitLease(u *upstream) {
	if slices.ContainsFunc(e.requests, request.writes) {
		chans.ClosedWithin(e.listener.cutOff, time.Until(u.leaseEnd))
	}
}
