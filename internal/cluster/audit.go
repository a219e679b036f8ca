package cluster

import (
	"log/slog"

	"weensydb/internal/audit"
	"weensydb/internal/cluster/replica"
	"weensydb/internal/cluster/shard"
)

// keyHolder is the user of an administrator's call. No user's name has a space.
const keyHolder = "cluster key"

// action describes an administrator's call. It returns false for a question, for what nodes send by
// themselves, and for a call that is logged on the node that has forwarded it.
func (q *peerCall) action() (a audit.Action, ok bool) {
	a.User = keyHolder
	switch {
	case q.Forwarded:
		return a, false
	case q.Restore != nil:
		a.Name = "restore"
		return a, q.Restore.Begin != nil
	case q.Command != nil:
		a.Name = "shard-" + string(q.Command.Kind)
		a.Details = []slog.Attr{slog.Int("of_shard", q.Command.Shard.ID)}
		return a, q.Command.Kind != shard.Add && q.Command.Kind != shard.Update
	case q.Change != nil:
		a.Name = "cluster-" + string(q.Change.Kind)
		if q.Change.ID != 0 {
			a.Details = append(a.Details, slog.Uint64("target", q.Change.ID))
		}
		if q.Change.Kind == replica.Evict {
			a.Details = append(a.Details, slog.String("policy", q.Change.Eviction.String()))
		}
		if q.Shard != nil {
			a.Details = append(a.Details, slog.Int("of_shard", *q.Shard))
		}
		return a, q.Change.Kind != replica.Join
	}
	return a, false
}
