package wire

import (
	"fmt"
	"math"

	"weensydb/internal/base/slot"
)

// ErrShard is the reply to a request that needs a shard without a leader. The request was not
// executed. After a memcached command, the connection stays open only if it has sent nowait.
const ErrShard = "SERVER_ERROR shard unavailable"

// ErrShardBusy is the reply to a request that has waited too long for a shard with a leader: for a move, a
// flush, a backup, other transactions or the log. The request was not executed.
const ErrShardBusy = "SERVER_ERROR shard busy"

// AppendShards asks for a ReplyShard, the ReplySlots unless the catalog has the given version, and a
// ReplyEnd. A server without shards sends only the last.
func (d Dialect) AppendShards(dst []byte, version uint64) []byte {
	return fmt.Appendf(dst, "shards %d\r\n", version)
}

// parseShards parses "SHARD ID ROLE VERSION" and "SLOTS FIRST LAST ID". Later releases may add words.
func (r *Reply) parseShards() bool {
	w := words{dialect: Memcache, rest: r.Rest}
	if r.Kind == ReplyShard {
		r.Number, r.Data, r.ID = w.number(math.MaxUint8), w.next(), w.number(math.MaxUint64)
		return !w.bad
	}
	r.ID, r.ID2, r.Number = w.number(slot.Count-1), w.number(slot.Count-1), w.number(math.MaxUint8)
	return !w.bad && r.ID <= r.ID2
}
