package byzantine

import (
	"cmp"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"slices"
	"strconv"
	"time"

	"weensydb/machine"
)

// MaxValue is the maximum length of a proposed value, in bytes.
const MaxValue = 4096

const (
	minReplicas     = 4
	maxMembers      = 256 // a message names its sender in one byte
	defaultInterval = 4
	maxInterval     = 100
	defaultTimeout  = 2 * time.Second
	maxTimeout      = time.Hour
)

// A Member is a replica or a client.
type Member struct {
	ID  machine.NodeID
	Key ed25519.PublicKey
}

// Config describes a group and one of its members. Replicas, Clients and Interval must be the
// same for all members, including the order: they are part of every signature.
type Config struct {
	Replicas []Member // at least 4; the primary of view v is Replicas[v mod n]
	Clients  []Member // members that propose values but do not replicate them

	ID  machine.NodeID     // of this member
	Key ed25519.PrivateKey // of this member

	// Timeout is how long a replica waits for a request to be executed before it starts a view
	// change. Messages are retransmitted four times as often. Default: 2 s.
	Timeout time.Duration

	// Interval is the number of sequence numbers between checkpoints, at most 100. Default: 4.
	Interval int

	// Sign and Verify replace the functions of package ed25519, so that a simulation can cache
	// their results. They may be nil.
	Sign   func(key ed25519.PrivateKey, message []byte) []byte
	Verify func(key ed25519.PublicKey, message, signature []byte) bool
}

// A group is the immutable part of a member. Members are numbered from 0, replicas first.
type group struct {
	ids      []machine.NodeID
	self     int
	n, f     int    // replicas, and how many of them may be faulty
	quorum   int    // any two sets of this size share f+1 replicas
	interval uint64 // between checkpoints
	window   uint64 // between the watermarks
	timeout  time.Duration
	name     string // a hash of the configuration

	signature func(m *message) string
	authentic func(m *message) bool
}

// domain separates these signatures from any other use of the same keys.
const domain = "weensydb pbft 1\x00"

func newGroup(c Config) (*group, error) {
	members := slices.Concat(c.Replicas, c.Clients)
	g := &group{n: len(c.Replicas), timeout: cmp.Or(c.Timeout, defaultTimeout), interval: uint64(cmp.Or(c.Interval, defaultInterval))}
	g.self = slices.IndexFunc(members, func(m Member) bool { return m.ID == c.ID })
	switch {
	case g.n < minReplicas:
		return nil, errors.New("a group needs at least 4 replicas, not " + strconv.Itoa(g.n))
	case len(members) > maxMembers:
		return nil, errors.New("a group can have at most 256 members")
	case g.self < 0:
		return nil, errors.New(strconv.Quote(string(c.ID)) + " is not a member of the group")
	case len(c.Key) != ed25519.PrivateKeySize || !members[g.self].Key.Equal(c.Key.Public()):
		return nil, errors.New("the private key does not belong to " + strconv.Quote(string(c.ID)))
	case g.timeout < time.Millisecond || g.timeout > maxTimeout:
		return nil, errors.New("a timeout of " + g.timeout.String() + " is not between 1ms and 1h")
	case g.interval > maxInterval:
		return nil, errors.New("the checkpoint interval must be between 1 and 100")
	}
	g.f = (g.n - 1) / 3
	g.quorum = (g.n+g.f)/2 + 1
	g.window = 2 * g.interval

	description := binary.AppendUvarint(binary.AppendUvarint(nil, uint64(g.n)), g.interval)
	for i, m := range members {
		if m.ID == "" || len(m.Key) != ed25519.PublicKeySize {
			return nil, errors.New("member " + strconv.Itoa(i+1) + " needs an ID and an ed25519 public key")
		}
		if slices.ContainsFunc(members[:i], func(other Member) bool { return other.ID == m.ID || other.Key.Equal(m.Key) }) {
			return nil, errors.New(strconv.Quote(string(m.ID)) + " has the same ID or key as another member")
		}
		g.ids = append(g.ids, m.ID)
		description = append(appendString(description, string(m.ID)), m.Key...)
	}
	g.name = hash(description)

	sign, verify := c.Sign, c.Verify
	if sign == nil {
		sign = ed25519.Sign
	}
	if verify == nil {
		verify = ed25519.Verify
	}
	text := func(m *message) []byte {
		return m.appendSigned(append(append(make([]byte, 0, 128), domain...), g.name...))
	}
	g.signature = func(m *message) string { return string(sign(c.Key, text(m))) }
	g.authentic = func(m *message) bool {
		return m.from < len(members) && verify(members[m.from].Key, text(m), []byte(m.signature))
	}
	return g, nil
}

// sign returns m as a message of this member.
func (g *group) sign(m message) *message {
	m.from = g.self
	m.signature = g.signature(&m)
	return &m
}

func (g *group) primary(view uint64) int { return int(view % uint64(g.n)) }

// retransmission returns the timer that repeats what may have been lost.
func (g *group) retransmission() machine.Timer {
	return machine.Timer{Name: retransmitTimer, After: g.timeout / 4}
}

// envelope addresses a message.
func (g *group) envelope(to int, m *message) machine.Msg {
	return machine.Msg{To: g.ids[to], Kind: m.kind.String(), Body: m.encode()}
}

// envelopes addresses a message to all other replicas.
func (g *group) envelopes(m *message) (all []machine.Msg) {
	body := m.encode()
	for to := range g.n {
		if to != g.self {
			all = append(all, machine.Msg{To: g.ids[to], Kind: m.kind.String(), Body: body})
		}
	}
	return all
}

func hash(b []byte) string {
	sum := sha256.Sum256(b)
	return string(sum[:])
}
