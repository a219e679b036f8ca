package migrate

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"time"

	"weensydb/internal/base/unixtime"
	"weensydb/internal/storage/store"
	"weensydb/internal/wire"
)

// The meta requests with which items are moved.

// errLongKey: memcached's protocol bounds a key as it is written.
var errLongKey = errors.New("the key needs base64 encoding, which exceeds the key length limit")

// appendFetch asks for an item: its value, client flags, remaining time and CAS token.
func appendFetch(dst, key []byte) []byte {
	dst, b64 := wire.AppendMetaKey(dst, "mg ", key)
	return append(append(dst, b64...), " t f c v\r\n"...)
}

const forAMoment = 1000 // a TTL in seconds, longer than any of these requests takes

// exptime gives an expiry to the protocol: the second after which it lies, so that
// nothing expires early. expired says that it is over. late says that it is shortened
// to 2038, the limit of the target. The time is absolute, because the request may arrive late.
func (it *movedItem) exptime(now, limit int64) (exptime int64, expired, late bool) {
	switch {
	case it.expiry == store.Never:
		return 0, false, false
	case it.expiry <= now:
		return 0, true, false
	}
	at := min((it.expiry+999)/1000, unixtime.Max)
	return min(at, limit), false, at > limit
}

// A step is one of the requests for an item.
type step struct {
	kind    stepKind
	request []byte
}

type stepKind uint8

const (
	writes     stepKind = iota
	looksUp             // it asks whether the key exists
	adds                // it stores the item unless the key exists
	verifies            // it reads the item that adds has found
	marksAdded          // it needs withCondition, with the CAS token from the reply to adds
)

// lookup uses the debug command, because a get would take a stale item's token for renewal.
func (it *movedItem) lookup() step {
	request, b64 := wire.AppendMetaKey(nil, "me ", it.key)
	if b64 != "" {
		request = append(request, " b b"...) // memcached ignores the last word
	}
	return step{looksUp, append(request, "\r\n"...)}
}

// probe is a lookup that a follower forwards in batches, unlike the debug command. No item matches the CAS token 0.
func (it *movedItem) probe() step { return step{looksUp, (&movedItem{key: it.key}).write(0, " C0")} }

// addSteps returns the requests that store an item unless its key exists. They leave out the won mark,
// because the request for that could change an item that a client has stored meanwhile.
func (it *movedItem) addSteps(exptime int64) []step {
	steps := []step{{adds, it.write(exptime, " ME c")}}
	if it.stale {
		steps = append(steps, step{marksAdded, it.invalidation()})
	}
	return steps
}

// withCondition makes a request without a value apply only to the item with a CAS token.
func withCondition(request []byte, token uint64) []byte {
	return fmt.Appendf(bytes.TrimSuffix(request, []byte("\r\n")), " C%d\r\n", token)
}

// setSteps returns the requests that store an item and its marks, in order.
// No other request can store a mark: so the item is invalidated to
// become stale, and then read by somebody who is told to renew it.
func (it *movedItem) setSteps(exptime, limit int64) []step {
	if it.won && !it.stale && it.flags == 0 && len(it.value) == 0 { // a placeholder, which only a miss creates
		dst, b64 := wire.AppendMetaKey(nil, "mg ", it.key)
		dst = strconv.AppendInt(append(dst, b64+" N"...), exptime, 10)
		return []step{{writes, it.write(-1, "")}, {writes, append(it.appendCAS(dst, " E"), "\r\n"...)}}
	}
	firstExptime := exptime
	if exptime == 0 && it.won && !it.stale {
		firstExptime = forAMoment
	}
	steps := []step{{writes, it.write(firstExptime, "")}}
	if it.stale {
		request := it.invalidation()
		if it.cas != 0 { // not if another client has replaced it
			request = withCondition(request, it.cas)
		}
		steps = append(steps, step{writes, request})
	}
	if it.won {
		dst, b64 := wire.AppendMetaKey(nil, "mg ", it.key)
		dst = append(dst, b64...)
		if !it.stale {
			dst = strconv.AppendInt(append(dst, " R"...), limit, 10)
			dst = strconv.AppendInt(append(dst, " T"...), exptime, 10)
		}
		steps = append(steps, step{writes, append(dst, "\r\n"...)})
	}
	return steps
}

// write returns the request that stores the item, with further flags.
func (it *movedItem) write(exptime int64, flags string) []byte {
	const overhead = 80 // bytes of the longest flags
	dst, b64 := wire.AppendMetaKey(make([]byte, 0, 2*len(it.key)+len(it.value)+overhead), "ms ", it.key)
	dst = strconv.AppendInt(append(dst, ' '), int64(len(it.value)), 10)
	dst = append(dst, b64...)
	if it.flags != 0 {
		dst = strconv.AppendUint(append(dst, " F"...), uint64(it.flags), 10)
	}
	if exptime != 0 {
		dst = strconv.AppendInt(append(dst, " T"...), exptime, 10)
	}
	dst = append(it.appendCAS(dst, " E"), flags...)
	return append(append(append(dst, "\r\n"...), it.value...), "\r\n"...)
}

// invalidation returns the request that marks the item as stale.
func (it *movedItem) invalidation() []byte {
	dst, b64 := wire.AppendMetaKey(nil, "md ", it.key)
	dst = append(append(dst, b64...), " I"...)
	return append(it.appendCAS(dst, " E"), "\r\n"...)
}

func (it *movedItem) appendCAS(dst []byte, flag string) []byte {
	if it.cas == 0 {
		return dst
	}
	return strconv.AppendUint(append(dst, flag...), it.cas, 10)
}

func unixMilli() int64 { return time.Now().UnixMilli() }
