package wire

// The last line of a connection to a cluster node (docs/protocol.md#clusters).
const (
	ErrNotLeader = "SERVER_ERROR not leader" // no request after the last one answered was executed
	ErrNoLeader  = "SERVER_ERROR no leader"  // no request was executed
)

// The replies to Role.
const (
	RoleLeader   = "ROLE leader"   // also from a single node
	RoleFollower = "ROLE follower" // the requests go on to the leader
)
