package admin

import (
	"log/slog"

	"weensydb/internal/backend/audit"
	"weensydb/internal/cluster/replica"
)

// keyHolder is the user of an administrator's call. No user's name has a space.
const keyHolder = "cluster key"

// Action describes the call for the audit log. ok is false if the operation is not audited, or if the node that has
// forwarded the call has logged it.
func (c Call) Action() (action audit.Action, ok bool) {
	action = audit.Action{Name: c.Name, User: keyHolder}
	switch q := c.Request.(type) {
	case *CommandRequest:
		action.Details = []slog.Attr{slog.Int("of_shard", q.Command.Shard.ID)}
	case *replica.Request:
		if q.Kind == replica.Evict {
			action.Details = []slog.Attr{slog.String("policy", q.Eviction.String())}
		} else if q.ID != 0 {
			action.Details = []slog.Attr{slog.Uint64("target", q.ID)}
		}
	}
	if c.Shard != nil {
		action.Details = append(action.Details, slog.Int("of_shard", *c.Shard))
	}
	return action, c.Audited && !c.Forwarded
}
