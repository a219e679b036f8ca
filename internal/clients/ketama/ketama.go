// Package ketama assigns keys to servers by consistent hashing, with the same result as
// libmemcached's MEMCACHED_BEHAVIOR_KETAMA_WEIGHTED.
//
// Each server has points on a ring of 32-bit numbers, in proportion to its weight. The MD5 digest
// of "NAME-0" gives its first four points, that of "NAME-1" the next four, and so on. A key belongs
// to the first point at or after the first word of its own digest. Words are little-endian.
package ketama

import (
	"cmp"
	"crypto/md5"
	"encoding/binary"
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
)

const (
	meanPoints      = 160 // of a server
	pointsPerDigest = md5.Size / 4
	defaultPort     = 11211
	arcBits         = 12 // the leading bits of a hash that index Ring.arcs
)

// A Ring maps keys to servers. It is immutable.
type Ring struct {
	points []point              // ascending; the last is at MaxUint32, and stands for the first
	arcs   [1 << arcBits]uint32 // the index of the first point in or after each arc
}

type point struct{ hash, server uint32 }

// New returns the ring for one or more addresses, each "host:port" or "unix:/path". weights has an
// element for each address, or is empty for equal weights.
func New(addrs []string, weights []int) (*Ring, error) {
	if len(weights) == 0 {
		weights = slices.Repeat([]int{1}, len(addrs))
	} else if len(weights) != len(addrs) {
		return nil, fmt.Errorf("%d weights for %d addresses", len(weights), len(addrs))
	}
	var total uint64
	names := make([]string, len(addrs))
	for i, addr := range addrs {
		name, err := nameOf(addr)
		switch {
		case err != nil:
			return nil, err
		case slices.Contains(names[:i], name):
			return nil, fmt.Errorf("address %q is listed twice: use a weight instead", addr)
		case weights[i] < 1 || weights[i] > math.MaxInt32:
			return nil, fmt.Errorf("weight %d of %q is not between 1 and %d", weights[i], addr, math.MaxInt32)
		}
		names[i], total = name, total+uint64(weights[i])
	}
	r := new(Ring)
	for i, name := range names {
		for n := range digests(weights[i], total, len(addrs)) {
			digest := md5.Sum(fmt.Appendf(nil, "%s-%d", name, n))
			for word := range slices.Chunk(digest[:], 4) {
				r.points = append(r.points, point{binary.LittleEndian.Uint32(word), uint32(i)})
			}
		}
	}
	slices.SortFunc(r.points, func(a, b point) int { return cmp.Or(cmp.Compare(a.hash, b.hash), cmp.Compare(a.server, b.server)) })
	r.points = append(r.points, point{math.MaxUint32, r.points[0].server})
	for arc := 1; arc < len(r.arcs); arc++ {
		r.arcs[arc] = r.seek(r.arcs[arc-1], uint32(arc)<<(32-arcBits))
	}
	return r, nil
}

// nameOf returns the text that a server's points derive from. Host names are not resolved, and an
// IPv6 address loses its brackets.
func nameOf(addr string) (string, error) {
	if path, ok := strings.CutPrefix(addr, "unix:"); ok {
		return path + ":0", nil
	}
	host, digits, _ := net.SplitHostPort(addr)
	host = cmp.Or(host, "localhost")
	switch port, err := strconv.ParseUint(digits, 10, 16); {
	case err != nil || port == 0:
		return "", fmt.Errorf("address %q needs a port number between 1 and 65535", addr)
	case port == defaultPort:
		return host, nil
	default:
		return fmt.Sprintf("%s:%d", host, port), nil
	}
}

// digests returns how many digests a server gets. Each step is rounded to single precision, as in
// libmemcached: with 25 equal servers the result is 39, not 40.
func digests(weight int, total uint64, servers int) int {
	share := float32(float32(weight) / float32(total))
	return int(float32(float32(share*meanPoints) / pointsPerDigest * float32(servers)))
}

// Server returns the index of the address that key belongs to.
func (r *Ring) Server(key string) int {
	var buffer [256]byte // keeps any valid key off the heap
	digest := md5.Sum(append(buffer[:0], key...))
	hash := binary.LittleEndian.Uint32(digest[:])
	return int(r.points[r.seek(r.arcs[hash>>(32-arcBits)], hash)].server)
}

// seek returns the index of the first point, from index i on, that is not below hash.
func (r *Ring) seek(i, hash uint32) uint32 {
	for r.points[i].hash < hash {
		i++
	}
	return i
}
