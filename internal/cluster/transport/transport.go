// Package transport connects the nodes of a cluster over mutual TLS. The peer port carries Raft
// messages, snapshots, relayed client connections and administration.
package transport

import (
	"context"
	"io"
	"log/slog"
	"net"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"weensydb/internal/cluster/group"
)

// A Key holds the certificates of a key file. It presents the first and accepts all of them.
// It is safe for concurrent use.
type Key struct{}

// LoadKey reads a key file.
func LoadKey(path string) (*Key, error) { panic("todo") }

// CreateKey writes a new key file with mode 0600. It fails with fs.ErrExist if there is one.
func CreateKey(path string) (*Key, error) { panic("todo") }

// Reload reads the file again, and closes the connections of certificates that it no longer
// has. After an error the Key is unchanged.
func (k *Key) Reload() error { panic("todo") }

// Fingerprints identifies the certificates, the presented one first.
func (k *Key) Fingerprints() []string { panic("todo") }

// The three steps of a rotation. Each replaces the file atomically, and refuses to run out of order.

// AddKey adds a second certificate, which is accepted but not presented.
func AddKey(path string) error { panic("todo") }

// SwitchKey makes the added certificate the presented one.
func SwitchKey(path string) error { panic("todo") }

// RetireKey removes the old certificate.
func RetireKey(path string) error { panic("todo") }

// A Report is what a node tells each peer about itself at regular intervals.
type Report struct {
	Clock      int64  `json:"clock"` // Unix milliseconds when it was sent
	Commit     uint64 `json:"commit"`
	Memory     int64  `json:"memory"`
	MaxVersion int    `json:"max_version"`
	Full       bool   `json:"full"`  // its disk
	Ready      bool   `json:"ready"` // it could lead
	Users      string `json:"users"` // digest of its users
}

// A Cause says why a handshake was refused.
type Cause string

// The causes of a Refusal.
const (
	WrongKey     Cause = "key"
	WrongCluster Cause = "cluster"
	WrongNode    Cause = "node"    // another node answers at the address
	Copied       Cause = "copied"  // two processes claim one node ID
	Removed      Cause = "removed" // the dialing node is no longer a member
	WrongVersion Cause = "version"
	WrongLimit   Cause = "limit"
)

// A Refusal is the error of a handshake. Its text names the cause and both values.
type Refusal struct {
	Cause Cause
	Text  string
}

func (r *Refusal) Error() string { return r.Text }

// A Handler receives what arrives. Its methods are called from many goroutines, and may block
// the connection that they are called for.
type Handler interface {
	// Membership returns the current membership. The handshake refuses removed nodes, nodes that
	// advertise another address than their member's, and those that lack its Version. It accepts
	// IDs above LastID, because this node may lag.
	Membership() group.Membership

	// Message delivers a message that passed validation. The Handler may keep it.
	Message(m *pb.Message)

	// Report delivers a peer's Report, and OwnReport returns the one to send.
	Report(from uint64, r Report)
	OwnReport() Report

	// Unreachable reports that messages to a peer were lost, with the reason, which may be a
	// *Refusal. It is never called within Send.
	Unreachable(id uint64, err error)

	// Snapshot receives a MsgSnap and the bytes of its snapshot. The result goes to the sender.
	Snapshot(m *pb.Message, size int64, body io.Reader) error

	// Relay takes over a connection from DialRelay.
	Relay(c net.Conn)

	// Call answers a request from the function Call.
	Call(ctx context.Context, request []byte) []byte
}

// Options configure a Transport.
type Options struct {
	Key      *Key
	Identity group.Identity
	Handler  Handler
	Logger   *slog.Logger
	Timeout  time.Duration // the election timeout: redials, reports and dead connections scale with it
}

// A Transport is the peer port of a node and its connections to the other nodes.
type Transport struct{}

// Start serves l in the background. Close closes it.
func Start(l net.Listener, o Options) *Transport { panic("todo") }

// CheckUnique dials the node's advertised address, and returns a *Refusal if another process
// answers there. It returns nil if nothing answers.
func (t *Transport) CheckUnique(ctx context.Context) error { panic("todo") }

// SetMembership connects to the members and disconnects removed ones. A node that is not
// listed, but has connected, is reached at the address that it advertised.
func (t *Transport) SetMembership(m group.Membership) { panic("todo") }

// Send queues a message, or drops it if the queue is full. It never blocks.
func (t *Transport) Send(m *pb.Message) { panic("todo") }

// SendSnapshot sends a MsgSnap and size bytes on a connection of their own, and returns the
// result of the receiver's Handler.
func (t *Transport) SendSnapshot(ctx context.Context, m *pb.Message, size int64, body io.Reader) error {
	panic("todo")
}

// DialRelay opens a connection to the Handler.Relay of a peer.
func (t *Transport) DialRelay(ctx context.Context, id uint64) (net.Conn, error) { panic("todo") }

// Address returns the address of a peer, or "".
func (t *Transport) Address(id uint64) string { panic("todo") }

// Close closes all connections except those of relays, after a brief attempt to send what is
// queued. It waits for calls of the Handler.
func (t *Transport) Close() error { panic("todo") }

// Call sends one request to the node at addr and returns its answer. It needs only the key, so it
// serves administrators and joining nodes. With a cluster other than 0, a node of another
// cluster refuses it.
func Call(ctx context.Context, key *Key, addr string, cluster uint64, request []byte) ([]byte, error) {
	panic("todo")
}
