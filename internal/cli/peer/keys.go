package peer

import (
	"cmp"
	"crypto/ecdh"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"weensydb/internal/base/lazyregexp"
	"weensydb/internal/base/textio"
	"weensydb/internal/protocols/node"
	"weensydb/machine"
)

const (
	minMembers = 4
	maxMembers = 13       // a NEW-VIEW of a larger group does not fit in a frame
	maxKeyFile = 64 << 10 // bytes, also of a group file
	keyPrefix  = "weensydb-private-key"
)

// A privateKey signs messages with ed25519, and derives link secrets with X25519.
type privateKey struct {
	signing ed25519.PrivateKey
	link    *ecdh.PrivateKey
}

func newPrivateKey(seed []byte) (k privateKey, err error) {
	k.signing = ed25519.NewKeyFromSeed(seed)
	scalar, err := hkdf.Key(sha256.New, seed, nil, "weensydb link key", 32)
	if err == nil {
		k.link, err = ecdh.X25519().NewPrivateKey(scalar)
	}
	return k, err
}

// public returns both public keys, the one for signatures first.
func (k privateKey) public() []byte {
	return slices.Concat([]byte(k.signing.Public().(ed25519.PublicKey)), k.link.PublicKey().Bytes())
}

// linkSecret returns a secret that only this key's owner and the other member can compute.
func (k privateKey) linkSecret(self machine.NodeID, other member) ([]byte, error) {
	public, err := ecdh.X25519().NewPublicKey(other.key[ed25519.PublicKeySize:])
	if err != nil {
		return nil, err
	}
	shared, err := k.link.ECDH(public)
	if err != nil {
		return nil, err
	}
	return hkdf.Key(sha256.New, shared, nil, fmt.Sprintf("weensydb link %s %s", min(self, other.id), max(self, other.id)), 32)
}

func (k privateKey) text() string {
	return keyPrefix + " " + base64.StdEncoding.EncodeToString(k.signing.Seed()) + "\n"
}

// parseKey reads a key file. Its errors never quote the file.
func parseKey(text string) (privateKey, error) {
	var words []string
	for _, fields := range fieldLines(text) {
		words = append(words, fields...)
	}
	if len(words) == 2 && words[0] == keyPrefix {
		if seed, err := base64.StdEncoding.DecodeString(words[1]); err == nil && len(seed) == ed25519.SeedSize {
			return newPrivateKey(seed)
		}
	}
	return privateKey{}, errors.New("not a private key made by 'weensydb peer keygen'")
}

// A member is one line of a group file.
type member struct {
	id      machine.NodeID
	address string
	key     []byte // see privateKey.public
}

func (m member) text() string {
	return fmt.Sprintf("%s %s %s\n", m.id, m.address, base64.StdEncoding.EncodeToString(m.key))
}

// validID limits IDs to what is safe in file names and in the output.
var validID = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9_-]{0,31}$`)

// check validates the ID and the address, also against the members before it.
func (m member) check(earlier []member) error {
	switch {
	case !validID().MatchString(string(m.id)):
		return fmt.Errorf("the ID %q must be 1 to 32 letters, digits, '-' or '_', and start with a letter or digit", textio.Excerpt(string(m.id), 40))
	case strings.ContainsAny(m.address, " #") || textio.Line(m.address) != m.address:
		return fmt.Errorf("the address of peer %s contains a space, a '#' or a control character", m.id)
	case len(earlier) == maxMembers:
		return fmt.Errorf("a group can have at most %d peers", maxMembers)
	}
	for _, other := range earlier {
		if strings.EqualFold(string(other.id), string(m.id)) {
			return fmt.Errorf("peer %s is listed twice", m.id)
		}
		if other.address == m.address {
			return fmt.Errorf("peers %s and %s have the same address", other.id, m.id)
		}
	}
	return node.Config{ID: m.id, Nodes: map[machine.NodeID]string{m.id: m.address}, Insecure: true}.Validate()
}

// parseGroup reads a group file. The order of its lines does not matter.
func parseGroup(text string) (group []member, err error) {
	for number, fields := range fieldLines(text) {
		if fields[0] == keyPrefix {
			return nil, fmt.Errorf("line %d is a private key, which does not belong in a group file", number)
		}
		if len(fields) != 3 {
			return nil, fmt.Errorf("line %d: expected ID, address and public key, separated by spaces", number)
		}
		m := member{id: machine.NodeID(fields[0]), address: fields[1]}
		if err := m.check(group); err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
		if m.key, err = base64.StdEncoding.DecodeString(fields[2]); err != nil || len(m.key) != 2*ed25519.PublicKeySize {
			return nil, fmt.Errorf("line %d: the public key of peer %s is truncated or malformed", number, m.id)
		}
		group = append(group, m)
	}
	if len(group) < minMembers {
		return nil, fmt.Errorf("a group needs at least %d peers to tolerate a faulty one, and this has %d", minMembers, len(group))
	}
	slices.SortFunc(group, func(a, b member) int { return compareIDs(string(a.id), string(b.id)) })
	return group, nil
}

// compareIDs puts 9 before 10.
func compareIDs(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) }

// fieldLines yields the number and the words of each line that has any, without comments.
func fieldLines(text string) iter.Seq2[int, []string] {
	return func(yield func(int, []string) bool) {
		for i, line := range strings.Split(text, "\n") {
			line, _, _ = strings.Cut(strings.TrimPrefix(line, textio.BOM), "#")
			if fields := strings.Fields(line); len(fields) > 0 && !yield(i+1, fields) {
				return
			}
		}
	}
}
