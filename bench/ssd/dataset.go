//go:build linux

package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
)

// A dataset generates the values for one server and verifies those that it returns.
// A value is its key and version, four bytes each, and then random bytes that depend on both.
type dataset struct {
	size  int
	noise []byte
	keys  []keyState
}

type keyState struct {
	writing sync.Mutex    // held during a set, so that versions reach the server in order
	version atomic.Uint32 // the last that was acknowledged
}

const (
	headerSize = 8
	offsets    = 1<<20 - 3 // into noise; a prime, so that every bit of a version counts
)

func newDataset(w workload) *dataset {
	d := &dataset{w.size, make([]byte, offsets+w.size), make([]keyState, w.keys)}
	rand.NewChaCha8([32]byte{}).Read(d.noise)
	return d
}

func (d *dataset) body(key int, version uint32) []byte {
	return d.noise[(uint32(key)*2654435761+version*40503)%offsets:][:d.size-headerSize]
}

func (d *dataset) appendValue(b []byte, key int, version uint32) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(key))
	b = binary.BigEndian.AppendUint32(b, version)
	return append(b, d.body(key, version)...)
}

// verify checks that value is an intact value of key, with version oldest or later.
func (d *dataset) verify(value []byte, key int, oldest uint32) error {
	if len(value) != d.size {
		return fmt.Errorf("key %d has a value of %d bytes, not %d", key, len(value), d.size)
	}
	version := binary.BigEndian.Uint32(value[4:])
	if binary.BigEndian.Uint32(value) != uint32(key) || !bytes.Equal(value[headerSize:], d.body(key, version)) {
		return fmt.Errorf("key %d has a corrupt value", key)
	}
	if version < oldest {
		return fmt.Errorf("key %d has version %d after %d was acknowledged", key, version, oldest)
	}
	return nil
}
