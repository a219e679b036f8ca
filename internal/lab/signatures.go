package lab

import (
	"crypto/ed25519"
	"crypto/sha256"
	"sync"

	"weensydb/machine"
)

var privateKeys memo[ed25519.PrivateKey]

// privateKey derives the key from the node's name, which is good enough only for a simulation.
func privateKey(id machine.NodeID) ed25519.PrivateKey {
	return privateKeys.get(func() ed25519.PrivateKey {
		seed := sha256.Sum256([]byte(id))
		return ed25519.NewKeyFromSeed(seed[:])
	}, []byte(id))
}

func publicKey(id machine.NodeID) ed25519.PublicKey {
	return privateKey(id).Public().(ed25519.PublicKey)
}

// signatures is shared by all runs. Ed25519 is deterministic, so the cache changes no result.
var signatures signatureCache

// A signatureCache remembers the results of ed25519.Sign and ed25519.Verify.
type signatureCache struct {
	signed   memo[[]byte]
	verified memo[bool]
}

func (c *signatureCache) sign(key ed25519.PrivateKey, message []byte) []byte {
	return c.signed.get(func() []byte { return ed25519.Sign(key, message) }, key, message)
}

func (c *signatureCache) verify(key ed25519.PublicKey, message, signature []byte) bool {
	return len(signature) == ed25519.SignatureSize &&
		c.verified.get(func() bool { return ed25519.Verify(key, message, signature) }, key, signature, message)
}

// maxMemo is the number of bytes of arguments at which a memo starts over.
const maxMemo = 16 << 20

type memo[Result any] struct {
	mu      sync.RWMutex
	results map[string]Result
	size    int
}

// get returns the result for the arguments, all but the last of which must have a fixed length.
func (m *memo[Result]) get(compute func() Result, arguments ...[]byte) Result {
	key := make([]byte, 0, 256)
	for _, a := range arguments {
		key = append(key, a...)
	}
	m.mu.RLock()
	result, ok := m.results[string(key)]
	m.mu.RUnlock()
	if ok {
		return result
	}
	result = compute()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.size += len(key); m.results == nil || m.size > maxMemo {
		m.results, m.size = map[string]Result{}, len(key)
	}
	m.results[string(key)] = result
	return result
}
