package node

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"

	"weensydb/internal/storage/wal"
	"weensydb/machine"
)

// Config says who a node is, and who its peers are. ID and Nodes must be set.
type Config struct {
	// ID is this node's.
	ID machine.NodeID

	// Nodes are the addresses of all nodes, this one too, which listens there: "host:port",
	// "udp:host:port" or "unix:/path". All nodes have the same.
	Nodes map[machine.NodeID]string

	// Protocol names what the machines speak, with all settings that must be the same for each
	// of them. Nodes that have another one, or other IDs in Nodes, refuse each other.
	Protocol string

	// Dir is the directory of the node's log; it is made if it is not there. If it is empty
	// the machine's records are kept nowhere, and the node forgets all when it ends.
	Dir string

	// Secret is what the nodes know and nobody else: it proves that a message is a peer's.
	// It hides nothing of what is sent. At least 16 bytes, or none.
	Secret []byte

	// LinkSecrets replaces Secret for groups whose nodes do not trust each other. It has a secret of
	// at least 16 bytes for each other node, known only to that node and this one.
	LinkSecrets map[machine.NodeID][]byte

	// Insecure permits listening beyond loopback without a Secret: then anybody there can
	// pass for a peer.
	Insecure bool

	// Coalesce drops a message if an identical one still waits for the same peer. Set it for a
	// machine that retransmits on a timer, whose copies would otherwise overload a slow peer.
	Coalesce bool

	// Notify is told what the machine notifies its program of, in order. It must not block,
	// nor call the node. It may be nil.
	Notify func(any)

	// Logger is told what goes wrong, but not that a peer is away: see Node.Owing.
	// Default: slog.Default().
	Logger *slog.Logger

	disk wal.FS // tests: in the place of Dir
}

const (
	maxNodes    = 256
	leastSecret = 16 // bytes
)

// group is a hash of what all nodes must have been given alike.
func (c Config) group() uint64 {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q", slices.Sorted(maps.Keys(c.Nodes)), c.Protocol))
	return binary.LittleEndian.Uint64(sum[:])
}

// secret returns the key of the frames to and from a peer, or false if there is none.
func (c *Config) secret(peer machine.NodeID) (key []byte, ok bool) {
	if c.LinkSecrets == nil {
		return c.Secret, true
	}
	key = c.LinkSecrets[peer]
	return key, len(key) > 0
}

// Validate reports every mistake at once, joined.
func (c Config) Validate() error {
	var errs []error
	mistake := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	if _, ok := c.Nodes[c.ID]; !ok {
		mistake("node %q is not in the list of nodes", c.ID)
	}
	if len(c.Nodes) > maxNodes {
		mistake("%d nodes exceed the limit of %d", len(c.Nodes), maxNodes)
	}
	for id, text := range c.Nodes {
		if id == "" || len(id) > maxWord {
			mistake("the ID %q must be 1 to %d bytes long", id, maxWord)
		}
		if c.LinkSecrets != nil && id != c.ID && len(c.LinkSecrets[id]) < leastSecret {
			mistake("node %s needs a link secret of at least %d bytes", id, leastSecret)
		}
		at, err := parseAddress(text)
		if err != nil {
			mistake("node %s: %w", id, err)
		} else if id == c.ID && !at.isLocal() && len(c.Secret) == 0 && c.LinkSecrets == nil && !c.Insecure {
			mistake("node %s: address %q is reachable from other machines, which could impersonate a peer: "+
				"listen on 127.0.0.1, give all nodes a secret, or pass --insecure", id, text)
		}
	}
	if n := len(c.Secret); n > 0 && n < leastSecret {
		mistake("a secret of %d bytes is too short: the minimum is %d", n, leastSecret)
	}
	if len(c.Secret) > 0 && c.LinkSecrets != nil {
		mistake("a node cannot have both a shared secret and link secrets")
	}
	return errors.Join(errs...)
}
