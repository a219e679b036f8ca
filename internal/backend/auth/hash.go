package auth

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"golang.org/x/crypto/argon2"
)

// Cost holds the parameters of argon2id.
type Cost struct {
	Memory uint32 // KiB
	Passes uint32
	Lanes  uint8
}

// DefaultCost is OWASP's recommendation: 19 MiB and two passes.
var DefaultCost = Cost{Memory: 19 << 10, Passes: 2, Lanes: 1}

// maxCost keeps a mistyped hash from exhausting the server's memory or blocking all logins.
var maxCost = Cost{Memory: 256 << 10, Passes: 10, Lanes: 4}

// A Hash is a salted argon2id hash of a password or, with the zero Cost, its plain SHA-256. That is
// for long random passwords, from tools that cannot compute argon2id, such as Helm.
type Hash struct {
	Cost
	salt, sum []byte
}

// NewHash hashes a password with a new salt.
func NewHash(password []byte, c Cost) *Hash {
	h := decoy(c)
	h.sum = h.derive(password)
	return h
}

// decoy returns a hash that takes as long to check as any of its cost, and matches nothing.
func decoy(c Cost) *Hash {
	h := &Hash{Cost: c, salt: make([]byte, 16), sum: make([]byte, 32)}
	rand.Read(h.salt)
	rand.Read(h.sum)
	return h
}

func (h *Hash) derive(password []byte) []byte {
	if h.Cost == (Cost{}) {
		sum := sha256.Sum256(password)
		return sum[:]
	}
	return argon2.IDKey(password, h.salt, h.Passes, h.Memory, h.Lanes, uint32(len(h.sum)))
}

// Matches reports whether h is the hash of password. With argon2id, it is slow by design.
func (h *Hash) Matches(password []byte) bool {
	return subtle.ConstantTimeCompare(h.derive(password), h.sum) == 1
}

const (
	hashPrefix   = "$argon2id$v=19$"
	sha256Prefix = "sha256:"
	costFormat   = "m=%d,t=%d,p=%d"
)

// String returns the hash as it stands in a user file. For argon2id that is the PHC string format.
func (h *Hash) String() string {
	if h.Cost == (Cost{}) {
		return sha256Prefix + hex.EncodeToString(h.sum)
	}
	encode := base64.RawStdEncoding.EncodeToString
	return hashPrefix + fmt.Sprintf(costFormat, h.Memory, h.Passes, h.Lanes) + "$" + encode(h.salt) + "$" + encode(h.sum)
}

// errHashFormat does not quote the text, which may be a password.
var errHashFormat = errors.New("the second field must be an argon2id hash, as 'weensydb user add' writes it, sha256: and 64 hexadecimal digits, or - for no password")

func parseHash(text string) (*Hash, error) {
	if digits, ok := strings.CutPrefix(text, sha256Prefix); ok {
		sum, err := hex.DecodeString(digits)
		if err != nil || len(sum) != sha256.Size {
			return nil, errors.New(sha256Prefix + " must be followed by 64 hexadecimal digits")
		}
		h := &Hash{sum: sum}
		if h.Matches(nil) || h.Matches([]byte("\n")) { // from a script with an unset variable
			return nil, errors.New("this is the hash of an empty password")
		}
		return h, nil
	}
	rest, ok := strings.CutPrefix(text, hashPrefix)
	parts := strings.SplitN(rest, "$", 3)
	if !ok || len(parts) != 3 {
		return nil, errHashFormat
	}
	h := new(Hash)
	fmt.Sscanf(parts[0], costFormat, &h.Memory, &h.Passes, &h.Lanes)
	h.salt, _ = base64.RawStdEncoding.DecodeString(parts[1])
	h.sum, _ = base64.RawStdEncoding.DecodeString(parts[2])
	switch {
	case h.String() != text: // also if any step above failed
		return nil, errHashFormat
	case len(h.salt) < 8 || len(h.salt) > 64 || len(h.sum) < 16 || len(h.sum) > 64:
		return nil, errors.New("the salt must have 8 to 64 bytes, and the hash 16 to 64")
	case h.Lanes < 1 || h.Lanes > maxCost.Lanes || h.Passes < 1 || h.Passes > maxCost.Passes ||
		h.Memory < 8*uint32(h.Lanes) || h.Memory > maxCost.Memory:
		return nil, fmt.Errorf("the hash parameters must be between m=8,t=1,p=1 and "+costFormat, maxCost.Memory, maxCost.Passes, maxCost.Lanes)
	}
	return h, nil
}
