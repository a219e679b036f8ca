// Package cluster runs one node of a replicated WeensyDB.
package cluster

import (
	"context"
	"net"
	"time"

	"weensydb/internal/cluster/transport"
	"weensydb/internal/counters"
	"weensydb/internal/engine"
	"weensydb/server"
	"weensydb/wire"
)

// DefaultElectionTimeout is how long followers wait for a silent leader, at least.
const DefaultElectionTimeout = time.Second

// Config describes a node.
type Config struct {
	Dir       string
	Listener  net.Listener // the peer port; the Node closes it, also if Start fails
	Advertise string       // where peers reach it; "": the directory's, or else the Listener's address
	Join      string       // a member to ask for admission if Dir is empty
	Key       *transport.Key

	ElectionTimeout time.Duration // 0: DefaultElectionTimeout
	DrainTimeout    time.Duration

	Engine engine.Config
	Server server.Config // without Executor and Buffers

	Progress func(done, total int64) // of the recovery in Start; may be nil
}

// A Node is a running member of a cluster. It is safe for concurrent use.
type Node struct{}

// Start opens the directory, or joins a cluster, and loads the data. It does not wait for a leader.
func Start(ctx context.Context, c Config) (*Node, error) { panic("todo") }

// Serve accepts clients on l until Close, closes l and returns server.ErrClosed.
func (n *Node) Serve(l net.Listener, d wire.Dialect) error { panic("todo") }

// Close transfers leadership if the node leads, drains its clients and stops it.
func (n *Node) Close() error { panic("todo") }

// Failed returns a channel that is closed when the node cannot go on. It must still be closed.
func (n *Node) Failed() <-chan struct{} { panic("todo") }

// Err returns why the node has failed, or nil. It wraps ErrRemoved if the node was removed.
func (n *Node) Err() error { panic("todo") }

// NotReady returns why the node cannot serve clients, such as "no leader", or "" if it can.
func (n *Node) NotReady() string { panic("todo") }

// Status describes this node, without asking others.
func (n *Node) Status() NodeStatus { panic("todo") }

// Counters returns the statistics of the local Table, log and sessions.
func (n *Node) Counters() *counters.DB { panic("todo") }
