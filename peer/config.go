package peer

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"weensydb/internal/protocols/mutex"
	"weensydb/internal/protocols/node"
	"weensydb/machine"
)

// Config says who a peer is, and who the others are. ID and Peers must be set; all but ID and
// Dir must be the same for all of them.
type Config struct {
	// ID is the name of this peer, such as "2".
	ID string

	// Peers are the addresses of all of them, this one too, by their IDs: "host:port" is a TCP
	// port, "udp:host:port" one for datagrams, "unix:/path" a socket. There can be 256.
	Peers map[string]string

	// Algorithm is RicartAgrawala if it is empty.
	Algorithm Algorithm

	// Classic leaves out what RicartAgrawala does about those who crash. Then a peer that is not
	// there, or dies, holds up all others for ever; and if it is started again two may get in.
	Classic bool

	// TTL is how long a peer keeps a lock without hearing from a majority. Others wait that
	// long, and a little more, before they go on without one that is silent. Algorithms
	// other than RicartAgrawala take longer; see docs/peers.md. 100 ms to a day; 5 s if it
	// is 0. A peer that restarts with a shorter TTL first waits out the previous one.
	TTL time.Duration

	// Dir is the directory in which the peer keeps what it has promised to the others; it is made
	// if it is not there. It must be set, unless the peers are Classic: they keep nothing.
	Dir string

	// Secret is what the peers know and nobody else: it proves that a message is from one of
	// them. It hides nothing of what is sent. At least 16 bytes, or none.
	Secret []byte

	// Insecure permits listening beyond loopback without a Secret: then anybody there can pass
	// for a peer.
	Insecure bool

	// Logger is told what goes wrong, but not that others are away: see Peer.Away. Default:
	// slog.Default().
	Logger *slog.Logger
}

const (
	minTTL = 100 * time.Millisecond // five messages to each peer go out within
	maxTTL = 24 * time.Hour
)

// Validate reports every mistake at once, joined.
func (c Config) Validate() error {
	errs := []error{c.node().Validate()}
	if c.TTL != 0 && (c.TTL < minTTL || c.TTL > maxTTL) {
		errs = append(errs, fmt.Errorf("a TTL of %v is not between %v and %v", c.TTL, minTTL, maxTTL))
	}
	if c.algorithm().core("", nil, c.ttl()) == nil {
		errs = append(errs, fmt.Errorf("unknown algorithm %q: use %s, %s, %s or %s", c.Algorithm, RicartAgrawala, Coordinator, TokenRing, Bully))
	} else if c.Classic && c.algorithm() != RicartAgrawala {
		errs = append(errs, fmt.Errorf("%s has no classic variant without views; only %s has", c.Algorithm, RicartAgrawala))
	}
	if c.Dir == "" && !c.Classic {
		errs = append(errs, errors.New("no directory: a peer needs durable state to keep mutual exclusion after a crash"))
	}
	return errors.Join(errs...)
}

// node is the part of c that package node needs.
func (c Config) node() node.Config {
	nodes := map[machine.NodeID]string{}
	for id, addr := range c.Peers {
		nodes[machine.NodeID(id)] = addr
	}
	n := node.Config{
		ID: machine.NodeID(c.ID), Nodes: nodes, Protocol: fmt.Sprintf("views for %v", c.ttl()),
		Dir: c.Dir, Secret: c.Secret, Insecure: c.Insecure, Logger: c.Logger,
	}
	if c.Classic {
		n.Dir, n.Protocol = "", "classic"
	} else if c.algorithm() != RicartAgrawala {
		n.Protocol = fmt.Sprintf("%s for %v", c.Algorithm, c.ttl())
	}
	return n
}

func (c Config) ttl() time.Duration { return cmp.Or(c.TTL, mutex.DefaultLease) }

func (c Config) algorithm() Algorithm { return cmp.Or(c.Algorithm, RicartAgrawala) }

// machine returns the algorithm, for the node of c.
func (c Config) machine() *company {
	self, nodes := machine.NodeID(c.ID), slices.Collect(maps.Keys(c.node().Nodes))
	if c.Classic {
		return newCompany(self, nodes, mutex.NewClassic(self, nodes))
	}
	return newCompany(self, nodes, c.algorithm().core(self, nodes, c.ttl()))
}
