package lock

import "hash/crc32"

// The answer to a Send has a digest of its body, which tells a retry from another message with the same ID. Replay
// computes it from the Sent. A snapshot has it as an Answered effect whose ID is digestTag and the answer's key, and
// whose Number is the digest. Releases before 0.8.0 treat that as an answer which no request asks for.
const digestTag = 'V'

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// bodyDigest is a part of the format. Its highest bit is set, so that Change.Compare puts it after its answer.
func bodyDigest(body []byte) uint64 {
	return 1<<63 | uint64(len(body))<<32 | uint64(crc32.Checksum(body, castagnoli))
}

// appendDigest is for a snapshot.
func (a *answer) appendDigest(changes []Change) []Change {
	if a.digest == 0 {
		return changes
	}
	return append(changes, Change{a.position, Effect{Kind: Answered, ID: string(digestTag) + a.key, Number: a.digest}})
}
