package shard

import "weensydb/store"

// Load returns the message that raises a shard's counters and stores the items of a snapshot's block,
// each with an event. The shard must own them in that version of the catalog.
func Load(version uint64, after store.Numbers, block []byte) []byte {
	return (&message{kind: loadKind, version: version, numbers: after, data: block}).encode()
}

// ParseLoaded returns the end of the block that was not stored, and an error unless the Load has
// succeeded. That is backend.ErrUnavailable if another attempt may succeed.
func ParseLoaded(reply, block []byte) (rest []byte, err error) {
	r := parseReply(reply)
	if (r.status == store.OK || r.number > 0) && r.number <= uint64(len(block)) {
		block = block[len(block)-int(r.number):]
	}
	return block, errorOf(r.status)
}
